//! AlterUserScramCredentials: sets and deletes the credentials of users. A request can make one change per user.

use std::collections::BTreeMap;

use shore_base::Collect;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion};
use shore_wire::messages::alter_user_scram_credentials_response::AlterUserScramCredentialsResult;
use shore_wire::messages::{AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse};
use shore_wire::records::metadata::MetadataRecord;
use shore_wire::security::scram::{ITERATIONS, ScramCredential, ScramMechanism};

use super::{ApiError, Controller, STORAGE_ERROR, error_message};
use crate::protocol::text;
use crate::reply::ReplyTo;
use crate::security::is_reserved_user;

type Change = Result<MetadataRecord, (ErrorCode, &'static str)>;

impl Controller {
    pub(super) fn alter_scram_credentials(&mut self, to: ReplyTo, request: AlterUserScramCredentialsRequest) {
        let deletions = request.deletions.iter().map(|deletion| (&deletion.name, self.credential_removal(deletion)));
        let upsertions = request.upsertions.iter().map(|upsertion| (&upsertion.name, new_credential(upsertion)));
        let mut changes: BTreeMap<&str, Change> = BTreeMap::new();
        for (user, change) in deletions.chain(upsertions) {
            let duplicate = "A user credential cannot be altered twice in the same request";
            match changes.get(user.as_str()) {
                None => changes.insert(user, change),
                Some(Ok(_)) => changes.insert(user, Err((ErrorCode::DuplicateResource, duplicate))),
                Some(Err(_)) => None,
            };
        }
        let mut records = Vec::new();
        let mut results = Vec::new();
        for (user, change) in changes {
            let (error, message) = change.as_ref().err().copied().unwrap_or((ErrorCode::None, ""));
            results.push(result(user, error, message));
            records.extend(change);
        }
        let response = match self.propose_atomically(&records, false) {
            Ok(()) => message!(AlterUserScramCredentialsResponse { results }),
            Err(error) => refusal(&request, &error),
        };
        self.respond_when_committed(to, &response, &refusal(&request, &(STORAGE_ERROR, String::new())));
    }

    fn credential_removal(&self, deletion: &ScramCredentialDeletion) -> Change {
        let mechanism = check_key(&deletion.name, deletion.mechanism)?;
        let name = deletion.name.to_string();
        if !self.image.scram_credentials.contains_key(&(name.clone(), mechanism)) {
            return Err((ErrorCode::ResourceNotFound, "Attempt to delete a user credential that does not exist"));
        }
        Ok(MetadataRecord::RemoveUserScramCredential { name, mechanism })
    }
}

fn new_credential(upsertion: &ScramCredentialUpsertion) -> Change {
    let ScramCredentialUpsertion { name, iterations, salt, salted_password, .. } = upsertion;
    let mechanism = check_key(name, upsertion.mechanism)?;
    if is_reserved_user(name) {
        return Err((ErrorCode::UnacceptableCredential, "This user name is reserved; choose another"));
    }
    if iterations < ITERATIONS.start() {
        return Err((ErrorCode::UnacceptableCredential, "Too few iterations"));
    }
    if iterations > ITERATIONS.end() {
        return Err((ErrorCode::UnacceptableCredential, "Too many iterations"));
    }
    if salted_password.is_empty() {
        // Java's HMAC refuses an empty key.
        return Err((ErrorCode::UnknownServerError, ""));
    }
    let credential = ScramCredential::new(mechanism, salted_password, salt.to_vec(), *iterations);
    Ok(MetadataRecord::UserScramCredential { name: name.to_string(), credential })
}

fn check_key(user: &str, mechanism: i8) -> Result<ScramMechanism, (ErrorCode, &'static str)> {
    if user.is_empty() {
        return Err((ErrorCode::UnacceptableCredential, "Username must not be empty"));
    }
    ScramMechanism::from_code(mechanism).ok_or((ErrorCode::UnsupportedSaslMechanism, "Unknown SCRAM mechanism"))
}

/// Fails the whole request.
pub(crate) fn refusal(
    request: &AlterUserScramCredentialsRequest,
    (error, message): &ApiError,
) -> AlterUserScramCredentialsResponse {
    let deleted = request.deletions.iter().map(|deletion| deletion.name.as_str());
    let users = deleted.chain(request.upsertions.iter().map(|upsertion| upsertion.name.as_str()));
    let results = users.collect_set().into_iter().map(|user| result(user, *error, message)).collect();
    message!(AlterUserScramCredentialsResponse { results })
}

fn result(user: &str, error: ErrorCode, message: &str) -> AlterUserScramCredentialsResult {
    let error_message = error_message(message);
    message!(AlterUserScramCredentialsResult { user: text(user), error_code: error.code(), error_message })
}
