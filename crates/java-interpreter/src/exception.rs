//! Errors of the parser and exceptions at run time.

use std::fmt;

pub type Result<T> = std::result::Result<T, Box<Exception>>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exception {
    /// The qualified name of the class that Java would throw. `None` for code that is invalid or outside the subset.
    pub class: Option<&'static str>,
    pub message: String,
    pub position: Option<Position>,
}

/// A place in the source. Both numbers start at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    pub line: u32,
    pub column: u32,
}

impl Exception {
    pub const CLASS_CAST: &str = "java.lang.ClassCastException";

    pub fn new(class: &'static str, message: impl Into<String>) -> Box<Self> {
        Box::new(Self { class: Some(class), message: shorten(message.into()), position: None })
    }

    /// An error in the code itself, which no exception handler can skip.
    pub fn invalid(message: impl Into<String>) -> Box<Self> {
        Box::new(Self { class: None, message: shorten(message.into()), position: None })
    }

    pub fn null_pointer(message: impl Into<String>) -> Box<Self> {
        Self::new("java.lang.NullPointerException", message)
    }

    pub fn illegal_argument(message: impl Into<String>) -> Box<Self> {
        Self::new("java.lang.IllegalArgumentException", message)
    }

    /// Sets the position, unless a more exact one is known.
    pub fn at(mut self: Box<Self>, position: Position) -> Box<Self> {
        self.position.get_or_insert(position);
        self
    }
}

/// Messages quote data, which can be large.
fn shorten(mut message: String) -> String {
    const MAX_BYTES: usize = 1_500;
    if message.len() > MAX_BYTES {
        message.truncate(message.floor_char_boundary(MAX_BYTES));
        message.push('…');
    }
    message
}

impl fmt::Display for Exception {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(Position { line, column }) = self.position {
            write!(f, "line {line}, column {column}: ")?;
        }
        if let Some(class) = self.class {
            write!(f, "{}: ", class.rsplit('.').next().unwrap_or(class))?;
        }
        f.write_str(&self.message)
    }
}

impl std::error::Error for Exception {}
