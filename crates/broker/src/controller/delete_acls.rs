//! DeleteAcls: deletes the ACLs that match filters. Each filter reports all its matches, even if filters overlap.

use std::collections::BTreeSet;

use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::delete_acls_request::DeleteAclsFilter;
use shore_wire::messages::delete_acls_response::{DeleteAclsFilterResult, DeleteAclsMatchingAcl};
use shore_wire::messages::{DeleteAclsRequest, DeleteAclsResponse};
use shore_wire::records::metadata::MetadataRecord;
use shore_wire::security::acl::{ANY, Acl, MATCH, Operation, PatternType, Permission, ResourceType};

use super::create_acls::no_authorizer;
use super::{ApiError, Controller, MAX_RECORDS_PER_BATCH, STORAGE_ERROR, error_message};
use crate::protocol::text;
use crate::reply::ReplyTo;
use crate::security::acls::AclFilter;

/// Limits the response to a request that repeats a filter.
const MAX_MATCHES: usize = 10 * MAX_RECORDS_PER_BATCH;

impl Controller {
    pub(super) fn delete_acls(&mut self, to: ReplyTo, request: DeleteAclsRequest) {
        let response = self.propose_acl_removals(&request).unwrap_or_else(|error| refusal(&request, &error));
        self.respond_when_committed(to, &response, &refusal(&request, &(STORAGE_ERROR, String::new())));
    }

    fn propose_acl_removals(&mut self, request: &DeleteAclsRequest) -> Result<DeleteAclsResponse, ApiError> {
        if !self.authorizer.is_enabled {
            return Err(no_authorizer());
        }
        let mut ids = BTreeSet::new();
        let mut matches = 0;
        let mut filter_results = Vec::new();
        for filter in request.filters.iter().map(filter) {
            if let Err(message) = check_filter(&filter) {
                filter_results.push(failure(&(ErrorCode::InvalidRequest, message.to_owned())));
                continue;
            }
            let mut matching_acls = Vec::new();
            for (id, acl) in self.image.acls.with_ids().filter(|(_, acl)| filter.matches(acl)) {
                ids.insert(id);
                matching_acls.push(matching_acl(acl));
            }
            matches += matching_acls.len();
            if ids.len() > MAX_RECORDS_PER_BATCH || matches > MAX_MATCHES {
                let message =
                    format!("Cannot remove more than {MAX_RECORDS_PER_BATCH} acls in a single delete operation.");
                return Err((ErrorCode::InvalidRequest, message));
            }
            filter_results.push(message!(DeleteAclsFilterResult { error_message: None, matching_acls }));
        }
        let records: Vec<_> = ids.into_iter().map(|id| MetadataRecord::RemoveAccessControlEntry { id }).collect();
        self.propose_atomically(&records, false)?;
        Ok(message!(DeleteAclsResponse { filter_results }))
    }
}

pub(crate) fn filter(requested: &DeleteAclsFilter) -> AclFilter<'_> {
    AclFilter {
        resource_type: requested.resource_type_filter,
        resource_name: requested.resource_name_filter.as_deref(),
        pattern_type: requested.pattern_type_filter,
        principal: requested.principal_filter.as_deref(),
        host: requested.host_filter.as_deref(),
        operation: requested.operation,
        permission: requested.permission_type,
    }
}

fn check_filter(
    &AclFilter { resource_type, pattern_type, operation, permission, .. }: &AclFilter,
) -> Result<(), &'static str> {
    if (resource_type != ANY && ResourceType::from_code(resource_type).is_none())
        || (pattern_type != ANY && pattern_type != MATCH && PatternType::from_code(pattern_type).is_none())
    {
        return Err("Unknown patternFilter.");
    }
    if (operation != ANY && Operation::from_code(operation).is_none())
        || (permission != ANY && Permission::from_code(permission).is_none())
    {
        return Err("Unknown entryFilter.");
    }
    Ok(())
}

fn matching_acl(acl: &Acl) -> DeleteAclsMatchingAcl {
    message!(DeleteAclsMatchingAcl {
        error_message: None,
        resource_type: acl.resource_type.code(),
        resource_name: text(&acl.resource_name),
        pattern_type: acl.pattern_type.code(),
        principal: text(&acl.principal),
        host: text(&acl.host),
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
    })
}

/// Fails the whole request.
pub(crate) fn refusal(request: &DeleteAclsRequest, error: &ApiError) -> DeleteAclsResponse {
    message!(DeleteAclsResponse { filter_results: vec![failure(error); request.filters.len()] })
}

fn failure((error, message): &ApiError) -> DeleteAclsFilterResult {
    message!(DeleteAclsFilterResult { error_code: error.code(), error_message: error_message(message) })
}
