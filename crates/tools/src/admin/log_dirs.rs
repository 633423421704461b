//! `kafka-log-dirs`

use shore_client::{Call, ClientError, Route, TopicPartition};
use shore_wire::message;
use shore_wire::messages::DescribeLogDirsRequest;
use shore_wire::messages::describe_log_dirs_response::DescribeLogDirsResult;

use super::brokers;
use crate::failure::{Failure, Stop};
use crate::java::{join, partition_hash, quote, sort_like_hash_map};
use crate::options::{Args, Run, Tool};
use crate::script::Script;

pub const TOOL: Tool = Tool {
    name: "log-dirs",
    about: "Prints the size of each replica on the disks of the brokers, as JSON.",
    options: "
--describe  Required: describe the log directories.
--broker-list LIST  Only these broker ids, separated by commas.
--topic-list TOPICS  Only these topics, separated by commas.",
    run: Run::Script(run),
    ..Tool::DEFAULT
};

fn run(args: &Args, script: &mut Script) -> Result<(), Stop> {
    args.one_of(&["describe"], "Missing required argument \"[describe]\"")?;
    let topics: Vec<&str> =
        args.value("topic-list")?.unwrap_or_default().split(',').filter(|name| !name.is_empty()).collect();
    let running: Vec<i32> = brokers(script)?.iter().map(|broker| broker.node_id).collect();
    let chosen = Some(args.numbers("broker-list")?).filter(|ids| !ids.is_empty()).unwrap_or(running.clone());
    let missing = join(chosen.iter().filter(|id| !running.contains(id)), ",");
    if !missing.is_empty() {
        let running = join(running, ",");
        let message = format!(
            "ERROR: The given brokers do not exist from --broker-list: {missing}. Current existent brokers: {running}"
        );
        return Err(Failure::terse(message).into());
    }
    script.print("Querying brokers for log directories information");
    let directories = describe_log_dirs(script, &chosen)?;
    script.print(format!("Received log directory information from brokers {}", join(&chosen, ",")));
    let brokers = chosen.iter().zip(directories).map(|(id, directories)| {
        format!(
            r#"{{"broker":{id},"logDirs":[{}]}}"#,
            join(directories.iter().map(|directory| to_json(directory, &topics)), ",")
        )
    });
    script.print(format!(r#"{{"brokers":[{}],"version":1}}"#, join(brokers, ",")));
    Ok(())
}

pub(super) fn describe_log_dirs(script: &mut Script, brokers: &[i32]) -> Result<Vec<Vec<DescribeLogDirsResult>>, Stop> {
    let call = |id: &i32| Call::new(Route::Broker(*id), message!(DescribeLogDirsRequest { topics: None }));
    Ok(script.call_all(brokers.iter().map(call))?.into_iter().map(|response| response.results).collect())
}

fn to_json(directory: &DescribeLogDirsResult, topics: &[&str]) -> String {
    let chosen = directory.topics.iter().filter(|topic| topics.is_empty() || topics.contains(&topic.name.as_str()));
    let replicas = chosen.flat_map(|topic| {
        topic.partitions.iter().map(|replica| (TopicPartition::new(&*topic.name, replica.partition_index), replica))
    });
    let mut replicas: Vec<_> = replicas.collect();
    sort_like_hash_map(&mut replicas, |(tp, _)| partition_hash(tp));
    let replicas = replicas.iter().map(|(tp, replica)| {
        let size = replica.partition_size;
        let lag = replica.offset_lag;
        let is_future = replica.is_future_key;
        format!(r#"{{"partition":"{tp}","size":{size},"offsetLag":{lag},"isFuture":{is_future}}}"#)
    });
    let error = match directory.error_code {
        0 => "null".to_owned(),
        code => quote(&Failure::from(ClientError::from_code(code)).class),
    };
    format!(r#"{{"partitions":[{}],"error":{error},"logDir":{}}}"#, join(replicas, ","), quote(&directory.log_dir))
}
