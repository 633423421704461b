//! Checks the tables in `tests/schemas`, whose README describes them.

use shore_schema::{Budget, Format, Import, Schema, TooComplex};

#[test]
fn avro_verdicts_equal_those_of_java() {
    let table = read_table(option_from_environment("SHORE_AVRO_PAIRS").as_deref().unwrap_or("avro-pairs.txt"));
    for row in table.lines() {
        let [verdict, writer, reader] = split(row, "\t");
        let rules = find_rules(Format::Avro, writer, reader).unwrap();
        assert_eq!(rules.is_empty(), verdict == "COMPATIBLE", "{rules}: {row}");
    }
}

#[test]
fn a_json_schema_change_that_breaks_a_document_is_incompatible() {
    let table = read_table(option_from_environment("SHORE_JSON_CHANGES").as_deref().unwrap_or("json-changes.txt"));
    let is_compatible = |writer, reader| find_rules(Format::Json, writer, reader).is_ok_and(|rules| rules.is_empty());
    let mut wrong = Vec::new();
    for row in table.lines() {
        let [_document, writer, reader] = split(row, "\t");
        if is_compatible(writer, reader) {
            wrong.push(format!("compatible: {row}"));
        }
        if !is_compatible(writer, writer) {
            wrong.push(format!("incompatible with itself: {writer}"));
        }
    }
    wrong.sort_by_key(String::len);
    wrong.dedup();
    assert!(wrong.is_empty(), "{} wrong verdicts:\n{}", wrong.len(), wrong.join("\n"));
}

#[test]
fn avro_encodings_equal_those_of_java() {
    for row in read_table("avro-values.txt").lines() {
        let [schema, json, hex] = split(row, "\t");
        let schema = parse(Format::Avro, schema);
        let value = serde_json::from_str(json).unwrap();
        let payload = schema.encode(&value).unwrap();
        assert_eq!(payload.iter().map(|byte| format!("{byte:02x}")).collect::<String>(), hex, "{row}");
        assert_eq!(schema.decode_to_avro_json(&payload).unwrap().to_value(), value, "{row}");
    }
}

#[test]
fn protobuf_encodings_equal_those_of_google() {
    for (name, is_encoded) in [("protobuf-values.txt", true), ("protobuf-decoding.txt", false)] {
        for row in read_table(name).lines() {
            let [schema, json, hex] = split(row, "\t");
            let schema = parse(Format::Protobuf, &with_syntax(Format::Protobuf, schema));
            let bytes = (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap());
            let first_message_index = [0];
            let payload: Vec<u8> = first_message_index.into_iter().chain(bytes).collect();
            let value: serde_json::Value = serde_json::from_str(json).unwrap();
            assert_eq!(schema.decode(&payload).unwrap().to_value(), value, "{row}");
            if is_encoded {
                assert_eq!(schema.encode_fields(json.as_bytes()).unwrap(), payload, "{row}");
            }
        }
    }
}

