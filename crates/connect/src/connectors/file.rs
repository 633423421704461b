//! `FileStreamSource` and `FileStreamSink`: each line of a file is a record.

use shore_app::Clock;
use shore_app::external::{External, HOME, SharedFiles};
use shore_base::Duration;

use super::{MAX_BATCH, Sink, Source, SourceContext, SourceRecord, System, check_offset_field};
use crate::config::{MAX_INT, Reader};
use crate::data::{Kind, Record, Value, object};
use crate::error::{Error, Result};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone)]
struct FileSource {
    file: Option<String>,
    topic: String,
    batch_size: usize,
    position: Option<i64>,
}

#[derive(Clone)]
struct FileSink {
    file: Option<String>,
}

pub(super) fn read_source(config: &mut Reader) -> Box<dyn Source> {
    Box::new(FileSource {
        file: config.optional("file"),
        topic: config.required("topic"),
        batch_size: MAX_BATCH.min(config.number("batch.size", 2_000, 1..=MAX_INT) as usize),
        position: None,
    })
}

pub(super) fn read_sink(config: &mut Reader) -> Box<dyn Sink> {
    Box::new(FileSink { file: config.optional("file") })
}

impl Source for FileSource {
    fn poll(&mut self, context: &mut SourceContext<'_>) -> Result<(Vec<SourceRecord>, Option<Duration>)> {
        let partition = object! { "filename": self.file.as_ref() };
        let position =
            self.position.get_or_insert_with(|| (context.offset_of)(&partition).get("position").as_int().unwrap_or(0));
        let content = context.external.files.by_path.get(&resolve(self.file.as_deref())?);
        let unread = content.and_then(|content| content.get(usize::try_from(*position).ok()?..)).unwrap_or_default();
        let mut records = Vec::new();
        for line in unread.split_inclusive(|byte| *byte == b'\n').take(self.batch_size) {
            let Some(text) = line.strip_suffix(b"\r\n").or(line.strip_suffix(b"\n")) else { break };
            *position += line.len() as i64;
            let record = Record {
                topic: self.topic.clone(),
                timestamp: Some(context.clock.wall.as_millis()),
                value: Kind::String.of(&*String::from_utf8_lossy(text)),
                ..Record::default()
            };
            records.push(SourceRecord {
                record: Some(record),
                position: Some((partition.clone(), object! { "position": *position })),
            });
        }
        let delay = if records.is_empty() { POLL_INTERVAL } else { Duration::ZERO };
        Ok((records, Some(delay)))
    }

    fn check_offset(&self, offset: &Value) -> Result<(), String> {
        check_offset_field(offset, "position")
    }

    fn systems(&self, _external: &External) -> Vec<System> {
        resolve(self.file.as_deref()).map(System::File).into_iter().collect()
    }
}

impl Sink for FileSink {
    fn put(&mut self, records: &[Record], external: &mut External, _clock: Clock) -> Result<()> {
        let lines: String = records.iter().map(|record| record.value.to_text() + "\n").collect();
        external.files.write(&resolve(self.file.as_deref())?, lines.as_bytes(), true).map_err(Error::connect)
    }

    fn system(&self, _topic: &str) -> Option<System> {
        resolve(self.file.as_deref()).ok().map(System::File)
    }
}

fn resolve(file: Option<&str>) -> Result<String> {
    let file =
        file.ok_or_else(|| Error::connect("A worker has no standard input or output here. Set the config file."))?;
    Ok(SharedFiles::resolve(HOME, file))
}
