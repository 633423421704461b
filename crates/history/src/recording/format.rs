//! The bytes of a recording: postcard, compressed with gzip.
//!
//! Every version must be able to read every other one, so these types must not change, except for new kinds of inputs.
//! Actions are text, and the
//! reports of programs are opaque bytes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use shore_base::{Collect, Instant, NodeId, Uuid, WallTime};
use shore_broker::{Durability, NodeConfig};
use shore_sim::remote::{Message, ProgramId, Reports};
use shore_sim::{AddressedAction, Disk, ParseActionError, ScriptError, format_script, parse_script};
use shore_wire::compress::{Codec, CompressError, MAX_DECOMPRESSED};

use super::{InitialState, Recording, VERSION, empty_disk};
use crate::reload::Reload;
use crate::timeline::{Input, Position};

/// Limits the nodes of a recording, so that a shared link cannot exhaust the memory of a tab.
const MAX_NODES: usize = 32;
/// About 30 years. Later times could overflow.
const MAX_MICROS: u64 = 1 << 50;

/// Why a recording cannot be encoded or decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordingError {
    #[error("its programs have sent too much data")]
    TooLarge,
    #[error("a broker was added with a disk that was not new")]
    UsedDisk,
    #[error("{0}")]
    Compression(CompressError),
    #[error("it is not a recorded run, or it is incomplete or damaged")]
    Damaged,
    #[error("in its script, {0}")]
    Script(ScriptError),
    #[error("in `{text}`, {}", error.message)]
    Action { text: String, error: ParseActionError },
}

shore_base::into_string!(RecordingError);

#[derive(Serialize, Deserialize)]
struct Stored {
    version: u32,
    seed: u64,
    wall_millis: i64,
    nodes: Vec<StoredNode>,
    disk_capacity: Option<u64>,
    script: String,
    inputs: Vec<(StoredPosition, StoredInput)>,
    end: StoredPosition,
    shown: StoredPosition,
}

/// Steps and microseconds.
type StoredPosition = (u64, u64);

#[derive(Serialize, Deserialize)]
struct StoredNode {
    id: i32,
    cluster_id: [u8; 16],
    directory: String,
    host: String,
    port: u16,
    configs: BTreeMap<String, String>,
    /// An index of [`DURABILITIES`].
    durability: u8,
    cache_bytes: u64,
    memory_ceiling_bytes: Option<u64>,
    seed: u64,
}

const DURABILITIES: [Durability; 3] = [Durability::Memory, Durability::Written, Durability::Synced];

#[derive(Serialize, Deserialize)]
enum StoredInput {
    Act(String),
    SetWall(i64),
    Boot(StoredNode, Option<u64>),
    Reports(u32, Vec<u8>),
    EndProgram(u32),
    Reload { seed: u64, wall_millis: i64, nodes: Vec<StoredNode>, disk_capacity: u64, is_full: bool },
}

impl Recording {
    /// Fails if a broker was added with a disk that was not new, because a recording contains no files.
    pub fn encode(&self) -> Result<Vec<u8>, RecordingError> {
        let input = |(at, input): &(Position, Input)| Ok((store_position(*at), store_input(input)?));
        let stored = Stored {
            version: self.version,
            seed: self.initial_state.seed,
            wall_millis: self.initial_state.wall.as_millis(),
            nodes: self.initial_state.nodes.iter().map(store_node).collect(),
            disk_capacity: self.initial_state.disk_capacity,
            script: format_script(&self.initial_state.script),
            inputs: self.inputs.iter().map(input).collect::<Result<_, RecordingError>>()?,
            end: store_position(self.end),
            shown: store_position(self.shown),
        };
        let bytes = postcard::to_vec(&stored).expect("plain data can always be encoded");
        if bytes.len() > MAX_DECOMPRESSED {
            return Err(RecordingError::TooLarge);
        }
        Codec::Gzip.compress(&bytes, None).map_err(RecordingError::Compression)
    }

    /// A recording of another version keeps its actions and their times. It loses its reloads and the reports of
    /// programs, which only fit the original run.
    pub fn decode(bytes: &[u8]) -> Result<Self, RecordingError> {
        Self::load(Stored::decode(bytes)?)
    }

    /// Joins the parts in which a growing run is stored: a recording without inputs, and the results of
    /// [`encode_inputs`], one after the other.
    pub fn join(start: &[u8], mut inputs: &[u8], end: Position) -> Result<Self, RecordingError> {
        let mut stored = Stored::decode(start)?;
        while !inputs.is_empty() {
            let (input, rest) = postcard::take_from_bytes(inputs).map_err(|_| RecordingError::Damaged)?;
            stored.inputs.push(input);
            inputs = rest;
        }
        stored.end = store_position(end);
        stored.shown = stored.end;
        Self::load(stored)
    }

    fn load(stored: Stored) -> Result<Self, RecordingError> {
        if !stored.is_valid() {
            return Err(RecordingError::Damaged);
        }

        let is_exact = stored.version == VERSION;
        let position = |(steps, micros)| Position {
            steps: if is_exact { steps } else { u64::MAX },
            at: Instant::from_micros(micros),
        };
        let is_kept = |(_, input): &(_, StoredInput)| {
            is_exact
                || !matches!(input, StoredInput::Reports(..) | StoredInput::EndProgram(_) | StoredInput::Reload { .. })
        };
        let inputs =
            stored.inputs.into_iter().filter(is_kept).map(|(at, input)| Ok((position(at), load_input(input)?)));
        let initial_state = InitialState {
            seed: stored.seed,
            wall: WallTime::from_millis(stored.wall_millis),
            nodes: stored.nodes.into_iter().map(load_node).collect::<Result<_, _>>()?,
            disk_capacity: stored.disk_capacity,
            script: parse_script(&stored.script).map_err(RecordingError::Script)?,
        };
        let inputs = inputs.collect::<Result<_, RecordingError>>()?;
        Ok(Self {
            version: stored.version,
            initial_state,
            inputs,
            end: position(stored.end),
            shown: position(stored.shown),
        })
    }
}