#[test]
fn an_encoding_error_names_the_field() {
    let cases = [
        (r#""int""#, r#"{"f0":2147483648}"#, "R.f0 must be an int"),
        (r#""string""#, "{}", "R.f0 is missing; it must be a string"),
        (r#""int""#, r#"{"f0":1,"f1":1}"#, "R.f1 is not in the schema"),
        (r#"["null","R"]"#, r#"{"f0":{"R":{"f0":1}}}"#, r#"R.f0.f0 must be null or {"R": ...}, but is 1"#),
        (r#"{"type":"array","items":"bytes"}"#, r#"{"f0":["a","€"]}"#, "R.f0[1] must be a string of characters"),
        (r#"{"type":"fixed","name":"F","size":2}"#, r#"{"f0":"a"}"#, "R.f0 must be a string of 2"),
        (r#"{"type":"enum","name":"E","symbols":["A","B"]}"#, r#"{"f0":"C"}"#, "R.f0 must be one of A, B"),
    ];
    for (field_type, json, expected) in cases {
        let schema = parse(Format::Avro, &record("R", &[field_type.to_owned()]));
        let error = schema.encode(&serde_json::from_str(json).unwrap()).unwrap_err().to_string();
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn each_byte_belongs_to_a_field() {
    let object = br#"{"f0":"a,b","f1":150,"other":[1,2]}"#;
    let avro = record("R", &[r#""string""#.to_owned(), r#"["null","int"]"#.to_owned()]);
    let protobuf = "syntax = 'proto3'; message M { string f0 = 2; int32 f1 = 1; }";
    let cases: [(_, _, &[u8], _); 3] = [
        (Format::Avro, &*avro, b"\x06a,b\x02\xac\x02", "f0 4, f1 3"),
        (Format::Protobuf, protobuf, b"\x00\x08\x96\x01\x12\x03a,b", "message index 1, f1 3, f0 5"),
        (Format::Json, "{}", object, "f0 12, f1 9, other 14"),
    ];
    for (format, text, payload, expected) in cases {
        let schema = parse(format, text);
        assert_eq!(schema.encode_fields(object).ok().as_deref(), (format != Format::Json).then_some(payload));
        let spans = schema.locate_fields(payload).into_iter().map(|span| format!("{} {}", span.name, span.length));
        assert_eq!(Vec::from_iter(spans).join(", "), expected);
    }
}

#[test]
fn each_change_breaks_the_listed_rules() {
    let mut wrong = Vec::new();
    for (format, name) in [(Format::Protobuf, "protobuf.txt"), (Format::Json, "json.txt")] {
        for case in read_table(name).trim().split("\n\n") {
            let [rule, old, new, backward, forward] = split(case, "\n");
            let [old, new] = [old, new].map(|line| with_syntax(format, &line["old: ".len()..]));
            for (writer, reader, line) in [(&old, &new, backward), (&new, &old, forward), (&new, &new, "same: ok")] {
                let [_, expected] = split(line, ": ");
                let actual = find_rules(format, writer, reader).unwrap();
                if actual != expected.trim_start_matches("ok") {
                    wrong.push(format!("{rule} {line}, but got '{actual}'"));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn a_protobuf_file_is_the_same_as_text_and_as_a_descriptor() {
    for name in ["proto2.proto", "proto3.proto"] {
        let text = read_table(name);
        let descriptor = parse(Format::Protobuf, &text).descriptor().unwrap();
        assert_eq!(parse(Format::Protobuf, &descriptor).text(), text);
    }
}

#[test]
fn a_hostile_schema_gets_an_error() {
    let nested = |open: &str, close: &str| format!("{}{}", open.repeat(10_000), close.repeat(10_000));
    let long = "x".repeat(490);
    let refs = r##"{"$ref":"#/a"},"##.repeat(10_000);
    let aliases = r#""a","#.repeat(10_000);
    let large = format!(r#"{{"type":"int","x":{:?}}}"#, vec![0; 20_000]);
    let large_and_deep = (0..30).fold(large, |inner, level| record(&format!("R{level}"), &[inner]));
    let repeated_option = format!(
        "import 'google/protobuf/descriptor.proto'; message M {{ repeated int32 {long} = 1; }}
        extend google.protobuf.FileOptions {{ optional M m = 5000; }} option (m) = {{ {long}: {:?} }};",
        [1; 1_000]
    );
    let cases = [
        (Format::Avro, " ".repeat(500_000), "more than 400000 bytes"),
        (Format::Avro, nested("[", "]"), "recursion limit"),
        (Format::Avro, record(&"N".repeat(600), &[]), "more than 500 bytes"),
        (Format::Avro, format!(r#"{{"type":"fixed","size":1,"name":"{long}.F","aliases":[{aliases}"b"]}}"#), "in all"),
        (Format::Avro, large_and_deep, "too large for their nesting depth"),
        (Format::Avro, record("int", &[]), "primitive type"),
        (Format::Avro, r#"{"type":"fixed","name":"F","size":2147483648}"#.to_owned(), "the size of"),
        (Format::Json, nested(r#"{"not":"#, "}"), "recursion limit"),
        (Format::Json, r##"{"$ref":"#"}"##.to_owned(), "only to other $refs"),
        (Format::Json, r#"{"multipleOf":0}"#.to_owned(), "above 0"),
        (Format::Json, r#"{"dependentRequired":{"a":5}}"#.to_owned(), "arrays of names"),
        (Format::Json, r##"{"items":{"$id":"a","items":{"$ref":"#"}}}"##.to_owned(), "within a nested $id"),
        (Format::Json, r##"{"$ref":"#/a","a":{"type":"text"}}"##.to_owned(), "#/a/type must be"),
        (Format::Json, r##"{"then":{"$ref":"#/a"}}"##.to_owned(), "not the JSON pointer"),
        (Format::Json, r##"{"$dynamicRef":"#a"}"##.to_owned(), "not supported"),
        (Format::Json, format!(r##"{{"a":{{"$ref":"#/{long}"}},"{long}":{{}},"allOf":[{refs}{{}}]}}"##), "too long"),
        (Format::Json, format!(r#"{{"$id":"{}"}}"#, ".".repeat(600)), "more than 500 bytes"),
        (Format::Protobuf, nested("message M {", "}"), "nest"),
        (Format::Protobuf, format!("option a = '//'; extend {long} /* ; */ .{long} {{}}"), "more than 500 bytes"),
        (Format::Protobuf, "message M { extensions 1, 2, 3, 4, 5, 6 [(a) = 1]; }".to_owned(), "share options"),
        (Format::Protobuf, format!("message M {{ optional string a = 1 [default = '{long}{long}']; }}"), "the default"),
        (Format::Protobuf, format!("option (a) = {{ {} }};", nested("a {", "}")), "nested parts"),
        (Format::Protobuf, format!("option (a){} = 1;", ".a".repeat(10_000)), "nested parts"),
        (Format::Protobuf, repeated_option, "its options have more than"),
        (Format::Protobuf, "message E { option map_entry = true; }".to_owned(), "not a valid map entry"),
        (Format::Protobuf, "package google.protobuf; message FileOptions {}".to_owned(), "is built in"),
        (Format::Protobuf, "message M { reserved 1 to 5, 5; }".to_owned(), "reserved twice"),
        (Format::Protobuf, "message M { reserved 9 to 2; }".to_owned(), "ends before it starts"),
        (Format::Protobuf, "message M {}".repeat(10_000), "more than 10000 declarations"),
        (Format::Protobuf, "import public 'default';".to_owned(), "too many chains"),
        (Format::Protobuf, "import '../a.proto';".to_owned(), "invalid import path"),
        (Format::Protobuf, "import 'default';".to_owned(), "cycle"),
    ];
    for (format, text, expected) in cases {
        let error = Schema::parse(format, &text, &[]).err().map(String::from).unwrap_or_default();
        assert!(error.contains(expected), "{text:.50}: {error}");
    }
}

#[test]
fn a_large_enum_can_become_nullable() {
    let old = format!(r#"{{"enum":{:?}}}"#, Vec::from_iter(0..5_000));
    let new = format!(r#"{{"anyOf":[{{"type":"null"}},{old}]}}"#);
    assert_eq!(find_rules(Format::Json, &old, &new).as_deref(), Ok(""));
}

#[test]
fn a_ref_finds_its_reference() {
    // The `$id`, the `$ref`, the name of the right reference, the name of another one, and the error.
    let cases = [
        ("https://x/order", "id", "https://x/id", "https://x/old/id", ""),
        ("https://x/a/order", "../id", "https://x/id", "https://x/a/id", ""),
        ("https://x/a/order", "/id", "https://x/id", "https://x/a/id", ""),
        ("https://x/order", "id", "id", "old/id", ""),
        ("", "./id", "id", "old/id", ""),
        ("", "id", "https://x/id", "other", ""),
        ("", "id", "new/id", "old/id", "can mean 'new/id' or 'old/id'"),
        ("https://x/v2/order", "../order", "id", "other", "is unknown"),
    ];
    let text = r#"{"type":"string"}"#;
    for (id, url, name, other, error) in cases {
        let imports = [Import { name, text }, Import { name: other, text: "false" }];
        let schema = Schema::parse(Format::Json, &format!(r#"{{"$id":"{id}","$ref":"{url}"}}"#), &imports);
        if error.is_empty() {
            let conflicts = schema.unwrap().check_reading_within(&parse(Format::Json, text), &mut Budget::default());
            assert_eq!(conflicts, Ok(Vec::new()), "{url} in {id}");
        } else {
            assert!(schema.err().map(String::from).unwrap_or_default().contains(error), "{url} in {id}");
        }
    }
}

#[test]
fn each_built_in_file_can_be_imported() {
    for path in include_str!("../src/protobuf/built_in.txt").lines().filter(|line| line.ends_with(".proto")) {
        parse(Format::Protobuf, &format!("import '{path}';"));
    }
}

#[test]
fn an_avro_type_may_be_repeated_but_not_changed() {
    let define_twice = |second: &[String]| record("R", &[record("M", &[]), record("M", second)]);
    parse(Format::Avro, &define_twice(&[]));
    assert!(Schema::parse(Format::Avro, &define_twice(&[r#""int""#.to_owned()]), &[]).is_err());
}

#[test]
fn a_repeated_avro_type_may_be_spelled_differently() {
    let currency = record("Currency", &[]);
    let inline = record("Money", &[currency.clone(), r#""int""#.to_owned()]);
    let by_name = record("Money", &[r#""Currency""#.to_owned(), r#"{"type":"int"}"#.to_owned()]);
    parse(Format::Avro, &record("R", &[inline, currency, by_name]));
}

#[test]
fn a_custom_attribute_is_not_a_default() {
    let reader = record("R", &[r#""int","shore:default":1"#.to_owned()]);
    assert_eq!(find_rules(Format::Avro, &record("R", &[]), &reader).unwrap(), "READER_FIELD_MISSING_DEFAULT_VALUE");
}

#[test]
fn a_union_of_many_events_can_be_compared() {
    let events: Vec<_> = (0..500).map(|kind| format!(r#"{{"properties":{{"kind":{{"const":{kind}}}}}}}"#)).collect();
    let union = format!(r#"{{"oneOf":[{}]}}"#, events.join(","));
    assert_eq!(find_rules(Format::Json, &union, &union), Ok(String::new()));
}

#[test]
fn a_long_chain_of_types_is_too_complex_to_compare() {
    let links = (0..2_000).map(|index| format!(r##""{index}":{{"items":{{"$ref":"#/$defs/{}"}}}},"##, index + 1));
    let chain = format!(r##"{{"$ref":"#/$defs/0","$defs":{{{}"2000":true}}}}"##, links.collect::<String>());
    assert_eq!(find_rules(Format::Json, &chain, &chain), Err(TooComplex));
}

#[test]
fn large_keywords_use_up_the_budget() {
    let names = format!("{:?}", vec![""; 10_000]);
    let readers = [
        format!(r#""unevaluatedItems":false,"anyOf":[{{"examples":{names}}}]"#),
        format!(r#""required":{names}"#),
        format!(r#""dependentRequired":{{"a":{names}}}"#),
    ];
    // The reader is compared with each of these parts.
    let writer = format!(r#"{{"allOf":[{}{{}}]}}"#, "{},".repeat(850));
    for keywords in readers {
        let reader = format!(r#"{{"type":"string",{keywords}}}"#);
        assert_eq!(find_rules(Format::Json, &writer, &reader), Err(TooComplex), "{keywords:.30}");
    }
}

#[test]
fn an_unsupported_pattern_gives_no_verdict() {
    let reader = r#"{"patternProperties":{"^(?!x)":false}}"#;
    assert_eq!(find_rules(Format::Json, r#"{"properties":{"a":{}}}"#, reader), Err(TooComplex));
}

#[test]
fn long_numbers_stay_with_their_keys() {
    let normalize = |first: &str, second: &str| {
        Format::Json.normalize(&format!("{{{first}00000000000000000001,{second}00000000000000000002}}"))
    };
    assert_ne!(normalize(r#""a":1"#, r#""b":1"#), normalize(r#""b":1"#, r#""a":1"#));
    assert_eq!(
        normalize(r#""a":1"#, r#""b":1"#),
        Format::Json.normalize(r#"{"b":100000000000000000002,"a":100000000000000000001}"#)
    );
}

#[test]
fn checks_can_share_a_budget() {
    let schema = parse(Format::Json, &format!(r#"{{"title":"{}"}}"#, "x".repeat(300_000)));
    let mut budget = Budget::default();
    assert!(schema.check_reading_within(&schema, &mut budget).is_ok());
    assert!((0..1_000).any(|_| schema.check_reading_within(&schema, &mut budget).is_err()));
}

#[test]
fn a_few_bytes_cannot_decode_to_endless_data() {
    let double = |inner, level| record(&format!("R{level}"), &[inner, format!("\"R{}\"", level - 1)]);
    let cases: [(String, &[u8]); 3] = [
        (record("R", &[r#""R""#.to_owned()]), &[]),
        ((1..40).fold(record("R0", &[]), double), &[]),
        (r#"{"type":"array","items":"null"}"#.to_owned(), &[0xfe, 0xff, 0xff, 0xff, 0x07, 0]),
    ];
    for (text, payload) in cases {
        assert!(parse(Format::Avro, &text).decode(payload).is_err(), "{text}");
    }
}

#[test]
fn a_truncated_avro_record_gets_an_error() {
    for (field_type, payload) in [(r#""string""#, &b"\x06ab"[..]), (r#""boolean""#, b""), (r#"["null","int"]"#, b"")] {
        let result = parse(Format::Avro, &record("R", &[field_type.to_owned()])).decode(payload);
        assert!(result.is_err(), "{field_type}: {result:?}");
    }
}

fn record(name: &str, types: &[String]) -> String {
    let fields = types.iter().enumerate().map(|(index, text)| format!(r#"{{"name":"f{index}","type":{text}}}"#));
    format!(r#"{{"type":"record","name":"{name}","fields":[{}]}}"#, fields.collect::<Vec<_>>().join(","))
}

fn find_rules(format: Format, writer: &str, reader: &str) -> Result<String, TooComplex> {
    let found = parse(format, reader).check_reading(&parse(format, writer))?;
    Ok(found.iter().map(|incompatibility| incompatibility.rule).collect::<Vec<_>>().join(" "))
}

fn parse(format: Format, text: &str) -> Schema {
    Schema::parse(format, text, &[]).unwrap_or_else(|error| panic!("{text}: {error}"))
}

fn with_syntax(format: Format, text: &str) -> String {
    let is_missing = format == Format::Protobuf && !text.starts_with("syntax");
    if is_missing { format!("syntax = 'proto3'; {text}") } else { text.to_owned() }
}

fn split<'a, const N: usize>(text: &'a str, separator: &str) -> [&'a str; N] {
    text.split(separator).collect::<Vec<_>>().try_into().unwrap()
}

fn option_from_environment(name: &str) -> Option<String> {
    std::env::var_os(name)?.into_string().ok()
}

fn read_table(name: &str) -> String {
    let text = std::fs::read_to_string(format!("{}/../../tests/schemas/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap();
    assert!(!text.is_empty(), "{name} is empty");
    text
}

/// A value and a part of its error, which is empty for a valid one.
type Edit = (&'static str, &'static str);

const EDITED_VALUES: [(Format, &str, &[Edit]); 3] = [
    (
        Format::Avro,
        r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"next","type":["null","Order"]},
            {"name":"state","type":{"type":"enum","name":"State","symbols":["NEW"]}},
            {"name":"tags","type":{"type":"map","values":{"type":"array","items":"bytes"}}}]}"#,
        &[(r#"{"id":"one"}"#, "Order.id must be a long"), ("{", "line 1 column 1")],
    ),
    (
        Format::Protobuf,
        "syntax = 'proto3'; message Order { int64 id = 1; Order next = 2; repeated string tags = 3; State state = 4;
            map<int32, bytes> parts = 5; oneof payer { string card = 6; double cash = 7; } } enum State { NEW = 0; PAID = 1; }",
        &[
            (r#"{"id":"9007199254740993","state":"PAID","parts":{"1":"AA==","2":"AQ=="},"cash":0.0}"#, ""),
            (r#"{"state":"LOST"}"#, "Order.state must be one of NEW, PAID"),
            (r#"{"next":{"name":"a"}}"#, "Order.next.name is not in the schema"),
            (r#"{"card":"a","cash":1}"#, "only one field of payer"),
            (r#"{"tags":"a"}"#, "must be an array"),
        ],
    ),
    (
        Format::Json,
        r##"{"type":"object","required":["id"],"additionalProperties":false,"properties":{"id":{"type":"integer"},
            "next":{"$ref":"#"},"state":{"enum":["NEW"]},"tags":{"type":"array","items":{"type":["null","string"]}}}}"##,
        &[
            (r#"{"id":1,"tags":[null]}"#, ""),
            ("{}", "lacks the field id"),
            (r#"{"id":1.5}"#, r#"must have the type "integer""#),
            (r#"{"id":1,"next":{"id":2,"name":"a"}}"#, "name in next in the value is not in the schema"),
        ],
    ),
];

#[test]
fn a_sample_fits_its_schema_and_an_edited_value_is_checked() {
    for (format, text, values) in EDITED_VALUES {
        let schema = Schema::parse(format, text, &[]).unwrap();
        let sample = schema.sample(0);
        for (value, error) in values.iter().copied().chain([(&*sample, "")]) {
            match schema.encode_text(value, 0, None) {
                Ok(payload) => {
                    assert_eq!(error, "", "{value}");
                    let decoded = schema.decode_text(&payload).unwrap();
                    let again = schema.encode_text(&decoded, 0, Some(&payload)).unwrap();
                    assert_eq!(schema.decode(&again), schema.decode(&payload), "{value}");
                    assert!(!value.contains("993") || decoded.contains("993"), "{decoded}");
                }
                Err(found) => assert!(!error.is_empty() && found.to_string().contains(error), "{value}: {found}"),
            }
        }
    }
}

#[test]
fn the_fields_of_a_schema_have_readable_types() {
    let avro = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},
        {"name":"state","type":{"type":"enum","name":"State","symbols":["NEW","PAID"]}},
        {"name":"next","type":["null","Order"]},{"name":"tags","type":{"type":"array","items":"string"}}]}"#;
    let json = r#"{"properties":{"id":{"type":["null","integer"]},"state":{"enum":[1,2,3,4,5,6,7,8,9,10]}}}"#;
    let protobuf = r#"syntax = "proto3"; message Order { repeated int64 ids = 1; map<string, Order> parts = 2; }"#;
    for (format, text, expected) in [
        (Format::Avro, avro, "id: long, state: NEW or PAID, next: null or Order, tags: array of string"),
        (Format::Avro, r#""string""#, ""),
        (Format::Json, json, "id: null or integer, state: 1 or 2 or 3 or 4 or 5 or 6 or 7 or 8 or others"),
        (Format::Protobuf, protobuf, "ids: array of int64, parts: map of Order"),
    ] {
        let fields = Schema::parse(format, text, &[]).unwrap().field_types(0);
        let fields: Vec<_> = fields.iter().map(|(name, kind)| format!("{name}: {kind}")).collect();
        assert_eq!(fields.join(", "), expected);
    }
}

#[test]
fn a_decimal_is_edited_as_a_number() {
    let text = r#"{"type":"record","name":"Payment","namespace":"shop","fields":[
        {"name":"amount","type":["null",{"type":"bytes","logicalType":"decimal","precision":5,"scale":2}]},
        {"name":"fee","type":{"type":"fixed","name":"Fee","size":2,"logicalType":"decimal","precision":4}},
        {"name":"refunds","type":{"type":"array","items":["null","Fee"]}}]}"#;
    let schema = Schema::parse(Format::Avro, text, &[]).unwrap();
    assert!(schema.encode_text(&schema.sample(0), 0, None).is_ok());
    let value = |amount| format!(r#"{{"amount":{{"bytes":{amount}}},"fee":"-1","refunds":[{{"shop.Fee":"128"}}]}}"#);
    let payload = schema.encode_text(&value(r#""12.5""#), 0, None).unwrap();
    assert_eq!(payload, [2, 4, 0x04, 0xe2, 0xff, 0xff, 2, 2, 0x00, 0x80, 0]);
    assert_eq!(schema.decode_text(&payload).unwrap().replace([' ', '\n'], ""), value(r#""12.50""#));
    for amount in ["12.5", r#""12.505""#, r#""1000.00""#, r#""twelve""#, r#""""#] {
        let error = schema.encode_text(&value(amount), 0, None).unwrap_err().to_string();
        assert!(error.starts_with("amount: bytes: it must be a decimal in a string"), "{amount}: {error}");
    }
}

#[test]
fn a_protobuf_value_has_the_chosen_message_type() {
    let text = "syntax = 'proto3'; message Address {} message Shipment { string order_id = 1; message Item {} }";
    let schema = Schema::parse(Format::Protobuf, text, &[]).unwrap();
    assert_eq!(schema.message_names(), ["Address", "Shipment", "Shipment.Item"]);
    for (message, value, expected) in
        [(0, "{}", &[0][..]), (1, r#"{"orderId":"a"}"#, &[2, 2, 10, 1, b'a']), (2, "{}", &[4, 2, 0])]
    {
        assert_eq!(schema.encode_text(value, message, None).unwrap(), expected);
        assert_eq!(schema.message_of(expected), Some(message));
    }
}
