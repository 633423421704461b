//! `kafka-configs` for the SCRAM credentials of users.

use core::ops::RangeInclusive;

use sha2::{Sha256, Sha512};
use shore_base::Random;
use shore_client::{Call, Route};
use shore_wire::message;
use shore_wire::messages::alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion};
use shore_wire::messages::describe_user_scram_credentials_request::UserName;
use shore_wire::messages::{AlterUserScramCredentialsRequest, DescribeUserScramCredentialsRequest};

use super::configs::{Changes, Entity};
use crate::failure::{Failure, Stop};
use crate::java::join;
use crate::options::Args;
use crate::script::Script;

/// The names of the mechanisms, and their numbers in the protocol.
const MECHANISMS: [(&str, i8); 2] = [("SCRAM-SHA-256", 1), ("SCRAM-SHA-512", 2)];
const ITERATIONS: RangeInclusive<u32> = 4096..=16384;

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
        let credentials = MECHANISMS.iter().filter_map(|(name, number)| {
            let credential = user.credential_infos.iter().find(|credential| credential.mechanism == *number)?;
            Some(format!("{name}=iterations={}", credential.iterations))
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
    let mut random = Random::stream(args.seed, "salt");
    let mut request = AlterUserScramCredentialsRequest::default();
    for (key, value) in changes {
        let mechanism = mechanism(&key).ok_or_else(|| {
            Failure::terse("Cannot alter both quota and SCRAM credential configs simultaneously for 'users'.")
        })?;
        let Some(value) = value else {
            request.deletions.push(message!(ScramCredentialDeletion { name: user.into(), mechanism }));
            continue;
        };
        let (iterations, password) = parse_credential(&key, &value)?;
        let salt = format!("{:016x}{:016x}", random.next_u64(), random.next_u64()).into_bytes();
        let salted_password = match mechanism {
            1 => pbkdf2::pbkdf2_hmac_array::<Sha256, 32>(password.as_bytes(), &salt, iterations).to_vec(),
            _ => pbkdf2::pbkdf2_hmac_array::<Sha512, 64>(password.as_bytes(), &salt, iterations).to_vec(),
        };
        request.upsertions.push(message!(ScramCredentialUpsertion {
            name: user.into(),
            mechanism,
            iterations: iterations as i32,
            salt: salt.into(),
            salted_password: salted_password.into()
        }));
    }
    script.call(Call::new(Route::Controller, request)).map(drop)
}

pub(super) fn is_mechanism(key: &str) -> bool {
    mechanism(key).is_some()
}

fn mechanism(key: &str) -> Option<i8> {
    MECHANISMS.iter().find(|(name, _)| *name == key).map(|(_, number)| *number)
}

/// Parses `iterations=8192,password=secret`, in which the iterations are optional.
fn parse_credential<'a>(key: &str, value: &'a str) -> Result<(u32, &'a str), Failure> {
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
