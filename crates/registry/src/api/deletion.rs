//! A soft deletion hides a version, but its id still works. Only a soft-deleted version can be deleted permanently.

use serde_json::json;

use super::{ApiError, Call, Outcome, ok, parse_version};
use crate::catalog::Setting;
use crate::records::{Key, Version};

impl Call<'_> {
    pub(super) fn delete_subject(&mut self, subject: &str) -> Outcome {
        let mut versions = self.find_subject(subject, true)?;
        let is_deleted = versions.iter().all(|version| version.deleted);
        self.check_order(&format!("Subject '{subject}'"), is_deleted, 40404)?;
        self.check_deletable(subject, &versions)?;
        if self.has_flag("permanent") {
            self.delete_permanently(&versions);
        } else {
            let value = json!({ "subject": subject, "version": versions[versions.len() - 1].version });
            self.changes.push(Key::DeleteSubject { subject: subject.to_owned() }.with_value(&value));
            self.delete_settings(subject);
            versions.retain(|version| !version.deleted);
        }
        ok(&versions.iter().map(|version| version.version).collect::<Vec<_>>())
    }

    pub(super) fn delete_version(&mut self, subject: &str, number: &str) -> Outcome {
        let includes_deleted = self.has_flag("permanent") || parse_version(number)?.is_some();
        let version = self.find_version(subject, number, includes_deleted)?;
        self.check_order(&format!("Version {} of '{subject}'", version.version), version.deleted, 40406)?;
        self.check_deletable(subject, &[version])?;
        if self.has_flag("permanent") {
            self.delete_permanently(&[version]);
        } else {
            self.changes.push(version.key().with_value(&Version { deleted: true, ..version.clone() }));
            if self.find_subject(subject, false)?.len() == 1 {
                self.delete_settings(subject);
            }
        }
        ok(&version.version)
    }

    /// `code` is the error for a second soft deletion. The next code is that for a missing one.
    fn check_order(&self, what: &str, is_deleted: bool, code: u16) -> Outcome<()> {
        match (is_deleted, self.has_flag("permanent")) {
            (true, false) => {
                Err(ApiError::new(code, format!("{what} is soft-deleted. Add ?permanent=true to remove it.")))
            }
            (false, true) => {
                Err(ApiError::new(code + 1, format!("{what} must first be deleted without ?permanent=true.")))
            }
            _ => Ok(()),
        }
    }

    /// A soft-deleted schema still decodes old records, so it protects its references from a permanent deletion.
    fn check_deletable(&self, subject: &str, versions: &[&Version]) -> Outcome<()> {
        self.check_writable(Some(subject))?;
        let is_affected = |name: &str, number: i32| {
            name == subject && versions.binary_search_by_key(&number, |version| version.version).is_ok()
        };
        let is_permanent = self.has_flag("permanent");
        let others = self.catalog.all().filter(|other| !is_affected(&other.subject, other.version));
        for other in others.filter(|other| is_permanent || !other.deleted) {
            if other.references.iter().any(|reference| is_affected(&reference.subject, reference.version)) {
                let referrer = format!("Version {} of '{}'", other.version, other.subject);
                let manner = if other.deleted { " permanently" } else { "" };
                return Err(ApiError::new(
                    42206,
                    format!("{referrer} refers to '{subject}'. First delete that{manner}."),
                ));
            }
        }
        Ok(())
    }

    fn delete_permanently(&mut self, versions: &[&Version]) {
        self.changes.push(self.catalog.save_highest_id());
        self.changes.extend(versions.iter().map(|version| version.key().tombstone()));
        let subject = versions[0].subject.clone();
        if self.catalog.versions_of(&subject).count() == versions.len() {
            self.changes.push(Key::DeleteSubject { subject }.tombstone());
        }
    }

    fn delete_settings(&mut self, subject: &str) {
        for setting in [Setting::Compatibility, Setting::Mode] {
            if self.catalog.override_of(setting, Some(subject)).is_some() {
                self.changes.push(setting.key(Some(subject)).tombstone());
            }
        }
    }
}