/// The bytes for [`Recording::join`].
pub fn encode_inputs(inputs: &[(Position, Input)]) -> Result<Vec<u8>, RecordingError> {
    let mut bytes = Vec::new();
    for (position, input) in inputs {
        let stored = (store_position(*position), store_input(input)?);
        bytes.extend(postcard::to_vec(&stored).expect("plain data can always be encoded"));
    }
    Ok(bytes)
}

impl Stored {
    fn decode(bytes: &[u8]) -> Result<Self, RecordingError> {
        let bytes = Codec::Gzip.decompress(bytes, MAX_DECOMPRESSED).map_err(|_| RecordingError::Damaged)?;
        postcard::from_bytes(&bytes).map_err(|_| RecordingError::Damaged)
    }

    fn is_valid(&self) -> bool {
        let mut ids: Vec<i32> = self.nodes.iter().map(|node| node.id).collect();
        let are_valid =
            |ids: &[i32]| (1..=MAX_NODES).contains(&ids.len()) && ids.iter().collect_set().len() == ids.len();
        let mut has_valid_nodes = are_valid(&ids);
        for (_, input) in &self.inputs {
            match input {
                StoredInput::Boot(node, _) => ids.push(node.id),
                StoredInput::Reload { nodes, .. } => ids = nodes.iter().map(|node| node.id).collect(),
                _ => continue,
            }
            has_valid_nodes = has_valid_nodes && are_valid(&ids);
        }
        let positions = self.inputs.iter().map(|(position, _)| *position).chain([self.end]);
        has_valid_nodes
            && positions.is_sorted_by(|one, next| one.0 <= next.0 && one.1 <= next.1)
            && self.end.1 < MAX_MICROS
            && self.shown.1 <= self.end.1
    }
}

fn store_position(position: Position) -> StoredPosition {
    (position.steps, position.at.as_micros())
}

fn store_input(input: &Input) -> Result<StoredInput, RecordingError> {
    Ok(match input {
        Input::Act(action) => StoredInput::Act(action.to_string()),
        Input::SetWall(wall) => StoredInput::SetWall(wall.as_millis()),
        Input::Boot(node, Disk::Model(model)) if model.fault.is_none() => {
            StoredInput::Boot(store_node(node), model.capacity)
        }
        Input::Boot(..) => return Err(RecordingError::UsedDisk),
        Input::Reports(program, reports) => StoredInput::Reports(program.0, reports.encode()),
        Input::EndProgram(program) => StoredInput::EndProgram(program.0),
        Input::Reload(reload) => StoredInput::Reload {
            seed: reload.seed,
            wall_millis: reload.wall.as_millis(),
            nodes: reload.nodes.iter().map(store_node).collect(),
            disk_capacity: reload.disk_capacity,
            is_full: reload.is_full,
        },
    })
}

fn load_input(input: StoredInput) -> Result<Input, RecordingError> {
    Ok(match input {
        StoredInput::Act(text) => {
            Input::Act(AddressedAction::parse_stored(&text).map_err(|error| RecordingError::Action { text, error })?)
        }
        StoredInput::SetWall(millis) => Input::SetWall(WallTime::from_millis(millis)),
        StoredInput::Boot(node, capacity) => Input::Boot(Box::new(load_node(node)?), empty_disk(capacity)),
        StoredInput::Reports(program, bytes) => {
            Input::Reports(ProgramId(program), Reports::decode(&bytes).ok_or(RecordingError::Damaged)?.into())
        }
        StoredInput::EndProgram(program) => Input::EndProgram(ProgramId(program)),
        StoredInput::Reload { seed, wall_millis, nodes, disk_capacity, is_full } => {
            let nodes = nodes.into_iter().map(load_node).collect::<Result<_, _>>()?;
            let wall = WallTime::from_millis(wall_millis);
            Input::Reload(Reload { seed, wall, nodes, disk_capacity, is_full }.into())
        }
    })
}

fn store_node(config: &NodeConfig) -> StoredNode {
    StoredNode {
        id: config.node_id.0,
        cluster_id: config.cluster_id.0,
        directory: config.directory.as_str().to_owned(),
        host: config.advertised_host.clone(),
        port: config.advertised_port,
        configs: config.static_configs.clone(),
        durability: DURABILITIES.iter().position(|known| *known == config.durability).expect("the list is complete")
            as u8,
        cache_bytes: config.cache_bytes,
        memory_ceiling_bytes: config.memory_ceiling_bytes,
        seed: config.seed,
    }
}

fn load_node(node: StoredNode) -> Result<NodeConfig, RecordingError> {
    Ok(NodeConfig {
        node_id: NodeId(node.id),
        cluster_id: Uuid(node.cluster_id),
        directory: node.directory.as_str().into(),
        advertised_host: node.host,
        advertised_port: node.port,
        static_configs: node.configs,
        durability: *DURABILITIES.get(usize::from(node.durability)).ok_or(RecordingError::Damaged)?,
        cache_bytes: node.cache_bytes,
        memory_ceiling_bytes: node.memory_ceiling_bytes,
        seed: node.seed,
        secret: Default::default(),
    })
}
