//! Keeps the applications and the external systems of a cluster in the directory of `--data`.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use shore_broker::Durability;
use shore_sim::World;
use shore_sim::saved::{FILES, SavedApplications};

use crate::directory::replace_file;
use crate::log_line;

pub struct ApplicationFiles {
    pub stored: SavedApplications,
    /// Why the last write has failed.
    pub error: Option<String>,
    directory: PathBuf,
    durability: Durability,
}

impl ApplicationFiles {
    pub fn read(directory: &Path, durability: Durability) -> Result<Self, String> {
        let mut stored = SavedApplications::default();
        for name in FILES {
            match fs::read(directory.join(name)) {
                Ok(bytes) => {
                    stored.read_file(name, &bytes).map_err(|error| format!("{}: {error}", directory.display()))?
                }
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) => return Err(format!("cannot read {}: {error}", directory.join(name).display())),
            }
        }
        Ok(Self { stored, error: None, directory: directory.to_owned(), durability })
    }

    /// Writes what has changed. This blocks, so that no offset reaches a log before the data that it refers to.
    pub fn update(&mut self, world: &World) {
        let current = world.save_applications();
        for (name, bytes) in current.changed_files(&self.stored) {
            let file = self.directory.join(name);
            if let Err(error) = replace_file(&file, &bytes, self.durability) {
                let error = format!("cannot write {}: {error}", file.display());
                if self.error.is_none() {
                    log_line(format_args!("{error}"));
                }
                self.error = Some(error);
                return;
            }
        }
        self.stored = current;
        self.error = None;
    }
}
