//! `kafka-metadata-quorum`

use shore_client::{Call, Route};
use shore_wire::message;
use shore_wire::messages::add_raft_voter_request::Listener;
use shore_wire::messages::describe_quorum_request::{PartitionData, TopicData};
use shore_wire::messages::describe_quorum_response::{Node, ReplicaState};
use shore_wire::messages::{AddRaftVoterRequest, DescribeQuorumRequest, RemoveRaftVoterRequest};

use super::{describe_cluster, parse_uuid, uuid_text};
use crate::failure::{Failure, Stop};
use crate::java::join;
use crate::options::{Args, Run, Tool, parse_number};
use crate::properties::{Properties, parse_address};
use crate::script::Script;
use crate::table::{row, tab_table};

pub const TOOL: Tool = Tool {
    name: "metadata-quorum",
    about: "Describes the quorum of the KRaft controllers.",
    options: "
describe  Describe the quorum.
remove-controller  Remove a voter from a dynamic quorum.
add-controller  Add a voter to a dynamic quorum. --command-config names its properties file.
--status  With describe: show the leader, the voters and the observers.
--replication  With describe: show how far each node has replicated the metadata log.
--human-readable  With --replication: show ages instead of timestamps.
--controller-id ID  With remove-controller: the id of the voter.
--controller-directory-id ID  With remove-controller: the id of its directory.
--dry-run  With add-controller and remove-controller: only show what would be done.
--bootstrap-controller HOST:PORT  Connect to the controllers instead of the brokers.",
    implied_files: |args| {
        let properties = Properties::of_command(args).ok().filter(|_| args.has("add-controller"));
        Vec::from_iter(properties.and_then(|mut properties| meta_properties_path(&mut properties).ok()))
    },
    run: Run::Script(run),
    ..Tool::DEFAULT
};

fn run(args: &Args, script: &mut Script) -> Result<(), Stop> {
    match args.subcommand()? {
        "describe" => describe(args, script),
        "add-controller" => add_controller(args, script),
        _ => remove_controller(args, script),
    }
}

fn add_controller(args: &Args, script: &mut Script) -> Result<(), Stop> {
    if !args.has("command-config") {
        let message =
            "You must supply the configuration file of the controller you are adding when using add-controller.";
        return Err(Failure::terse(message).into());
    }
    let mut config = Properties::of_command(args)?;
    let voter_id = parse_number("node.id", &required(&mut config, "node.id")?)?;
    let mut meta = Properties::parse(&String::from_utf8_lossy(&args.file(&meta_properties_path(&mut config)?)?));
    let directory = meta.take("directory.id").ok_or_else(|| Failure::terse("meta.properties has no directory.id."))?;
    let listeners = controller_listeners(&mut config)?;
    let endpoints = join(listeners.iter().map(|it| format!("{}://{}:{}", it.name, it.host, it.port)), ", ");
    let voter_directory_id = parse_uuid(&directory)?;
    let request =
        message!(AddRaftVoterRequest { cluster_id: None, timeout_ms: 30_000, voter_id, voter_directory_id, listeners });
    let done = if args.has("dry-run") {
        "DRY RUN of adding"
    } else {
        script.call(Call::new(Route::Controller, request))?;
        "Added"
    };
    script.print(format!("{done} controller {voter_id} with directory id {directory} and endpoints: {endpoints}"));
    Ok(())
}

fn remove_controller(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let voter_id = args.required_number("controller-id")?;
    let directory = args.required("controller-directory-id")?;
    let request =
        message!(RemoveRaftVoterRequest { cluster_id: None, voter_id, voter_directory_id: parse_uuid(directory)? });
    let done = if args.has("dry-run") {
        "DRY RUN of removing"
    } else {
        script.call(Call::new(Route::Controller, request))?;
        "Removed"
    };
    // Kafka's tool prints two spaces.
    script.print(format!("{done}  KRaft controller {voter_id} with directory id {directory}"));
    Ok(())
}

fn meta_properties_path(config: &mut Properties) -> Result<String, Failure> {
    let directories = config.take("metadata.log.dir").map_or_else(|| required(config, "log.dirs"), Ok)?;
    Ok(format!("{}/meta.properties", directories.split(',').next().unwrap_or_default().trim()))
}

