//! Expands a few bytes into a well-formed request, which can have thousands of entries or strings of 32 KB.

use bytes::Bytes;
use shore_base::Uuid;
use shore_broker::NodeView;
use shore_wire::api::ApiKey::{self, *};
use shore_wire::batch::{BatchBuilder, BatchOptions};
use shore_wire::codec::Writer;
use shore_wire::frame::request_with_body;

use crate::server::WALL;

/// An API, its first and last version with this layout, and the layout. `[..]` is an array of structs, `(.)` an array
/// of values, and `?` makes the next array nullable. [`Generator::write_field`] explains the letters.
#[rustfmt::skip]
const LAYOUTS: &[(ApiKey, i16, i16, &str)] = &[
    (CreateTopics, 1, 7, "[nph[i(B)][kv]]tb"),
    (CreateTopics, 1, 7, "[npo0[kv]]tb"),
    (DeleteTopics, 0, 5, "(n)t"),
    (DeleteTopics, 6, 6, "[vu]t"),
    (CreatePartitions, 0, 3, "[np?[(B)]]tb"),
    (AlterConfigs, 0, 2, "[R[kv]]b"),
    (IncrementalAlterConfigs, 0, 1, "[R[kcv]]b"),
    (DescribeConfigs, 3, 4, "[R?(k)]bb"),
    (AlterClientQuotas, 0, 1, "[[wv][wfb]]b"),
    (DescribeClientQuotas, 0, 1, "[wcv]b"),
    (ElectLeaders, 1, 2, "c?[n(i)]t"),
    (AlterPartitionReassignments, 0, 0, "t[n[i?(B)]]"),
    (ListPartitionReassignments, 0, 0, "t?[n(i)]"),
    (UpdateFeatures, 1, 2, "t[whc]b"),
    (UnregisterBroker, 0, 0, "B"),
    (DescribeQuorum, 0, 2, "[M[i]]"),
    (BrokerRegistration, 3, 4, "BCU[wnhh]Fvb(U)E"),
    (BrokerHeartbeat, 0, 1, "BEEbb"),
    (AlterPartition, 2, 2, "BE[u[ii(B)ci]]"),
    (AllocateProducerIds, 0, 0, "BE"),
    (Vote, 0, 0, "C[M[iQBQl]]"),
    (BeginQuorumEpoch, 0, 0, "C[M[iBQ]]"),
    (EndQuorumEpoch, 0, 0, "C[M[iBQ(B)]]"),
    (FetchSnapshot, 0, 0, "Bi[M[iQlQ.l]]"),
    (Fetch, 13, 14, "Biitcii[u[iQlQlt]][u(i)]n"),
    (Fetch, 12, 12, "Biitcii[n[iililt]][n(i)]n"),
    (Produce, 3, 12, "vot[n[ir]]"),
    (ListOffsets, 4, 9, "ic[n[iil]]"),
    (OffsetForLeaderEpoch, 3, 4, "i[n[iii]]"),
    (DeleteRecords, 0, 2, "[n[il]]t"),
    (Metadata, 4, 7, "?[n]b"),
    (Metadata, 11, 13, "?[uv]bb"),
    (DescribeTopicPartitions, 0, 0, "[n]i-"),
    (DescribeLogDirs, 1, 4, "?[n(i)]"),
    (AlterReplicaLogDirs, 1, 2, "[n[n(i)]]"),
    (DescribeProducers, 0, 0, "[n(i)]"),
    (FindCoordinator, 1, 3, "nc"),
    (FindCoordinator, 4, 6, "c(n)"),
    (JoinGroup, 1, 4, "nttmw[wy]"),
    (JoinGroup, 5, 7, "nttmvw[wy]"),
    (SyncGroup, 3, 4, "nimv[my]"),
    (Heartbeat, 3, 4, "nimv"),
    (LeaveGroup, 3, 4, "n[mv]"),
    (OffsetCommit, 2, 4, "niml[n[ilv]]"),
    (OffsetCommit, 7, 9, "nimv[n[iliv]]"),
    (OffsetFetch, 2, 6, "n?[n(i)]"),
    (OffsetFetch, 8, 8, "[n?[n(i)]]b"),
    (OffsetDelete, 0, 0, "n[n[i]]"),
    (DescribeGroups, 3, 6, "(n)b"),
    (ListGroups, 5, 5, "(n)(n)"),
    (DeleteGroups, 0, 2, "(n)"),
    (InitProducerId, 0, 2, "vt"),
    (InitProducerId, 3, 5, "vtlh"),
    (AddPartitionsToTxn, 0, 3, "nlh[n(i)]"),
    (AddPartitionsToTxn, 4, 5, "[nlhb[n(i)]]"),
    (AddOffsetsToTxn, 0, 4, "nlhn"),
    (TxnOffsetCommit, 3, 5, "nnlhimv[n[iliv]]"),
    (EndTxn, 0, 5, "nlhb"),
    (WriteTxnMarkers, 1, 1, "[lhb[n(i)]i]"),
    (DescribeTransactions, 0, 0, "(n)"),
    (ListTransactions, 2, 2, "(n)(l)lv"),
];

