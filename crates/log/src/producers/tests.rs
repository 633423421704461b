use shore_wire::error::ErrorCode;

use super::*;
use crate::append::Origin;

fn batch(epoch: i16, base_sequence: i32, base_offset: i64, count: i32) -> BatchHeader {
    BatchHeader {
        base_offset,
        size: 100,
        leader_epoch: 0,
        attributes: 0,
        last_offset: base_offset + i64::from(count) - 1,
        base_timestamp: 10,
        max_timestamp: 10,
        producer_id: 7,
        producer_epoch: epoch,
        base_sequence,
        count,
    }
}

fn states_after(batches: &[BatchHeader]) -> ProducerStates {
    let mut states = ProducerStates::default();
    for batch in batches {
        states.append(batch, None);
    }
    states
}

#[test]
fn after_an_undone_first_batch_the_producer_must_send_it_again() {
    let mut states = ProducerStates::default();
    let undos = [batch(1, 0, 0, 3), batch(1, 3, 3, 2)].map(|batch| states.append(&batch, None).0);
    for undo in undos.into_iter().rev() {
        states.undo(undo);
    }
    let code = |states: &ProducerStates, batch| states.check_sequence(&batch).map_err(|error| error.code);
    assert_eq!(code(&states, batch(1, 3, 0, 2)), Err(ErrorCode::OutOfOrderSequenceNumber));
    assert_eq!(code(&states, batch(1, 0, 0, 3)), Ok(()));
    assert_eq!(code(&states, batch(2, 0, 0, 3)), Ok(()), "a new epoch may begin with any batch");
    states.append(&batch(1, 0, 0, 3), None);
    assert_eq!(code(&states, batch(1, 3, 3, 2)), Ok(()));
}

#[test]
fn sequence_numbers_must_be_consecutive_within_an_epoch() {
    let states = states_after(&[batch(1, 0, 0, 3), batch(1, 3, 3, 2)]);
    let cases = [
        (batch(1, 5, 5, 1), Ok(())),
        (batch(1, 6, 5, 1), Err(ErrorCode::OutOfOrderSequenceNumber)),
        (batch(1, 2, 5, 1), Err(ErrorCode::OutOfOrderSequenceNumber)),
        (batch(2, 0, 5, 1), Ok(())),
        (batch(2, 5, 5, 1), Err(ErrorCode::OutOfOrderSequenceNumber)),
        (batch(0, 5, 5, 1), Err(ErrorCode::InvalidProducerEpoch)),
    ];
    for (next, expected) in cases {
        let checked = states.check(&next, None, Origin::Client { leader_epoch: 0, guard: None }, true);
        assert_eq!(checked.map_err(|error| error.code), expected, "{next:?}");
    }
    let mut unknown = batch(0, 400, 5, 1);
    unknown.producer_id = 8;
    assert_eq!(states.check_sequence(&unknown), Ok(()));
}

#[test]
fn retries_of_the_last_five_batches_are_detected() {
    let batches: Vec<_> = (0..7).map(|n| batch(0, n * 2, i64::from(n) * 2, 2)).collect();
    let states = states_after(&batches);
    for (n, retry) in batches.iter().enumerate() {
        let original = states.duplicate_of(retry).map(|original| original.first_offset());
        assert_eq!(original, (n >= 2).then_some(retry.base_offset), "batch {n}");
    }
    assert_eq!(states.duplicate_of(&batch(0, 12, 0, 1)), None, "a part of a batch is not a retry");
    assert_eq!(states.duplicate_of(&batch(1, 12, 0, 2)), None, "a batch of another epoch is not a retry");
}

#[test]
fn sequence_numbers_wrap() {
    let wrapping = batch(0, i32::MAX - 1, 0, 4);
    let states = states_after(&[wrapping]);
    assert_eq!(states.check_sequence(&batch(0, 2, 4, 1)), Ok(()));
    assert!(states.duplicate_of(&wrapping).is_some());
    let states = states_after(&[batch(0, i32::MAX, 0, 1)]);
    assert_eq!(states.check_sequence(&batch(0, 0, 1, 1)), Ok(()));
}

#[test]
fn undo_restores_the_previous_state() {
    let mut states = states_after(&[batch(0, 0, 0, 1)]);
    let before = states.clone();
    let mut transactional = batch(0, 1, 1, 1);
    transactional.attributes = 0x10;
    let (opened, _) = states.append(&transactional, None);
    assert_eq!(states.first_unstable_offset(9), Some(1));
    let mut marker = batch(0, -1, 2, 1);
    marker.attributes = 0x30;
    let (ended, _) = states.append(&marker, Some(EndMarker { commit: true, coordinator_epoch: 0 }));
    assert_eq!(states.first_unstable_offset(2), Some(1), "the marker is not below the high watermark");
    assert_eq!(states.first_unstable_offset(3), None);
    states.undo(ended);
    assert_eq!(states.first_unstable_offset(3), Some(1));
    states.undo(opened);
    assert_eq!(states.entries, before.entries);
    assert_eq!(states.first_unstable_offset(3), None);
}

#[test]
fn snapshots_contain_the_last_batch_of_each_producer() {
    let states = states_after(&[batch(3, 0, 0, 3), batch(3, 3, 3, 2)]);
    let file = states.encode();
    let decoded = ProducerStates::decode(&file).expect("our own snapshot");
    assert!(decoded.duplicate_of(&batch(3, 3, 3, 2)).is_some());
    assert!(decoded.duplicate_of(&batch(3, 0, 0, 3)).is_none());
    for flipped in 0..file.len() {
        let mut bad = file.to_vec();
        bad[flipped] ^= 1;
        assert!(ProducerStates::decode(&bad).is_none(), "byte {flipped}");
    }
    assert!(ProducerStates::decode(&file[..file.len() - 1]).is_none());
}

#[test]
fn producers_expire_by_their_last_timestamp() {
    let mut states = states_after(&[batch(0, 0, 0, 1)]);
    states.expire(1009, 1000);
    assert!(states.get(7).is_some());
    states.expire(1010, 1000);
    assert!(states.get(7).is_none());
}
