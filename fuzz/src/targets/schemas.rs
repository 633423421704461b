//! The parsers, compatibility checks, encoders and decoders of the schema registry.

use base64::prelude::{BASE64_STANDARD, Engine};
use shore_registry::schema::{Format, Schema};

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
    format.indent(schema.text());
    let payload = parts.next().unwrap_or_default();
    let _ = schema.decode(payload).map(|data| data.to_json());
    let _ = schema.decode_to_avro_json(payload).map(|data| schema.encode(&data.to_value()));
    let _ = schema.encode_fields(payload);
    assert!(schema.locate_fields(payload).iter().map(|span| span.length).sum::<usize>() <= payload.len());
}
