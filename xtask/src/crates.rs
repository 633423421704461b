//! Reads from Cargo which crates the workspace uses.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::runner::{Outcome, Run, root};

/// One of our crates, or a dependency.
pub struct Package {
    pub name: String,
    pub version: String,
    pub license: Option<String>,
    /// The registry. `None` for our crates.
    pub source: Option<String>,
    /// The direct dependencies.
    pub dependencies: Vec<(String, Kind)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Normal,
    Dev,
    Build,
}

impl Package {
    pub fn is_ours(&self) -> bool {
        self.source.is_none()
    }
}

/// Returns our crates and all dependencies, for all targets.
pub fn packages() -> Outcome<Vec<Package>> {
    let text = Run::line("cargo metadata --format-version 1 --locked").output()?;
    let metadata: Value = serde_json::from_str(&text).map_err(|error| format!("cargo metadata: {error}"))?;
    Ok(metadata["packages"].as_array().into_iter().flatten().map(package).collect())
}

fn package(value: &Value) -> Package {
    let text = |key: &str| value[key].as_str().map(str::to_owned);
    let dependencies = value["dependencies"].as_array().into_iter().flatten().map(|dependency| {
        let kind = match dependency["kind"].as_str() {
            Some("dev") => Kind::Dev,
            Some("build") => Kind::Build,
            _ => Kind::Normal,
        };
        (dependency["name"].as_str().unwrap_or_default().to_owned(), kind)
    });
    Package {
        name: text("name").unwrap_or_default(),
        version: text("version").unwrap_or_default(),
        license: text("license"),
        source: text("source"),
        dependencies: dependencies.collect(),
    }
}

/// Returns the version of a crate in Cargo.lock.
pub fn locked_version(name: &str) -> Outcome<String> {
    let lock = std::fs::read_to_string(root().join("Cargo.lock")).map_err(|error| format!("Cargo.lock: {error}"))?;
    let mut lines = lock.lines();
    let heading = format!("name = \"{name}\"");
    lines
        .find(|line| *line == heading)
        .and_then(|_| lines.next())
        .and_then(|line| line.strip_prefix("version = \""))
        .and_then(|version| version.strip_suffix('"'))
        .map(str::to_owned)
        .ok_or_else(|| format!("Cargo.lock has no crate `{name}`"))
}

/// Returns the names of all direct and indirect dependencies of a crate, for all targets, without those of tests and
/// build scripts.
pub fn normal_tree(name: &str) -> Outcome<Vec<String>> {
    // apache-avro needs randomness only for container files, which we do not write.
    let command = "cargo tree --locked --target all -e normal --prune apache-avro --prefix none --format {p}";
    // Cargo refuses to prune a crate that is not in the tree.
    let tree = Run::line(command).args(["-p", "shore-schema", "-p", name]).output()?;
    let mut names: Vec<String> =
        tree.lines().filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect();
    names.sort();
    names.dedup();
    Ok(names)
}

/// Returns the crates that are used in several versions.
pub fn duplicates() -> Outcome<BTreeMap<String, Vec<String>>> {
    let tree = Run::line("cargo tree --locked --workspace --target all -e normal,build,dev --prefix none --format {p}")
        .output()?;
    let mut versions: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for line in tree.lines() {
        let mut words = line.split_whitespace();
        let (Some(name), Some(version)) = (words.next(), words.next()) else { continue };
        let known = versions.entry(name.to_owned()).or_default();
        if !known.iter().any(|other| other == version) {
            known.push(version.to_owned());
        }
    }
    versions.retain(|_, versions| versions.len() > 1);
    Ok(versions)
}
