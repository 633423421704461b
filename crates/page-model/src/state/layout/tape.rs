//! Lays out the newest batches of a partition side by side, the newest on the right.

use shore_view::message::{Batch, Partition};

/// A batch with its position on a tape.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Block {
    pub batch: Batch,
    /// The left edge, in pixels from the left end of the tape.
    pub x: f64,
    pub width: f64,
    /// Consumers can read the batch, because it is below the high watermark.
    pub is_readable: bool,
    /// The leader does not have the batch. Only a replica that diverged has it.
    pub diverged: bool,
}

/// The batches of a partition that fit into its column.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Tape {
    /// Oldest first.
    pub blocks: Vec<Block>,
    /// The width that the blocks take, including the gaps between them.
    pub width: f64,
}

const GAP: f64 = 3.0;
const MIN_WIDTH: f64 = 26.0;
const MAX_WIDTH: f64 = 132.0;

/// Wide enough for the offset in the block. Grows with the square root of the number of records.
fn block_width(batch: &Batch) -> f64 {
    let digits = f64::from(batch.base_offset.max(1).ilog10() + 1);
    let records = f64::from(batch.records.max(1));
    (records.sqrt() * 18.0 + 8.0).clamp(MIN_WIDTH.max(digits * 7.2 + 12.0), MAX_WIDTH)
}

/// Lays out the batches that fit into `max_width`. All replicas of a partition share the layout. A `scale`
/// below 1 shrinks the blocks, for views that show no offsets.
pub fn lay_out(partition: &Partition, max_width: f64, scale: f64) -> Tape {
    let block_width = |batch: &Batch| block_width(batch) * scale;
    let batches: Vec<&Batch> = partition.batches.iter().chain(&partition.diverged).collect();
    let mut width = 0.0;
    let mut first = batches.len();
    while first > 0 {
        let next = block_width(batches[first - 1]) + if width > 0.0 { GAP } else { 0.0 };
        if width + next > max_width && width > 0.0 {
            break;
        }
        width += next;
        first -= 1;
    }
    let mut x = 0.0;
    let mut blocks = Vec::with_capacity(batches.len() - first);
    for &batch in &batches[first..] {
        let width = block_width(batch);
        let is_readable = batch.last_offset < partition.high_watermark;
        let diverged = batch.base_offset >= partition.log_end;
        blocks.push(Block { batch: *batch, x, width, is_readable, diverged });
        x += width + GAP;
    }
    Tape { blocks, width }
}

impl Tape {
    /// The position of an offset. A consumer's position is in front of the next record that it reads.
    pub fn x_of(&self, offset: i64) -> f64 {
        for block in &self.blocks {
            if offset <= block.batch.base_offset {
                return (block.x - GAP / 2.0).max(0.0);
            }
            if offset <= block.batch.last_offset {
                let records = (block.batch.last_offset - block.batch.base_offset + 1) as f64;
                return block.x + block.width * (offset - block.batch.base_offset) as f64 / records;
            }
        }
        self.width
    }

    /// The offset at the left end. `None` for an empty tape.
    pub fn oldest_offset(&self) -> Option<i64> {
        self.blocks.first().map(|block| block.batch.base_offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partition(batches: &[(i64, i64)], high_watermark: i64) -> Partition {
        let batches: Vec<_> = batches
            .iter()
            .map(|&(base_offset, last_offset)| Batch {
                base_offset,
                last_offset,
                records: (last_offset - base_offset + 1) as u32,
                bytes: 100,
                ..Batch::default()
            })
            .collect();
        let log_end = batches.last().map_or(0, |batch| batch.last_offset + 1);
        Partition { high_watermark, log_end, batches, ..Partition::default() }
    }

    #[test]
    fn the_newest_batches_that_fit_are_shown() {
        let tape = lay_out(&partition(&[(0, 0), (1, 1), (2, 2), (3, 3)], 3), 60.0, 1.0);
        let shown: Vec<_> = tape.blocks.iter().map(|block| (block.batch.base_offset, block.is_readable)).collect();
        assert_eq!(shown, [(2, true), (3, false)]);
        assert!(tape.width <= 60.0);
        let narrow = lay_out(&partition(&[(0, 0)], 1), 10.0, 1.0);
        assert_eq!(narrow.blocks.len(), 1, "the newest batch is shown even if it does not fit");
    }

    #[test]
    fn an_offset_is_positioned_inside_its_batch() {
        let tape = lay_out(&partition(&[(0, 3), (4, 7)], 8), 500.0, 1.0);
        let first = tape.blocks[0];
        let second = tape.blocks[1];
        assert_eq!(tape.x_of(0), 0.0);
        assert_eq!(tape.x_of(2), first.width / 2.0);
        assert!(tape.x_of(4) > first.width && tape.x_of(4) < second.x);
        assert_eq!(tape.x_of(8), tape.width);
        assert_eq!(Tape::default().x_of(5), 0.0);
    }
}
