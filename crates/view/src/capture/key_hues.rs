//! Looks up the colours of the keys in each batch.

use std::rc::Rc;

use shore_ledger::{KeyHue, Ledger};

use crate::message::{Batch, KeyHues, MAX_HUES, Record, Screen};

/// Colours the batches of a screen. Only screens that are drawn need this.
pub fn add_to_screen(screen: &mut Screen, ledger: &Ledger) {
    for topic in screen.topics.iter_mut().filter(|topic| ledger.has_key_hues(&topic.name)) {
        let topic = Rc::make_mut(topic);
        for partition in topic.partitions.iter_mut().map(Rc::make_mut) {
            for batch in &mut partition.batches {
                batch.hues = batch_hues(batch, &topic.name, partition.index, ledger);
            }
        }
    }
}

pub(super) fn add_to_records(records: &mut [Rc<Record>], topic: &str, ledger: &Ledger) {
    for record in records {
        if let Some(KeyHue::Known(hue)) = record.key.as_ref().map(|key| ledger.key_hue(topic, &key.bytes)) {
            Rc::make_mut(record).hue = Some(hue);
        }
    }
}

fn batch_hues(batch: &Batch, topic: &str, partition: i32, ledger: &Ledger) -> KeyHues {
    if let Some(live) = ledger.live() {
        return live.batch_hues(topic, partition, batch.base_offset).iter().copied().collect();
    }
    let hue = |offset| {
        let (_, entry) = ledger.record_at(topic, partition, offset)?;
        let (key, _) = entry.details.as_ref()?.content.as_ref()?;
        Some(ledger.key_hue(topic, &key.as_ref()?.bytes))
    };
    (batch.base_offset..=batch.last_offset).take(MAX_HUES).filter_map(hue).collect()
}