/// A request stops growing at either limit. The first is above that for a batch of the metadata log.
const MAX_BYTES: usize = 12 << 20;
const MAX_ENTRIES: usize = 40_000;

const NAMES: &[&str] = &["orders", "new", "life", "", "1", "a.b", "__consumer_offsets", "__transaction_state"];
#[rustfmt::skip]
const WORDS: &[&str] = &[
    "user", "producer_byte_rate", "consumer", "range", "client-id", "ip", "request_percentage", "PLAINTEXT",
    "metadata.version", "kraft.version", "transaction.version", "eligible.leader.replicas.version",
];
const VALUES: &[&str] = &["true", "compact", "delete", "compact,delete", "gzip", "LogAppendTime", "*", "0.5", "NaN"];
const NUMBERS: &[i64] = &[0, 1, -1, 2, 3, -2, 14, 1_000, 10_000, 1 << 20, i64::MAX, i64::MIN, i64::MAX - 1];

struct Generator<'a> {
    /// Zeros follow the end. They select ordinary values.
    input: &'a [u8],
    configs: &'a [String],
    view: NodeView,
    is_flexible: bool,
    /// The position within the innermost long array. It makes repeated entries differ.
    index: usize,
    /// The broker whose id was written last.
    broker: i32,
    bytes: usize,
    entries: usize,
}

/// Returns the next request, without its length prefix, and removes the bytes that it was made from. `configs` are the
/// names of configs.
pub fn generate(input: &mut &[u8], view: NodeView, configs: &[String]) -> (ApiKey, Bytes) {
    let mut generator =
        Generator { input, configs, view, is_flexible: false, index: 0, broker: 1, bytes: 0, entries: 0 };
    let (api, first, last, layout) = generator.choose(LAYOUTS);
    let version = last - i16::from(generator.byte()) % (last - first + 1);
    generator.is_flexible = api.is_flexible(version);
    let mut client_id = generator.string(NAMES);
    client_id.truncate(client_id.floor_char_boundary(i16::MAX as usize));
    let mut body = Writer::new();
    generator.write_fields(&mut body, layout);
    generator.write_field(&mut body, '.');
    *input = &input[input.len() - generator.input.len()..];
    (api, request_with_body(api, 1, Some(&client_id), version, body.as_slice()).expect("the header is valid").body())
}

