//! `kafka-features`

use std::collections::BTreeMap;
use std::ops::Range;

use shore_base::{Collect, SmallSort};
use shore_client::calls::TIMEOUT_MS;
use shore_client::{Call, Route};
use shore_wire::message;
use shore_wire::messages::UpdateFeaturesRequest;
use shore_wire::messages::update_features_request::FeatureUpdateKey;

use super::broker_api_versions::api_versions;
use crate::failure::{Failure, Stop};
use crate::options::{Args, Run, Tool, parse_number};
use crate::script::Script;

pub const TOOL: Tool = Tool {
    name: "features",
    about: "Shows and changes the feature levels of a cluster.",
    options: "
describe  Show the supported and the active levels.
upgrade  Raise levels.
downgrade  Lower levels.
disable  Set features to level 0.
version-mapping  Show the levels of a release.
feature-dependencies  Show what a level requires.
--feature NAME=LEVEL  A feature and its level. With disable, only the name. Can be repeated.
--release-version VERSION  All levels of a release, such as 4.3.
--metadata VERSION  Deprecated: only the metadata.version of a release.
--unsafe  Allow a downgrade that loses metadata.
--dry-run  Only check the change.
--node-id ID  With describe: ask this broker.
--bootstrap-controller HOST:PORT  Connect to the controllers instead of the brokers.",
    run: Run::Script(run),
    ..Tool::DEFAULT
};

const METADATA: &str = "metadata.version";

/// The names of the levels of `metadata.version`, from [`FIRST_LEVEL`] on.
#[rustfmt::skip]
const RELEASES: [&str; 25] = [
    "3.3-IV3", "3.4-IV0", "3.5-IV0", "3.5-IV1", "3.5-IV2", "3.6-IV0", "3.6-IV1", "3.6-IV2", "3.7-IV0", "3.7-IV1",
    "3.7-IV2", "3.7-IV3", "3.7-IV4", "3.8-IV0", "3.9-IV0", "4.0-IV0", "4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0",
    "4.1-IV1", "4.2-IV0", "4.2-IV1", "4.3-IV0", "4.4-IV0",
];
const FIRST_LEVEL: i16 = 7;

/// The other features: their level, and the `metadata.version` from which that level is the default.
const FEATURES: [(&str, i16, i16); 6] = [
    ("kraft.version", 1, 21),
    ("transaction.version", 2, 24),
    ("group.version", 1, 22),
    ("eligible.leader.replicas.version", 1, 26),
    ("share.version", 1, 28),
    ("streams.version", 1, 29),
];

fn run(args: &Args, script: &mut Script) -> Result<(), Stop> {
    match args.subcommand()? {
        "describe" => describe(args, script),
        "version-mapping" => {
            let release = args.value("release-version")?.unwrap_or("4.3-IV0");
            let level = parse_release(release)?;
            script.print(format!("{METADATA}={level} ({release})"));
            for (name, level) in default_levels(level) {
                script.print(format!("{name}={level}"));
            }
            Ok(())
        }
        "feature-dependencies" => {
            for (name, level) in named_levels(args)? {
                script.print(match (name, level) {
                    ("eligible.leader.replicas.version", 1) => {
                        format!("{name}={level} requires:\n    {METADATA}=23 (4.0-IV1)")
                    }
                    _ if levels_of(name).is_some_and(|levels| !levels.contains(&level)) => {
                        return Err(Failure::terse(format!("The feature {name} has no level {level}.")).into());
                    }
                    (METADATA, _) => format!("{name}={level} ({}) has no dependencies.", level_name(name, level)),
                    _ if FEATURES.iter().any(|(known, ..)| *known == name) => {
                        format!("{name}={level} has no dependencies.")
                    }
                    _ => return Err(Failure::terse(format!("Unknown feature: {name}")).into()),
                });
            }
            Ok(())
        }
        change => update(args, script, change),
    }
}

/// `None` for an unknown feature.
fn levels_of(name: &str) -> Option<Range<i16>> {
    if name == METADATA {
        return Some(FIRST_LEVEL..FIRST_LEVEL + RELEASES.len() as i16);
    }
    FEATURES.iter().find(|(known, ..)| *known == name).map(|(_, highest, _)| 0..highest + 1)
}

