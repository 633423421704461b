//! How the console consumer prints a record.

use std::io::Write;

use bytes::Bytes;
use shore_client::ConsumedRecord;

use super::decoders::{self, Deserializer};
use crate::failure::{Failure, Stop};
use crate::options::Args;
use crate::process::Io;
use crate::properties::Properties;

#[derive(Clone)]
pub(super) enum Formatter {
    Default(Box<DefaultFormatter>),
    Nothing,
    /// The records of `__consumer_offsets` that have these types.
    Group(&'static [i16]),
    ShareState,
    Transaction,
}

#[derive(Clone)]
pub(super) struct DefaultFormatter {
    fields: Vec<Field>,
    field_separator: String,
    line_separator: String,
    header_separator: String,
    null_literal: String,
    key: Deserializer,
    value: Deserializer,
    headers: Deserializer,
}

#[derive(Clone, Copy, PartialEq)]
enum Field {
    Timestamp,
    Partition,
    Offset,
    Delivery,
    Epoch,
    Headers,
    Key,
    Value,
}

const SHARE_GROUP_RECORDS: [i16; 6] = [10, 11, 12, 13, 14, 15];

impl Formatter {
    pub fn new(args: &Args, mut properties: Properties, io: &mut Io) -> Result<Self, Stop> {
        let class = args.value("formatter")?.unwrap_or("org.apache.kafka.tools.consumer.DefaultMessageFormatter");
        let formatter = match class.strip_prefix("org.apache.kafka.tools.consumer.") {
            Some("DefaultMessageFormatter" | "LoggingMessageFormatter") => {
                Self::Default(Box::new(DefaultFormatter::new(args, &mut properties)?))
            }
            Some("NoOpMessageFormatter") => Self::Nothing,
            Some("OffsetsMessageFormatter") => Self::Group(&[decoders::OFFSET_COMMIT]),
            Some("GroupMetadataMessageFormatter") => Self::Group(&[decoders::GROUP_METADATA]),
            Some("ShareGroupMessageFormatter") => Self::Group(&SHARE_GROUP_RECORDS),
            Some("group.share.ShareGroupStateMessageFormatter") => Self::ShareState,
            Some("TransactionLogMessageFormatter") => Self::Transaction,
            _ => {
                let hint = "The formatters are now in org.apache.kafka.tools.consumer: DefaultMessageFormatter, \
                            OffsetsMessageFormatter, GroupMetadataMessageFormatter, ShareGroupMessageFormatter, \
                    group.share.ShareGroupStateMessageFormatter and TransactionLogMessageFormatter.";
                return Err(Failure::terse(class).with_hint(hint).into());
            }
        };
        properties.warn_about_unused(io);
        Ok(formatter)
    }

    pub fn format(
        &self,
        out: &mut Vec<u8>,
        partition: i32,
        record: &ConsumedRecord,
        delivery_count: Option<i16>,
    ) -> Result<(), Failure> {
        let key = record.key.as_deref().unwrap_or_default();
        let value = record.value.as_deref();
        let decoded = match self {
            Self::Default(formatter) => return formatter.format(out, partition, record, delivery_count),
            Self::Nothing => return Ok(()),
            Self::Group(kinds) => decoders::group_record(key, value)?.filter(|decoded| kinds.contains(&decoded.kind)),
            Self::ShareState => decoders::share_record(key, value)?,
            Self::Transaction => decoders::transaction_record(key, value)?,
        };
        if let Some(decoders::Decoded { kind, key, value }) = decoded {
            let value =
                value.map_or("null".to_owned(), |(version, data)| format!(r#"{{"version":{version},"data":{data}}}"#));
            let _ = write!(out, r#"{{"key":{{"type":{kind},"data":{key}}},"value":{value}}}"#);
        }
        Ok(())
    }
}

impl DefaultFormatter {
    fn new(args: &Args, properties: &mut Properties) -> Result<Self, Stop> {
        use Field::*;
        let mut fields = Vec::new();
        for (name, field) in [
            ("timestamp", Timestamp),
            ("partition", Partition),
            ("offset", Offset),
            ("delivery", Delivery),
            ("epoch", Epoch),
            ("headers", Headers),
            ("key", Key),
            ("value", Value),
        ] {
            fields.extend(properties.flag(&format!("print.{name}"))?.unwrap_or(field == Value).then_some(field));
        }
        let mut deserializer = |part: &str| {
            let class = args
                .value(&format!("{part}-deserializer"))?
                .map(str::to_owned)
                .or(properties.take(&format!("{part}.deserializer")));
            Ok::<_, Stop>(Deserializer::find(class.as_deref())?)
        };
        let key = deserializer("key")?;
        let value = deserializer("value")?;
        let headers = deserializer("headers")?;
        let mut text = |key, default: &str| properties.take(key).unwrap_or_else(|| default.to_owned());
        Ok(Self {
            fields,
            field_separator: text("key.separator", "\t"),
            line_separator: text("line.separator", "\n"),
            header_separator: text("headers.separator", ","),
            null_literal: text("null.literal", "null"),
            key,
            value,
            headers,
        })
    }

    fn format(
        &self,
        out: &mut Vec<u8>,
        partition: i32,
        record: &ConsumedRecord,
        delivery_count: Option<i16>,
    ) -> Result<(), Failure> {
        let nullable = |out: &mut Vec<u8>, deserializer: Deserializer, bytes: &Option<Bytes>| match bytes {
            Some(bytes) => deserializer.write(out, bytes),
            None => Deserializer::Bytes.write(out, self.null_literal.as_bytes()),
        };
        for (index, field) in self.fields.iter().enumerate() {
            match field {
                Field::Timestamp => {
                    const LOG_APPEND_TIME: u8 = 1 << 3;
                    let is_append_time =
                        record.batch_header.get(22).is_some_and(|attributes| attributes & LOG_APPEND_TIME != 0);
                    out.extend(
                        format!("{}:{}", if is_append_time { "LogAppendTime" } else { "CreateTime" }, record.timestamp)
                            .bytes(),
                    );
                }
                Field::Partition => out.extend(format!("Partition:{partition}").bytes()),
                Field::Offset => out.extend(format!("Offset:{}", record.offset).bytes()),
                Field::Delivery => match delivery_count {
                    Some(count) => out.extend(format!("Delivery:{count}").bytes()),
                    None => out.extend(b"Delivery:NOT_PRESENT"),
                },
                // Kafka 4.3.1 prints the same for every record.
                Field::Epoch => out.extend(b"Epoch:NOT_PRESENT"),
                Field::Headers if record.headers.is_empty() => out.extend(b"NO_HEADERS"),
                Field::Headers => {
                    for (index, (key, value)) in record.headers.iter().enumerate() {
                        out.extend([if index == 0 { "" } else { &self.header_separator }, key, ":"].concat().bytes());
                        nullable(out, self.headers, value)?;
                    }
                }
                Field::Key => nullable(out, self.key, &record.key)?,
                Field::Value => nullable(out, self.value, &record.value)?,
            }
            out.extend(
                if index + 1 == self.fields.len() { &self.line_separator } else { &self.field_separator }.bytes(),
            );
        }
        Ok(())
    }
}