impl Generator<'_> {
    fn write_fields(&mut self, out: &mut Writer, mut layout: &str) {
        while let Some(field) = layout.chars().next() {
            let array = layout.trim_start_matches('?');
            if !array.starts_with(['[', '(']) {
                let before = out.len();
                self.write_field(out, field);
                self.bytes += out.len() - before;
                layout = &layout[1..];
                continue;
            }
            let mut depth = 0;
            let end = array.find(|letter| {
                depth += i32::from("[(".contains(letter)) - i32::from("])".contains(letter));
                depth == 0
            });
            let end = end.expect("brackets are closed");
            self.write_array(out, &array[1..end], array.starts_with('['), field == '?');
            layout = &array[end + 1..];
        }
    }

    /// The entries of a long array are all made from the same input.
    fn write_array(&mut self, out: &mut Writer, layout: &str, has_structs: bool, is_nullable: bool) {
        let wanted = match self.byte() {
            0..160 => 1,
            160..190 => 0,
            190..220 => 2,
            220..230 if is_nullable => return self.write_length(out, None),
            220..240 => 5,
            240..250 => 300,
            250..253 => 3_000,
            253.. => 10_001,
        };
        let input = self.input;
        let index = self.index;
        let mut entries = Writer::new();
        let mut count = 0;
        while count < wanted && self.bytes < MAX_BYTES && self.entries < MAX_ENTRIES {
            if wanted > 2 {
                self.input = input;
                self.index = count;
            }
            self.write_fields(&mut entries, layout);
            if has_structs {
                self.write_field(&mut entries, '.');
            }
            self.entries += 1;
            count += 1;
        }
        self.index = index;
        self.write_length(out, Some(count));
        out.raw(entries.as_slice());
    }

    fn write_field(&mut self, out: &mut Writer, field: char) {
        match field {
            'b' => out.bool(self.byte() >= 192),
            'c' => out.i8(self.number(8) as i8),
            'h' => out.i16(self.number(16) as i16),
            'i' => out.i32(self.number(32) as i32),
            'l' => out.i64(self.number(64)),
            'f' => out.i64(self.choose(&[1.0, 0.5, 0.0, f64::MAX, f64::NAN]).to_bits().cast_signed()),
            // Numbers that are usually one, a number of partitions, and a timeout.
            'o' => out.i16(self.usually(1, 16) as i16),
            'p' => out.i32(self.usually(4, 32) as i32),
            't' => out.i32(self.usually(10_000, 32) as i32),
            // A broker, its epoch, and the epoch of the quorum.
            'B' => {
                self.broker = match self.byte() {
                    byte @ 0..224 => i32::from(byte % 3) + 1,
                    _ => self.number(32) as i32,
                };
                out.i32(self.broker);
            }
            'E' => {
                let broker = self.view.brokers.iter().find(|broker| broker.id == self.broker);
                out.i64(self.usually(broker.map_or(-1, |broker| broker.epoch), 64));
            }
            'Q' => out.i32(self.usually(self.view.controller.epoch.into(), 32) as i32),
            // A topic id, and any id.
            'u' => {
                let topics = self.view.topics.iter().map(|topic| topic.id);
                let ids: Vec<Uuid> = topics.take(8).chain([Uuid(1_u128.to_be_bytes()), Uuid::ZERO]).collect();
                out.uuid(self.choose(&ids));
            }
            'U' => out.uuid(Uuid((u128::from(!self.byte()) << 32 | self.index as u128).to_be_bytes())),
            'n' | 'w' | 'k' | 'm' | 'M' | 'C' => {
                let text = self.text(field);
                self.write_string(out, Some(&text));
            }
            'v' => {
                let value = self.nullable_value();
                self.write_string(out, value.as_deref());
            }
            // The type and the name of a resource with configs.
            'R' => {
                let (kind, name) = self.choose(&[(2, "orders"), (4, ""), (4, "1"), (16, "s"), (32, "g"), (8, "1")]);
                out.i8(kind);
                let name = if self.byte() < 160 { name.to_owned() } else { self.string(NAMES) };
                self.write_string(out, Some(&name));
            }
            // The features of a broker that supports everything.
            'F' => {
                self.write_length(out, Some(self.view.features.len()));
                for name in self.view.features.keys() {
                    out.compact_string(name);
                    out.raw(&[0, 0, 0x7f, 0xff, 0]);
                }
            }
            'y' | 'r' => {
                let bytes = if field == 'r' { self.batch() } else { self.string(&["\0\0\0\0\0\0"]).into() };
                self.write_length(out, Some(bytes.len()));
                out.raw(&bytes);
            }
            // An empty array, a null struct, and the end of a struct.
            '0' => self.write_length(out, Some(0)),
            '-' => out.i8(-1),
            '.' if self.is_flexible => out.no_tagged_fields(),
            '.' => {}
            _ => panic!("unknown field {field}"),
        }
    }

    /// A name, a keyword, a config, a member id, the metadata topic or the cluster id.
    fn text(&mut self, field: char) -> String {
        match field {
            'w' => self.string(WORDS),
            'k' if self.byte() < 240 => {
                let number = usize::from(self.byte()) << 8 | usize::from(self.byte());
                self.configs[(number + self.index) % self.configs.len()].clone()
            }
            'm' => {
                let members = self.view.groups.iter().flat_map(|group| &group.members).take(4);
                let ids: Vec<String> = members.map(|member| member.member.to_string()).collect();
                self.string(&ids.iter().map(String::as_str).chain([""]).collect::<Vec<_>>())
            }
            'M' => "__cluster_metadata".to_owned(),
            'C' => self.view.cluster_id.to_string(),
            _ => self.string(NAMES),
        }
    }

    fn nullable_value(&mut self) -> Option<String> {
        match self.byte() {
            0..48 => None,
            48..144 => Some(self.number(64).to_string()),
            144..176 => Some(self.number(32).to_string()),
            176..208 => Some(self.string(VALUES)),
            208.. => Some(self.string(NAMES)),
        }
    }

    fn string(&mut self, usual: &[&str]) -> String {
        let index = self.index;
        let padded = |length: usize| format!("{index:08}{}", "0".repeat(length - 8));
        match self.byte() {
            byte @ 0..192 => usual[usize::from(byte) % usual.len()].to_owned(),
            192..224 => format!("n{index}"),
            224..230 => padded(249),
            230..242 => padded(32_000),
            242..247 => padded(i16::MAX as usize),
            247..250 => "é".repeat(16_383),
            // A valid list of throttled replicas.
            250..254 => (0..4_000).map(|partition| format!("{partition}:1")).collect::<Vec<_>>().join(","),
            254.. => padded(if self.is_flexible { 40_000 } else { 8 }),
        }
    }

    fn batch(&mut self) -> Bytes {
        let mut batch = BatchBuilder::new(BatchOptions {
            producer_id: self.usually(-1, 64),
            producer_epoch: self.number(16) as i16,
            base_sequence: self.number(32) as i32,
            transactional: self.byte() >= 192,
            ..BatchOptions::default()
        });
        let timestamp = self.usually(WALL, 64);
        let key = self.string(NAMES);
        let value = self.nullable_value();
        batch.append(timestamp, Some(key.as_bytes()), value.as_ref().map(String::as_bytes), []);
        batch.finish()
    }

    fn write_string(&self, out: &mut Writer, text: Option<&str>) {
        match text {
            _ if self.is_flexible => out.compact_nullable_string(text),
            _ => out.nullable_string(text.map(|text| &text[..text.floor_char_boundary(i16::MAX as usize)])),
        }
    }

    fn write_length(&self, out: &mut Writer, length: Option<usize>) {
        if self.is_flexible { out.compact_nullable_array_len(length) } else { out.nullable_array_len(length) }
    }

    fn usually(&mut self, usual: i64, bits: u32) -> i64 {
        if self.byte() < 208 { usual } else { self.number(bits) }
    }

    /// A number that fits into this many bits.
    fn number(&mut self, bits: u32) -> i64 {
        let max = i64::MAX >> (64 - bits);
        let number = match self.byte() {
            0..96 => 0,
            96..128 => self.index as i64,
            byte => NUMBERS[usize::from(byte) % NUMBERS.len()],
        };
        if number == i64::MAX - 1 { max - 1 } else { number.clamp(-max - 1, max) }
    }

    fn choose<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[usize::from(self.byte()) % choices.len()]
    }

    fn byte(&mut self) -> u8 {
        self.input.split_off_first().copied().unwrap_or(0)
    }
}
