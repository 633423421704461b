//! Writes the Maven project that the page exports: `export DIRECTORY APPLICATION_ID SOURCE [KEY=VALUE]...`

#![allow(clippy::disallowed_methods)] // The example reads arguments and writes files.

use std::error::Error;
use std::path::Path;
use std::{env, fs};

use shore_streams::{Config, maven_project};

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let [directory, id, source, configs @ ..] = &arguments[..] else {
        return Err("expected a directory, an application id and the source".into());
    };
    let pairs = configs.iter().map(|config| config.split_once('=').unwrap_or((config, "")));
    let config = Config::new(id, &pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect())?;
    for (name, text) in maven_project(source, &config)? {
        let path = Path::new(directory).join(name);
        fs::create_dir_all(path.with_file_name(""))?;
        fs::write(path, text)?;
    }
    Ok(())
}
