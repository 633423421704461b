//! CreateAcls: adds ACLs. Adding an ACL that exists succeeds, and changes nothing.

use std::collections::BTreeSet;

use shore_base::Uuid;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::create_acls_request::AclCreation;
use shore_wire::messages::create_acls_response::AclCreationResult;
use shore_wire::messages::{CreateAclsRequest, CreateAclsResponse};
use shore_wire::records::metadata::MetadataRecord;
use shore_wire::security::acl::{ANY, Acl, CLUSTER_NAME, MATCH, Operation, PatternType, Permission, ResourceType};

use super::{ApiError, Controller, STORAGE_ERROR, error_message};
use crate::reply::ReplyTo;

impl Controller {
    pub(super) fn create_acls(&mut self, to: ReplyTo, request: CreateAclsRequest) {
        let response = self.propose_acls(&request).unwrap_or_else(|error| refusal(&request, &error));
        self.respond_when_committed(to, &response, &refusal(&request, &(STORAGE_ERROR, String::new())));
    }

    fn propose_acls(&mut self, request: &CreateAclsRequest) -> Result<CreateAclsResponse, ApiError> {
        if !self.authorizer.is_enabled {
            return Err(no_authorizer());
        }
        if request.creations.iter().any(has_filter_code) {
            return Err((ErrorCode::UnknownServerError, String::new()));
        }
        let mut added = BTreeSet::new();
        let mut records = Vec::new();
        let mut results = Vec::new();
        for creation in &request.creations {
            match read_acl(creation) {
                Ok(acl) => {
                    if !self.image.acls.contains(&acl) && added.insert(acl.clone()) {
                        records.push(MetadataRecord::AccessControlEntry { id: self.new_acl_id(), acl });
                    }
                    results.push(AclCreationResult::default());
                }
                Err(message) => results.push(failure(&(ErrorCode::InvalidRequest, message))),
            }
        }
        self.propose_atomically(&records, false)?;
        Ok(message!(CreateAclsResponse { results }))
    }

    fn new_acl_id(&mut self) -> Uuid {
        loop {
            let id = Uuid::random(&mut self.ids);
            if !self.image.acls.has_id(id) {
                return id;
            }
        }
    }
}

/// Whether an ACL has a code that only filters can have. Kafka then fails the whole request.
fn has_filter_code(acl: &AclCreation) -> bool {
    [acl.resource_type, acl.resource_pattern_type, acl.operation, acl.permission_type].contains(&ANY)
        || acl.resource_pattern_type == MATCH
}

/// Error messages match Kafka's.
fn read_acl(acl: &AclCreation) -> Result<Acl, String> {
    if acl.resource_type == ResourceType::Cluster.code() && acl.resource_name.as_str() != CLUSTER_NAME {
        return Err(format!("The only valid name for the CLUSTER resource is {CLUSTER_NAME}"));
    }
    if acl.resource_name.is_empty() {
        return Err("Invalid empty resource name".to_owned());
    }
    let acl = Acl {
        resource_type: ResourceType::from_code(acl.resource_type).ok_or("Invalid resourceType UNKNOWN")?,
        resource_name: acl.resource_name.to_string(),
        pattern_type: PatternType::from_code(acl.resource_pattern_type).ok_or("Invalid patternType UNKNOWN")?,
        principal: acl.principal.to_string(),
        host: acl.host.to_string(),
        operation: Operation::from_code(acl.operation).ok_or("Invalid operation UNKNOWN")?,
        permission: Permission::from_code(acl.permission_type).ok_or("Invalid permissionType UNKNOWN")?,
    };
    if !acl.principal.contains(':') {
        return Err(format!(
            "Could not parse principal from `{}` (no colon is present separating the principal type from the \
             principal name)",
            acl.principal
        ));
    }
    Ok(acl)
}

pub(crate) fn no_authorizer() -> ApiError {
    (ErrorCode::SecurityDisabled, "No Authorizer is configured.".to_owned())
}

/// Fails the whole request.
pub(crate) fn refusal(request: &CreateAclsRequest, error: &ApiError) -> CreateAclsResponse {
    message!(CreateAclsResponse { results: vec![failure(error); request.creations.len()] })
}

fn failure((error, message): &ApiError) -> AclCreationResult {
    message!(AclCreationResult { error_code: error.code(), error_message: error_message(message) })
}
