//! The file that saves a project: a header, a format version, a checksum, and the contents in postcard.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::{Collect, Uuid};
use shore_history::recording::Recording;
use shore_log::memory::MemoryStore;
use shore_log::storage::StoreOp;
use shore_wire::checksum::crc32c;

use super::Journal;
use crate::ExperimentError;
use crate::compare::Comparison;

/// The end of the file's name.
pub const EXTENSION: &str = ".shore";
pub(crate) const HEADER: &str = "kafka-shore project\n";
const FORMAT: u8 = 1;
const DAMAGED: &str = "This project is damaged or incomplete. Save it again where it came from.";

/// Everything that a project stores.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProjectFile {
    pub name: String,
    pub cluster_id: Option<Uuid>,
    /// The files of its store, by their paths.
    pub files: BTreeMap<String, Bytes>,
    /// The page's entries for the editor, by their keys within the project.
    pub editor: Vec<(String, String)>,
}

type Stored<'a> = (&'a str, Option<[u8; 16]>, Vec<(&'a str, &'a [u8])>, Vec<(String, String)>);

impl ProjectFile {
    /// A project that begins by replaying a recording. It has no name yet.
    pub fn of_recording(recording: &Recording) -> Result<Self, ExperimentError> {
        let files = Journal::for_new_project(recording)?.into_files();
        Ok(Self { name: String::new(), cluster_id: None, files, editor: Vec::new() })
    }

    /// The bytes of the file.
    pub fn encode(&self) -> Vec<u8> {
        let files = self.files.iter().map(|(path, bytes)| (path.as_str(), &bytes[..])).collect();
        let stored: Stored = (&self.name, self.cluster_id.map(|id| id.0), files, self.editor.clone());
        let mut bytes = [HEADER.as_bytes(), &[FORMAT], &[0; 4]].concat();
        let contents = bytes.len();
        postcard::to_extend(&stored, &mut bytes).expect("plain data can always be encoded");
        let checksum = crc32c(&bytes[contents..]).to_be_bytes();
        bytes[contents - checksum.len()..contents].copy_from_slice(&checksum);
        bytes
    }

    /// Also opens the file of a single run, which earlier versions have saved.
    pub fn decode(bytes: &Bytes) -> Result<Self, ExperimentError> {
        let Some(rest) = bytes.strip_prefix(HEADER.as_bytes()) else {
            if bytes.get(257..262) == Some(b"ustar") {
                return Err(
                    "This is an export for shore serve --data. To keep a project, choose Save as a file.".into()
                );
            }
            if Comparison::is_in(&String::from_utf8_lossy(bytes)) {
                return Err("This is a comparison. Open it in Compare, with the menu of the comparisons.".into());
            }
            let recording = Recording::decode(bytes).map_err(|_| {
                format!("This is not a project of kafka-shore. Choose a file whose name ends with {EXTENSION}.")
            })?;
            return Self::of_recording(&recording);
        };
        let (&[format, checksum @ ..], contents) = rest.split_first_chunk::<5>().ok_or(DAMAGED)?;
        if format > FORMAT {
            return Err("A newer version of kafka-shore has saved this project. Reload the page to get it.".into());
        }
        if crc32c(contents).to_be_bytes() != checksum {
            return Err(DAMAGED.into());
        }
        let (name, cluster_id, files, editor): Stored = postcard::from_bytes(contents).map_err(|_| DAMAGED)?;
        let mut store = MemoryStore::new();
        for (path, _) in &files {
            store.apply(StoreOp::Replace { file: (*path).into(), bytes: Bytes::new() }).map_err(|_| DAMAGED)?;
        }
        let files = files.into_iter().map(|(path, content)| (path.to_owned(), bytes.slice_ref(content))).collect_map();
        Ok(Self { name: name.to_owned(), cluster_id: cluster_id.map(Uuid), files, editor })
    }
}
