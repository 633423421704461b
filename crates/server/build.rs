//! Puts the built page into the binary, if `SHORE_EMBED_PAGE` names its folder. `src/page.rs` serves it.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-env-changed=SHORE_EMBED_PAGE");
    let mut entries = String::new();
    if let Some(folder) = env::var_os("SHORE_EMBED_PAGE").filter(|folder| !folder.is_empty()) {
        // Cargo runs this script in the folder of the crate.
        let folder = Path::new("../..").join(folder).canonicalize()?;
        println!("cargo::rerun-if-changed={}", folder.display());
        add_files(&folder, "", &mut entries)?;
    }
    let output = PathBuf::from(env::var_os("OUT_DIR").expect("Cargo sets it"));
    fs::write(output.join("page_files.rs"), format!("&[{entries}]"))
}

fn add_files(folder: &Path, prefix: &str, entries: &mut String) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = format!("{prefix}{}", entry.file_name().to_string_lossy());
        if !entry.file_type()?.is_dir() {
            entries.push_str(&format!("({name:?}, include_bytes!({:?})),", entry.path()));
        } else if name != "docs" {
            add_files(&entry.path(), &format!("{name}/"), entries)?;
        }
    }
    Ok(())
}
