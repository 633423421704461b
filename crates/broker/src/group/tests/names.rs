//! How transcripts name members and topics.

use shore_wire::messages::{StrBytes, Uuid};

/// Short names for member ids.
#[derive(Default)]
pub struct Names {
    /// Each short name with its member id.
    ids: Vec<(String, String)>,
}

impl Names {
    /// The member id for a short name. `-` is the empty id, and other text stays as it is.
    pub fn id(&self, alias: &str) -> StrBytes {
        let member_id = self.ids.iter().find(|(name, _)| name == alias);
        match alias {
            "-" => StrBytes::default(),
            _ => member_id.map_or(alias, |(_, id)| id).into(),
        }
    }

    /// The short name of a member id, such as `a#1`. Other text stays as it is.
    pub fn alias(&mut self, id: &str) -> String {
        if id.is_empty() {
            return "-".to_owned();
        }
        if let Some((alias, _)) = self.ids.iter().find(|(_, member_id)| member_id == id) {
            return alias.clone();
        }
        match id.len().checked_sub(37).map(|at| id.split_at(at)) {
            Some((prefix, uuid)) if uuid.starts_with('-') && uuid.matches('-').count() == 5 => {
                let alias = format!("{prefix}#{}", self.ids.len() + 1);
                self.ids.push((alias.clone(), id.to_owned()));
                alias
            }
            _ => id.to_owned(),
        }
    }
}

/// In transcripts, a topic's id contains the letters of its name.
pub fn id_of(topic: &str) -> Uuid {
    let mut id = [0; 16];
    id[..topic.len()].copy_from_slice(topic.as_bytes());
    Uuid::from_bytes(id)
}

pub fn name_of(id: Uuid) -> String {
    id.to_bytes().into_iter().filter(|byte| *byte != 0).map(char::from).collect()
}
