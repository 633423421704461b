//! AlterClientQuotas: sets quotas for users, client ids and addresses. `crate::quota` enforces them.

use std::collections::{BTreeMap, BTreeSet};

use shore_base::Collect;
use shore_wire::error::ErrorCode;
use shore_wire::messages::alter_client_quotas_request::EntryData as RequestedEntry;
use shore_wire::messages::alter_client_quotas_response::{EntityData, EntryData};
use shore_wire::messages::{AlterClientQuotasRequest, AlterClientQuotasResponse};
use shore_wire::records::metadata::{ClientQuotaRecord, MetadataRecord};

use super::{ApiError, Controller, STORAGE_ERROR, error_message};
use crate::image::QuotaEntity;
use crate::protocol::text;
use crate::reply::ReplyTo;

impl Controller {
    pub(super) fn alter_client_quotas(&mut self, to: ReplyTo, request: AlterClientQuotasRequest) {
        let mut records = Vec::new();
        let mut results: BTreeMap<QuotaEntity, Result<(), ApiError>> = BTreeMap::new();
        for requested in &request.entries {
            let entity = entity(requested);
            let mut keys = BTreeSet::new();
            let has_duplicate_keys = !requested.ops.iter().all(|op| keys.insert(op.key.as_str()));
            let result = if has_duplicate_keys || results.contains_key(&entity) {
                Err((ErrorCode::InvalidRequest, format!("Ignoring duplicate entity {}", format_entity(&entity))))
            } else {
                self.quota_records(&entity, requested).map(|mut changed| records.append(&mut changed))
            };
            results.insert(entity, result);
        }
        if let Err(error) = self.propose_atomically(&records, request.validate_only) {
            for result in results.values_mut() {
                *result = Err(error.clone());
            }
        }
        let response = response(&results);
        let failed = response_of(results.iter().map(|(entity, result)| {
            let storage_error = result.clone().and(Err((STORAGE_ERROR, STORAGE_ERROR.message().to_owned())));
            (entity, storage_error)
        }));
        self.respond_when_committed(to, &response, &failed);
    }

    fn quota_records(&self, entity: &QuotaEntity, requested: &RequestedEntry) -> Result<Vec<MetadataRecord>, ApiError> {
        let invalid = |message: String| (ErrorCode::InvalidRequest, message);
        let specs = check_entity(entity).map_err(invalid)?;
        let mut records = Vec::new();
        // The entity can be large, so it is copied only for the records.
        let mut key = (entity.clone(), String::new());
        for op in &requested.ops {
            let value = (!op.remove).then_some(op.value);
            if let Some(value) = value {
                check_quota(specs, &op.key, value).map_err(invalid)?;
            }
            key.1 = op.key.to_string();
            if self.image.quotas.get(&key).map(|current| current.to_bits()) != value.map(f64::to_bits) {
                let (entity, key) = key.clone();
                records.push(MetadataRecord::ClientQuota(ClientQuotaRecord { entity, key, value }));
            }
        }
        Ok(records)
    }
}

/// Returns the entity of a request. If a kind is repeated, the last one counts.
fn entity(requested: &RequestedEntry) -> QuotaEntity {
    let parts: BTreeMap<String, Option<String>> = requested
        .entity
        .iter()
        .map(|part| (part.entity_type.to_string(), part.entity_name.as_ref().map(ToString::to_string)))
        .collect_map();
    parts.into_iter().collect()
}

/// Formats an entity like Kafka.
fn format_entity(entity: &QuotaEntity) -> String {
    let parts: Vec<String> =
        entity.iter().map(|(kind, name)| format!("{kind}={}", name.as_deref().unwrap_or("null"))).collect();
    format!("ClientQuotaEntity(entries={{{}}})", parts.join(", "))
}

/// Quotas that an entity can have.
type QuotaSpecs = &'static [(&'static str, f64, bool)];

/// Name, largest value, and whether a fraction is allowed.
const CLIENT_QUOTAS: QuotaSpecs = &[
    ("consumer_byte_rate", i64::MAX as f64, false),
    ("controller_mutation_rate", f64::INFINITY, true),
    ("producer_byte_rate", i64::MAX as f64, false),
    ("request_percentage", f64::INFINITY, true),
];
const ADDRESS_QUOTAS: QuotaSpecs = &[("connection_creation_rate", i32::MAX as f64, false)];

/// Checks an entity and returns the quotas that it can have. Error messages match Kafka's.
fn check_entity(entity: &QuotaEntity) -> Result<QuotaSpecs, String> {
    if entity.is_empty() {
        return Err("Invalid empty client quota entity".to_owned());
    }
    for (kind, name) in entity {
        if !matches!(kind.as_str(), "user" | "client-id" | "ip") {
            return Err(format!("Unhandled client quota entity type: {kind}"));
        }
        if name.as_deref() == Some("") {
            return Err(format!("Empty {kind} not supported"));
        }
    }
    match entity.iter().find(|(kind, _)| kind == "ip") {
        None => Ok(CLIENT_QUOTAS),
        Some(_) if entity.len() > 1 => {
            // The typo is Apache Kafka's.
            let message = "Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId";
            Err(message.to_owned())
        }
        Some((_, Some(name))) if !is_address(name) => Err(format!("{name} is not a valid IP or resolvable host.")),
        Some(_) => Ok(ADDRESS_QUOTAS),
    }
}

/// Accepts IPv4 and IPv6 addresses. Host names are not resolved.
fn is_address(text: &str) -> bool {
    let is_v4 = text.split('.').count() == 4 && text.split('.').all(|part| part.parse::<u8>().is_ok());
    is_v4 || (text.contains(':') && text.bytes().all(|byte| byte.is_ascii_hexdigit() || matches!(byte, b':' | b'.')))
}

fn check_quota(specs: QuotaSpecs, key: &str, value: f64) -> Result<(), String> {
    let Some((_, max, allows_fraction)) = specs.iter().find(|(name, ..)| *name == key) else {
        return Err(format!("Invalid configuration key {key}"));
    };
    if value <= 0.0 {
        return Err(format!("Quota {key} must be greater than 0"));
    }
    if value > *max {
        let kind = if *max > i32::MAX as f64 { "a LONG" } else { "an INT" };
        return Err(format!("Proposed value for {key} is too large for {kind}."));
    }
    if !allows_fraction && value - value.trunc() > 1e-6 {
        return Err(format!("{key} cannot be a fractional value."));
    }
    Ok(())
}

fn response(results: &BTreeMap<QuotaEntity, Result<(), ApiError>>) -> AlterClientQuotasResponse {
    response_of(results.iter().map(|(entity, result)| (entity, result.clone())))
}

fn response_of<'a>(
    results: impl Iterator<Item = (&'a QuotaEntity, Result<(), ApiError>)>,
) -> AlterClientQuotasResponse {
    let mut response = AlterClientQuotasResponse::default();
    for (entity, result) in results {
        let mut entry = EntryData::default();
        entry.error_message = None;
        if let Err((error, message)) = result {
            entry.error_code = error.code();
            entry.error_message = error_message(&message);
        }
        for (kind, name) in entity {
            let mut part = EntityData::default();
            part.entity_type = text(kind);
            part.entity_name = name.as_deref().map(text);
            entry.entity.push(part);
        }
        response.entries.push(entry);
    }
    response
}
