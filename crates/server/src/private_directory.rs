//! A directory for keys and passwords, whose files only the user can read.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use crate::serve::random_seed;

/// The directory is created with its first file.
pub struct PrivateDirectory {
    path: PathBuf,
    is_temporary: bool,
}

impl PrivateDirectory {
    pub fn at(path: &Path) -> Self {
        Self { path: std::path::absolute(path).unwrap_or_else(|_| path.to_owned()), is_temporary: false }
    }

    /// A directory that is deleted when it is dropped. Nobody can guess its name, and create it first.
    pub fn temporary() -> Self {
        Self { path: std::env::temp_dir().join(format!("shore-{:016x}", random_seed())), is_temporary: true }
    }

    pub fn file(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    /// Replaces a file atomically.
    pub fn write(&self, name: &str, text: &str) -> Result<(), String> {
        let file = self.file(name);
        self.try_write(&file, text).map_err(|error| format!("cannot write {}: {error}", file.display()))
    }

    fn try_write(&self, file: &Path, text: &str) -> io::Result<()> {
        let mut options = File::options();
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        create_private(&self.path)?;
        let temporary = file.with_added_extension("tmp");
        // A file that is left over would keep its permissions.
        let _ = fs::remove_file(&temporary);
        let mut output = options.write(true).create_new(true).open(&temporary)?;
        output.write_all(text.as_bytes())?;
        if !self.is_temporary {
            output.sync_all()?;
        }
        fs::rename(&temporary, file)
    }
}

/// Creates a directory that only the user can enter. An existing one keeps its permissions.
pub fn create_private(path: &Path) -> io::Result<()> {
    let mut directory = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut directory, 0o700);
    directory.recursive(true).create(path)
}

impl Drop for PrivateDirectory {
    fn drop(&mut self) {
        if self.is_temporary {
            let _ = fs::remove_dir_all(&self.path);
        }
    }
}