fn describe(args: &Args, script: &mut Script) -> Result<(), Stop> {
    let mut response =
        script.call(api_versions().via(args.number("node-id")?.map_or(Route::AnyBroker, Route::Broker)))?;
    response.supported_features.small_sort_by(|one, other| one.name.cmp(&other.name));
    for feature in &response.supported_features {
        let finalized = response.finalized_features.iter().find(|finalized| finalized.name == feature.name);
        let levels =
            [feature.min_version, feature.max_version, finalized.map_or(0, |finalized| finalized.max_version_level)];
        let name = feature.name.as_str();
        let epoch = response.finalized_features_epoch;
        let [min, max, level] = levels.map(|level| level_name(name, level));
        script.print(format!(
            "Feature: {name:40}  SupportedMinVersion: {min:15}  SupportedMaxVersion: {max:15}  FinalizedVersionLevel: {level:15}  Epoch: {epoch}"
        ));
    }
    Ok(())
}

fn update(args: &Args, script: &mut Script, change: &str) -> Result<(), Stop> {
    args.forbid(&["release-version"], &["feature", "metadata"])?;
    let mut levels = if change == "disable" {
        args.values("feature").map(|name| (name, 0)).collect_map()
    } else {
        named_levels(args)?
    };
    if let Some(release) = args.value("metadata")? {
        script.print(" `metadata` flag is deprecated and may be removed in a future release.");
        levels.insert(METADATA, parse_release(release)?);
    }
    if let Some(release) = args.value("release-version")? {
        let level = parse_release(release)?;
        levels.extend(
            default_levels(level).filter(|(_, level)| *level > 0 || change != "upgrade").chain([(METADATA, level)]),
        );
    }
    if levels.is_empty() {
        return Err(Failure::terse(format!("You must specify at least one feature to {change}")).into());
    }
    let upgrade_type = if change == "upgrade" { 1 } else { 2 + i8::from(args.has("unsafe")) };
    let updates = levels.iter().map(|(name, level)| {
        message!(FeatureUpdateKey { feature: (*name).into(), max_version_level: *level, upgrade_type })
    });
    let request = message!(UpdateFeaturesRequest {
        timeout_ms: TIMEOUT_MS,
        feature_updates: updates.collect(),
        validate_only: args.has("dry-run")
    });
    let reply = script.try_call(Call::new(Route::Controller, request))?;
    let (done, cannot) = if args.has("dry-run") { ("can be", "Can not") } else { ("was", "Could not") };
    let mut failures = 0;
    for (name, level) in &levels {
        let target = if change == "disable" { String::new() } else { format!(" to {level}") };
        let error = reply.errors().find(|error| error.name.is_empty() || error.name == *name);
        failures += usize::from(error.is_some());
        script.print(match error {
            None => format!("{name} {done} {change}d{target}."),
            Some(error) => format!("{cannot} {change} {name}{target}. {}", error.text()),
        });
    }
    match failures {
        0 => Ok(()),
        _ => Err(Failure::terse(format!("{failures} out of {} operation(s) failed.", levels.len())).into()),
    }
}

fn named_levels(args: &Args) -> Result<BTreeMap<&str, i16>, Stop> {
    let levels = args.values("feature").map(|pair| {
        let invalid = || Failure::terse(format!("Can't parse feature=level string {pair}: equals sign not found."));
        let (name, level) = pair.split_once('=').ok_or_else(invalid)?;
        Ok((name.trim(), parse_number("feature", level.trim())?))
    });
    levels.collect()
}

fn default_levels<'a>(metadata: i16) -> impl Iterator<Item = (&'a str, i16)> {
    FEATURES.into_iter().map(move |(name, level, since)| (name, if metadata >= since { level } else { 0 }))
}

/// Returns the `metadata.version` level of a release. `3.7` and `3.7.1` mean the last level of 3.7.
fn parse_release(text: &str) -> Result<i16, Failure> {
    let prefix = format!("{}-", text.split('.').take(2).collect::<Vec<_>>().join("."));
    let index = RELEASES.iter().rposition(|name| *name == text || name.starts_with(&prefix));
    let unknown =
        || Failure::terse(format!("Unknown {METADATA} '{text}'. Supported {METADATA} are: {}", RELEASES.join(", ")));
    index.map(|index| index as i16 + FIRST_LEVEL).ok_or_else(unknown)
}

fn level_name(feature: &str, level: i16) -> String {
    let release = level.checked_sub(FIRST_LEVEL).and_then(|index| RELEASES.get(usize::try_from(index).ok()?));
    release.filter(|_| feature == METADATA).map_or(level.to_string(), |name| (*name).to_owned())
}
