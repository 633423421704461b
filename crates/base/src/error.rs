//! Macros for error types. Private helpers and hosts often need only the text of an error, so `?` can convert an error
//! to a `String`.

/// Declares an error that is only a message for a person. An error with cases or fields derives `thiserror::Error`.
#[macro_export]
macro_rules! message_error {
    ($(#[$doc:meta])* pub struct $name:ident;) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub struct $name(pub String);

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(&self.0)
            }
        }

        impl std::error::Error for $name {}

        impl From<String> for $name {
            fn from(message: String) -> Self {
                Self(message)
            }
        }

        impl From<&str> for $name {
            fn from(message: &str) -> Self {
                Self(message.to_owned())
            }
        }

        $crate::into_string!($name);
    };
}

/// Implements the conversion of an error to its text.
#[macro_export]
macro_rules! into_string {
    ($name:ty) => {
        impl From<$name> for String {
            fn from(error: $name) -> Self {
                error.to_string()
            }
        }
    };
}
