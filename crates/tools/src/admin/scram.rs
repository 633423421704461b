//! `kafka-configs` for the SCRAM credentials of users.

use shore_client::{Call, Route, calls};
use shore_wire::message;
use shore_wire::messages::describe_user_scram_credentials_request::UserName;
use shore_wire::messages::{AlterUserScramCredentialsRequest, DescribeUserScramCredentialsRequest};
use shore_wire::security::scram::{ITERATIONS, ScramMechanism};
use shore_wire::security::{Entropy, Password};

use super::configs::{Changes, Entity};
use crate::failure::{Failure, Stop};
use crate::java::join;
use crate::options::Args;
use crate::script::Script;

pub(super) fn describe(script: &mut Script, entities: &[Entity]) -> Result<(), Stop> {
    let [Entity { kind, name }] = entities else { return Ok(()) };
    if kind.plural != "users" || *name == Some("") {
        return Ok(());
    }
    let users = name.map(|name| vec![message!(UserName { name: name.into() })]);
    let reply =
        script.try_call(Call::new(Route::AnyBroker, message!(DescribeUserScramCredentialsRequest { users })))?;
    // The result for a user without credentials has an error code.
    for user in reply.message.results.iter().filter(|user| user.error_code == 0) {
        let credentials = ScramMechanism::ALL.iter().filter_map(|mechanism| {
            let credential =
                user.credential_infos.iter().find(|credential| credential.mechanism == mechanism.code())?;
            Some(format!("{mechanism}=iterations={}", credential.iterations))
        });
        let credentials = join(credentials, ", ");
        script.print(format!("SCRAM credential configs for user-principal '{}' are {credentials}", user.user));
    }
    Ok(())
}

pub(super) fn alter(args: &Args, script: &mut Script, entities: &[Entity], changes: Changes) -> Result<(), Stop> {
    let user = match entities {
        [Entity { kind, name: Some(name) }] if kind.plural == "users" && !name.is_empty() => *name,
        _ => return Err(Failure::terse("SCRAM credentials belong to one user. Name it with --user NAME.").into()),
    };
    let mut entropy = Entropy::new(args.secret.derive(&format!("salts of {user}")), args.seed);
    let mut request = AlterUserScramCredentialsRequest::default();
    for (key, value) in changes {
        let mechanism = mechanism(&key).ok_or_else(|| {
            Failure::terse("Cannot alter both quota and SCRAM credential configs simultaneously for 'users'.")
        })?;
        let Some(value) = value else {
            request.deletions.extend(calls::delete_scram_credential(user, mechanism).request.deletions);
            continue;
        };
        let (iterations, password) = parse_credential(&key, &value)?;
        let call = calls::set_scram_credential(user, mechanism, &Password::new(password), iterations, &mut entropy);
        request.upsertions.extend(call.request.upsertions);
    }
    script.call(Call::new(Route::Controller, request)).map(drop)
}

pub(super) fn is_mechanism(key: &str) -> bool {
    mechanism(key).is_some()
}

fn mechanism(key: &str) -> Option<ScramMechanism> {
    ScramMechanism::ALL.iter().copied().find(|mechanism| mechanism.name() == key)
}

/// Parses `iterations=8192,password=secret`, in which the iterations are optional.
fn parse_credential<'a>(key: &str, value: &'a str) -> Result<(i32, &'a str), Failure> {
    let (iterations, rest) = match value.strip_prefix("iterations=").and_then(|rest| rest.split_once(',')) {
        Some((count, rest)) => (count.parse().ok(), rest),
        None => (Some(*ITERATIONS.start()), value),
    };
    let iterations = iterations.filter(|count| ITERATIONS.contains(count));
    iterations.zip(rest.strip_prefix("password=")).ok_or_else(|| {
        Failure::terse(format!("Invalid credential property {key}")).with_hint(format!(
            "Write {key}=[iterations=8192,password=secret], with {} to {} iterations.",
            ITERATIONS.start(),
            ITERATIONS.end()
        ))
    })
}
