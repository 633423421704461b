//! `/config` and `/mode`, globally or for one subject.

use serde_json::json;

use super::{ApiError, Call, Outcome, check_subject_name, check_unsupported, ok};
use crate::catalog::Setting;

const UNSUPPORTED_CONFIGS: [&str; 7] = [
    "alias",
    "compatibilityGroup",
    "compatibilityPolicy",
    "defaultMetadata",
    "defaultRuleSet",
    "overrideMetadata",
    "overrideRuleSet",
];

/// The tests of clients compare this message.
const INVALID_LEVEL: &str = "Invalid compatibility level. Valid values are none, backward, forward, full, \
    backward_transitive, forward_transitive, and full_transitive";

impl Call<'_> {
    pub(super) fn serve_setting(&mut self, method: &str, setting: Setting, subject: Option<&str>) -> Outcome {
        if method != "GET" && setting != Setting::Mode {
            self.check_writable(subject)?;
        }
        match method {
            "GET" => self.get_setting(setting, subject),
            "PUT" => self.put_setting(setting, subject),
            "DELETE" => {
                self.changes.push(setting.key(subject).tombstone());
                self.get_setting(setting, subject)
            }
            _ => Err(ApiError::new(405, format!("{method} is not allowed here. Use GET, PUT or DELETE."))),
        }
    }

    fn get_setting(&self, setting: Setting, subject: Option<&str>) -> Outcome {
        if let Some(name) = subject
            && self.catalog.override_of(setting, subject).is_none()
            && !self.has_flag("defaultToGlobal")
        {
            let code = if setting == Setting::Mode { 40409 } else { 40408 };
            let message = format!("Subject '{name}' has no {} of its own, so the global one applies.", setting.field());
            return Err(ApiError::new(code, message));
        }
        ok(&json!({ setting.field(): self.catalog.effective(setting, subject) }))
    }

    fn put_setting(&mut self, setting: Setting, subject: Option<&str>) -> Outcome {
        check_subject_name(subject.unwrap_or_default())?;
        let body = self.json_body()?;
        check_unsupported(&body, &UNSUPPORTED_CONFIGS)?;
        let (field, code) = match setting {
            Setting::Compatibility => ("compatibility", 42203),
            Setting::Mode => ("mode", 42204),
        };
        // Schemas are always normalized.
        if setting == Setting::Compatibility && body == json!({ "normalize": true }) {
            return ok(&body);
        }
        let Some(value) = setting.parse(&body[field]) else {
            let message = match setting {
                Setting::Compatibility => INVALID_LEVEL.to_owned(),
                Setting::Mode => format!("'{field}' must be one of {}.", setting.values().join(", ")),
            };
            return Err(ApiError::new(code, message));
        };
        if subject.is_some() && self.catalog.override_of(setting, subject).is_none() {
            self.check_capacity()?;
        }
        let has_schemas =
            self.catalog.all().any(|version| !version.deleted && subject.is_none_or(|name| name == version.subject));
        if value == "IMPORT" && has_schemas && !self.has_flag("force") {
            return Err(ApiError::new(42205, "There are schemas already. Add ?force=true to import more."));
        }
        self.changes.push(setting.key(subject).with_value(&json!({ setting.field(): value })));
        ok(&json!({ field: value }))
    }
}