fn controller_listeners(config: &mut Properties) -> Result<Vec<Listener>, Failure> {
    let all = [config.take("advertised.listeners").unwrap_or_default(), required(config, "listeners")?].join(",");
    let find = |name: &str| {
        let mut listeners = all.split(',').filter_map(|listener| listener.trim().split_once("://"));
        let (_, address) = listeners
            .find(|(given, _)| given.eq_ignore_ascii_case(name))
            .ok_or_else(|| Failure::terse(format!("Cannot find information about controller listener name: {name}")))?;
        let (host, port) = parse_address(address)?;
        let host = if host.is_empty() { "localhost" } else { host };
        Ok(message!(Listener { name: name.to_uppercase().into(), host: host.into(), port }))
    };
    required(config, "controller.listener.names")?.split(',').map(str::trim).map(find).collect()
}

fn required(config: &mut Properties, key: &str) -> Result<String, Failure> {
    config.take(key).ok_or_else(|| {
        Failure::terse(format!("{key} not found in configuration file. Is this a valid controller configuration file?"))
    })
}

fn describe(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let no_view = |_| Failure::terse("One of --status or --replication must be specified with describe sub-command");
    let view = args.one_of(&["status", "replication"], "").map_err(no_view)?;
    let topics = vec![message!(TopicData {
        topic_name: "__cluster_metadata".into(),
        partitions: vec![PartitionData::default()]
    })];
    let mut response = script.call(Call::new(Route::Controller, message!(DescribeQuorumRequest { topics })))?;
    let quorum = response.topics.pop().and_then(|mut topic| topic.partitions.pop()).unwrap_or_default();
    let (leaders, followers): (Vec<_>, Vec<_>) =
        quorum.current_voters.iter().partition(|voter| voter.replica_id == quorum.leader_id);
    let leader = *leaders.first().ok_or_else(|| Failure::terse("The quorum has no leader."))?;
    if view == "replication" {
        let now = script.wall_millis;
        let time = |millis: i64| match args.has("human-readable") && millis >= 0 {
            true => format!("{} ms ago", (now - millis).max(0)),
            false => millis.to_string(),
        };
        let roles =
            [(leaders.clone(), "Leader"), (followers, "Follower"), (quorum.observers.iter().collect(), "Observer")];
        let rows =
            roles.iter().flat_map(|(nodes, role)| nodes.iter().map(move |node| (node, role))).map(|(node, role)| {
                let id = uuid_text(node.replica_directory_id);
                let end = node.log_end_offset;
                row![
                    node.replica_id,
                    id,
                    end,
                    leader.log_end_offset - end,
                    time(node.last_fetch_timestamp),
                    time(node.last_caught_up_timestamp),
                    role
                ]
            });
        let headings = "NodeId DirectoryId LogEndOffset Lag LastFetchTimestamp LastCaughtUpTimestamp Status";
        script.write(&tab_table(headings, &rows.collect::<Vec<_>>()));
        return Ok(());
    }
    let cluster_id = describe_cluster(args, script)?.cluster_id;
    let slowest = followers.into_iter().filter(|follower| follower.log_end_offset < leader.log_end_offset);
    let slowest = slowest.min_by_key(|follower| follower.log_end_offset).unwrap_or(leader);
    let lag_millis = match slowest.last_caught_up_timestamp {
        ..0 => -1,
        caught_up => leader.last_caught_up_timestamp - caught_up,
    };
    let list = |replicas: &[ReplicaState]| {
        format!("[{}]", join(replicas.iter().map(|replica| to_json(replica, &response.nodes)), ", "))
    };
    for (label, value) in [
        ("ClusterId:", cluster_id.into_string()),
        ("LeaderId:", quorum.leader_id.to_string()),
        ("LeaderEpoch:", quorum.leader_epoch.to_string()),
        ("HighWatermark:", quorum.high_watermark.to_string()),
        ("MaxFollowerLag:", (leader.log_end_offset - slowest.log_end_offset).to_string()),
        ("MaxFollowerLagTimeMs:", lag_millis.to_string()),
        ("CurrentVoters:", list(&quorum.current_voters)),
        ("CurrentObservers:", list(&quorum.observers)),
    ] {
        script.print(format!("{label:24}{value}"));
    }
    Ok(())
}

fn to_json(replica: &ReplicaState, nodes: &[Node]) -> String {
    let mut fields = vec![format!("\"id\": {}", replica.replica_id)];
    if !replica.replica_directory_id.is_zero() {
        fields.push(format!("\"directoryId\": \"{}\"", uuid_text(replica.replica_directory_id)));
    }
    let listeners = nodes.iter().filter(|node| node.node_id == replica.replica_id).flat_map(|node| &node.listeners);
    let endpoints =
        join(listeners.map(|listener| format!("\"{}://{}:{}\"", listener.name, listener.host, listener.port)), ", ");
    if !endpoints.is_empty() {
        fields.push(format!("\"endpoints\": [{endpoints}]"));
    }
    format!("{{{}}}", fields.join(", "))
}
