//! The parsers, compatibility checks and decoders of the schema registry.

use base64::prelude::{BASE64_STANDARD, Engine};
use shore_sim::registry::schema::{Format, Schema};

/// A byte for the format, and then two schemas and a payload, separated by 0xfe.
pub fn run(bytes: &[u8]) {
    let Some((kind, rest)) = bytes.split_first() else { return };
    let (format, is_descriptor) = match kind % 4 {
        0 => (Format::Avro, false),
        1 => (Format::Json, false),
        other => (Format::Protobuf, other == 3),
    };
    let parse = |part: &[u8]| {
        let text = if is_descriptor { BASE64_STANDARD.encode(part) } else { String::from_utf8_lossy(part).into() };
        Schema::parse(format, &text, &[]).ok()
    };
    let mut parts = rest.splitn(3, |byte| *byte == 0xfe);
    let Some(schema) = parts.next().and_then(parse) else { return };
    Schema::parse(format, schema.text(), &[]).expect("the stored text is valid");
    schema.descriptor();
    if let Some(other) = parts.next().and_then(parse) {
        let _ = schema.check_reading(&other);
        let _ = other.check_reading(&schema);
    }
    let _ = schema.decode(parts.next().unwrap_or_default()).map(|data| data.to_json());
}
