//! Finds the schema of a message in `schemas.txt`.
//!
//! A line has the name of a message, a range of versions, and one word per field: `Name:type`, then `#tag` if the field
//! is tagged, then `@first-last` if only some of the versions have it. The fields of a struct follow it in braces. The
//! types are Kafka's, except that `struct?` is a nullable struct.

use super::Direction;
use crate::api::ApiKey;

const SCHEMAS: &str = include_str!("schemas.txt");

pub struct FieldSchema {
    pub name: &'static str,
    pub type_name: &'static str,
    pub tag: Option<u32>,
    /// The fields of a struct, or of the structs in an array.
    pub fields: Vec<FieldSchema>,
}

/// The fields of one version of a message, or `None` if the version is unknown.
pub fn find(api: ApiKey, direction: Direction, version: i16) -> Option<Vec<FieldSchema>> {
    let suffix = match direction {
        Direction::Request => "Request ",
        Direction::Response => "Response ",
    };
    SCHEMAS.lines().find_map(|line| {
        let mut words = line.strip_prefix(api.name())?.strip_prefix(suffix)?.split(' ');
        has_version(words.next()?, version).then(|| parse_fields(&mut words, version))
    })
}

/// Parses fields up to the closing brace or the end of the line.
fn parse_fields(words: &mut impl Iterator<Item = &'static str>, version: i16) -> Vec<FieldSchema> {
    let mut schemas = Vec::new();
    while let Some(word) = words.next().filter(|word| *word != "}") {
        let (word, versions) = split_suffix(word, '@');
        let (word, tag) = split_suffix(word, '#');
        let (name, type_name) = word.split_once(':').expect("a field has a type");
        let mut fields = Vec::new();
        if type_name.trim_start_matches("[]").starts_with("struct") {
            let _opening_brace = words.next();
            fields = parse_fields(words, version);
        }
        if versions.is_none_or(|versions| has_version(versions, version)) {
            let tag = tag.map(|tag| tag.parse().expect("a tag is a number"));
            schemas.push(FieldSchema { name, type_name, tag, fields });
        }
    }
    schemas
}

fn split_suffix(word: &str, separator: char) -> (&str, Option<&str>) {
    word.split_once(separator).map_or((word, None), |(start, suffix)| (start, Some(suffix)))
}

fn has_version(range: &str, version: i16) -> bool {
    let (first, last) = range.split_once('-').expect("a range has two ends");
    let parse = |text: &str| text.parse::<i16>().expect("a version is a number");
    (parse(first)..=parse(last)).contains(&version)
}
