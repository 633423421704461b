//! Finds the document that the URL of a `$ref` names.

use serde_json::Value;

/// The schema itself, or one of its imports.
pub(super) struct Document {
    /// The name of the reference. It is empty for the schema itself.
    name: String,
    /// The URL from which relative `$ref`s start: the `$id`, or else the name.
    base: String,
    /// Equal for documents with the same text, because a schema can be imported under several names.
    text_id: usize,
    pub value: Value,
}

impl Document {
    pub fn new(name: &str, text_id: usize, value: Value) -> Self {
        let name = join("", name);
        let id = value["$id"].as_str().and_then(|id| id.split('#').next()).filter(|id| !id.is_empty());
        let base = id.map_or_else(|| name.clone(), |id| join(&name, id));
        Self { name, base, text_id, value }
    }

    /// Clients name a reference after the text of the `$ref`, or after the URL to which it resolves. Some leave out
    /// the first folders.
    pub(crate) fn find_target<'a>(&self, url: &str, documents: &'a [Self]) -> Result<&'a Self, String> {
        let urls = [&self.base, &self.name, ""].map(|base| join(base, url));
        let resolved = &urls[0];
        let shares_suffix = |path: &String| ends_with(path, resolved) || ends_with(resolved, path);
        let criteria: [&dyn Fn(&Self) -> bool; 3] =
            [&|other| urls.contains(&other.name), &|other| other.base == *resolved, &|other| {
                let is_other_import = !other.name.is_empty() && other.name != self.name;
                is_other_import && [&other.name, &other.base].into_iter().any(shares_suffix)
            }];
        for is_match in criteria {
            let mut matches = documents.iter().filter(|other| is_match(other));
            let Some(first) = matches.next() else { continue };
            return match matches.find(|other| other.text_id != first.text_id) {
                None => Ok(first),
                Some(second) => {
                    Err(format!("the $ref {url} can mean '{}' or '{}'; rename one", first.name, second.name))
                }
            };
        }
        Err(format!("the $ref {url} is unknown; register that schema, and add it to the references"))
    }

    /// The work of [`Self::find_target`].
    pub fn search_cost(&self, url: &str, documents: &[Self]) -> usize {
        let length = |document: &Self| url.len() + document.name.len() + document.base.len();
        length(self) / 4 + documents.iter().map(|document| 1 + length(document) / 32).sum::<usize>()
    }
}

/// Resolves a URL as in RFC 3986, except that the base can be relative too.
fn join(base: &str, url: &str) -> String {
    let mut segments: Vec<_> = base.split('/').collect();
    // `https://host` has three segments.
    let origin_length = if base.contains("://") { 3 } else { 0 };
    let has_scheme = url.split('/').next().is_some_and(|first| first.contains(':'));
    if has_scheme {
        return url.to_owned();
    }
    let folder_length = if url.starts_with('/') { 0 } else { segments.len() - 1 };
    segments.truncate(folder_length.max(origin_length));
    for segment in url.split('/') {
        match segment {
            "" | "." => {}
            ".." if segments.len() > origin_length && segments.last() != Some(&"..") => _ = segments.pop(),
            _ => segments.push(segment),
        }
    }
    segments.join("/")
}

fn ends_with(long: &str, short: &str) -> bool {
    long.strip_suffix(short.trim_start_matches("../")).is_some_and(|folder| folder.ends_with('/'))
}
