//! What a kind of application needs so that actions can add it.

use shore_app::{Application, LocalFiles};
use shore_base::{Duration, Instant};
use shore_client::ClientConfig;
use shore_engine::action::syntax::{Fields, Line, ParseActionError};

/// The settings of a kind of application. They have a field `name`, which is its `client.id`.
pub(crate) trait AppSpec: Sized {
    type App: Application;

    /// Describes the action that adds the application, for docs/reference/actions.md.
    const DOC: &'static str;
    /// Lines for `add-KIND` and `restart-KIND`, as [`Self::write`] prints them. The docs get the fields from these.
    const EXAMPLES: &'static [&'static str];

    /// Fills in the settings whose default is the name, such as a processor's `transactional.id`.
    fn apply_name(&mut self) {}

    /// The prefix of the generated name, if the action gives none.
    fn name_prefix(&self) -> String;

    /// Creates the application, with the `files` that the last application with this name has left.
    fn start(self, client: ClientConfig, files: &LocalFiles, now: Instant) -> Self::App;

    /// The current settings of a running application. A host stores only these, not its local files.
    fn of(app: &Self::App) -> &Self;

    /// Refuses invalid settings, before the application is added or its predecessor is stopped.
    fn check(&self) -> Result<(), String>;

    fn read(fields: &mut Fields) -> Result<Self, ParseActionError>;

    fn write(&self, line: Line) -> Line;
}

/// Declares `ClientSpec`, with the actions `add-KIND` and `restart-KIND` for each kind.
macro_rules! applications {
    ($($kind:literal => $variant:ident($spec:ty),)*) => {
        /// An application to add. If its name is empty, it gets one such as `orders-producer-1`.
        #[derive(Clone, Debug, PartialEq)]
        pub enum ClientSpec {
            $(#[doc = concat!("`add-", $kind, "`")] $variant($spec),)*
        }

        impl ClientSpec {
            pub(crate) const EXAMPLES: &[&[&str]] = &[$(<$spec>::EXAMPLES),*];
            pub(crate) const RESTART_VERBS: &[&str] = &[$(concat!("restart-", $kind)),*];

            /// The name by which actions find the application.
            pub fn name(&self) -> &str {
                match self { $(Self::$variant(spec) => &spec.name,)* }
            }

            /// Sets the name, and the settings that default to it.
            pub fn set_name(&mut self, name: String) {
                match self {
                    $(Self::$variant(spec) => {
                        spec.name = name;
                        spec.apply_name();
                    })*
                }
            }

            pub(crate) fn name_prefix(&self) -> String {
                match self { $(Self::$variant(spec) => spec.name_prefix(),)* }
            }

            /// Refuses invalid settings.
            pub(crate) fn check(&self) -> Result<(), String> {
                match self { $(Self::$variant(spec) => spec.check().map_err(String::from),)* }
            }

            pub(crate) fn start(self, client: ClientConfig, files: &LocalFiles, now: Instant) -> Box<dyn Application> {
                match self { $(Self::$variant(spec) => Box::new(spec.start(client, files, now)),)* }
            }

            /// The current settings of an application. `None` for a kind that no action adds.
            fn of(app: &dyn Any) -> Option<Self> {
                $(if let Some(app) = app.downcast_ref() {
                    return Some(Self::$variant(<$spec>::of(app).clone()));
                })*
                None
            }

            pub(crate) fn restart_verb(&self) -> &'static str {
                match self { $(Self::$variant(_) => concat!("restart-", $kind),)* }
            }

            /// Reads the settings from a line. Returns `None` unless the verb is `prefix` followed by a kind.
            pub(crate) fn read_after(prefix: &str, fields: &mut Fields) -> Result<Option<Self>, ParseActionError> {
                match fields.verb().strip_prefix(prefix) {
                    $(Some($kind) => Ok(Some(Self::$variant(<$spec>::read(fields)?))),)*
                    _ => Ok(None),
                }
            }
        }

        impl Verbs for ClientSpec {
            const VERBS: &'static [&'static str] = &[$(concat!("add-", $kind)),*];
            const DOCS: &'static [&'static str] = &[$(<$spec>::DOC),*];

            fn verb(&self) -> &'static str {
                match self { $(Self::$variant(_) => concat!("add-", $kind),)* }
            }

            fn read(fields: &mut Fields) -> Result<Option<Self>, ParseActionError> {
                Self::read_after("add-", fields)
            }

            fn write(&self, line: Line) -> Line {
                match self { $(Self::$variant(spec) => spec.write(line),)* }
            }
        }

        $(impl From<$spec> for ClientSpec {
            fn from(spec: $spec) -> Self {
                Self::$variant(spec)
            }
        })*
    };
}
pub(super) use applications;

/// Declares a struct of settings with their defaults, and with `read_fields` and `write_fields` for their text form.
///
/// A row is `field: Type = default => presence "name"`. The presence is `required`, `usual`, or `rare` for a field that
/// is not written while it has its default, which keeps shared links short. `as Wrapper` selects another text form of
/// the value. The struct's own code reads and writes the fields that have no name.
macro_rules! settings {
    (
        $(#[$attribute:meta])*
        pub struct $name:ident {
            $(
                $(#[doc = $doc:literal])*
                $field:ident: $type:ty = $default:expr $(=> $presence:ident $key:literal $(as $wrapper:ident)?)?,
            )*
        }
    ) => {
        $(#[$attribute])*
        #[derive(Clone, Debug, PartialEq)]
        pub struct $name {
            $($(#[doc = $doc])* pub $field: $type,)*
        }

        impl Default for $name {
            fn default() -> Self {
                Self { $($field: $default),* }
            }
        }

        impl $name {
            pub(crate) fn read_fields(mut self, fields: &mut Fields) -> Result<Self, ParseActionError> {
                $($(if let Some(settings!(@wrap value $($wrapper)?)) = settings!(@read $presence fields, $key) {
                    self.$field = value;
                })?)*
                Ok(self)
            }

            pub(crate) fn write_fields(&self, mut line: Line) -> Line {
                let defaults = Self::default();
                $($(if stringify!($presence) != "rare" || self.$field != defaults.$field {
                    let value = self.$field.clone();
                    line = line.field($key, &settings!(@wrap value $($wrapper)?));
                })?)*
                line
            }
        }
    };
    (@wrap $value:ident) => { $value };
    (@wrap $value:ident $wrapper:ident) => { $wrapper($value) };
    (@read required $fields:ident, $key:literal) => { Some($fields.require($key)?) };
    (@read $presence:ident $fields:ident, $key:literal) => { $fields.get($key)? };
}
pub(crate) use settings;

pub(super) fn read_name(fields: &mut Fields) -> Result<String, ParseActionError> {
    Ok(fields.get("name")?.unwrap_or_default())
}

pub(crate) fn check_timeout(field: &str, timeout: Duration) -> Result<(), String> {
    if i32::try_from(timeout.as_millis()).is_err() {
        return Err(format!("{field} is too long for Kafka's protocol; use at most {}ms", i32::MAX));
    }
    Ok(())
}
