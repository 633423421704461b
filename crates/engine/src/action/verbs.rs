//! Declares actions together with their text form.

use super::syntax::{Fields, Line, ParseActionError};

/// The text form of one kind of action.
pub trait Verbs: Sized {
    const VERBS: &'static [&'static str];
    /// The description of each verb, for the reference.
    const DOCS: &'static [&'static str];
    fn verb(&self) -> &'static str;
    /// Reads an action. Returns `None` if the line has a verb of another kind.
    fn read(fields: &mut Fields) -> Result<Option<Self>, ParseActionError>;
    /// Adds the fields of the action to a line.
    fn write(&self, line: Line) -> Line;
}

/// Declares an enum of actions with its text form: a verb for each variant, and a `name=value` for each field. A field
/// with a default may be left out.
#[macro_export]
macro_rules! actions {
    (
        $(#[$attribute:meta])*
        pub enum $name:ident {
            $(
                $(#[doc = $doc:literal])+
                $verb:literal => $variant:ident $({ $($field:ident: $type:ty $(= $default:expr)?),* $(,)? })?,
            )*
        }
    ) => {
        $(#[$attribute])*
        #[derive(Clone, Debug, PartialEq)]
        pub enum $name {
            $( $(#[doc = $doc])+ $variant $({ $($field: $type),* })?, )*
        }

        impl $crate::action::verbs::Verbs for $name {
            const VERBS: &'static [&'static str] = &[$($verb),*];
            const DOCS: &'static [&'static str] = &[$(concat!($($doc),+)),*];

            fn read(
                fields: &mut $crate::action::syntax::Fields,
            ) -> Result<Option<Self>, $crate::action::syntax::ParseActionError> {
                Ok(Some(match fields.verb() {
                    $( $verb => Self::$variant $({
                        $($field: $crate::actions!(@read fields, $field $(= $default)?)),*
                    })?, )*
                    _ => return Ok(None),
                }))
            }

            fn verb(&self) -> &'static str {
                match self {
                    $( Self::$variant $({ $($field: _),* })? => $verb, )*
                }
            }

            fn write(&self, line: $crate::action::syntax::Line) -> $crate::action::syntax::Line {
                match self {
                    $( Self::$variant $({ $($field),* })? => line $( $( .field(stringify!($field), $field) )* )?, )*
                }
            }
        }
    };
    (@read $fields:ident, $field:ident) => { $fields.require(stringify!($field))? };
    (@read $fields:ident, $field:ident = $default:expr) => { $fields.get(stringify!($field))?.unwrap_or($default) };
}
