//! The lessons that the visitor has finished. They are kept in local storage.

use crate::ui::browser;

const KEY: &str = "kafka-shore lessons";

pub fn all() -> Vec<String> {
    let stored = browser::local_storage().and_then(|storage| storage.get_item(KEY).ok()?);
    stored.unwrap_or_default().split_whitespace().map(str::to_owned).collect()
}

pub fn add(name: &str) {
    add_all(&[name]);
}

pub fn add_all(names: &[&str]) {
    let mut done = all();
    done.extend(names.iter().map(|name| (*name).to_owned()));
    done.sort();
    done.dedup();
    if let Some(storage) = browser::local_storage() {
        let _ = storage.set_item(KEY, &done.join(" "));
    }
}
