//! The values of a running program.

use std::any::Any;
use std::fmt;
use std::rc::Rc;
use std::sync::Arc;

use crate::library::{Pattern, write_double, write_duration, write_instant};
use crate::syntax::Code;
use crate::{Exception, Position, RecordType, Result, Scalar, Type};

/// `==` is Java's `equals`, and `Display` is `toString`. Primitives and their boxes are the same.
#[derive(Clone)]
pub enum Value {
    /// The type, if it is known, decides what `+` and `?:` do.
    Null(Option<Scalar>),
    Boolean(bool),
    Char(u16),
    Int(i32),
    Long(i64),
    Double(f64),
    String(Rc<str>),
    Bytes(Rc<[u8]>),
    /// In milliseconds.
    Duration(i64),
    /// In Unix milliseconds.
    Instant(i64),
    Collection(Rc<Collection>),
    Record(Rc<Record>),
    Function(Rc<Function>),
    Pattern(Rc<Pattern>),
    Class(Rc<Type>),
    /// An object of this class without any state, such as `Locale.ROOT`.
    Singleton(&'static str),
    Native(Rc<dyn Native>),
}

/// An object of the host.
pub trait Native: Any {
    fn class(&self) -> &'static str;

    /// Whether a statement that discards this object is a mistake.
    fn must_be_used(&self) -> bool {
        false
    }

    /// The function that the object holds. It counts for the limits on size and depth.
    fn function(&self) -> Option<&Function> {
        None
    }
}

pub struct Collection {
    pub kind: CollectionKind,
    pub items: Vec<Value>,
    size: Size,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CollectionKind {
    Array,
    /// A list that can grow.
    ArrayList,
    /// A list of fixed size, which may contain null.
    FixedList,
    /// The result of `List.of`, which rejects null.
    List,
    Set,
    /// The items are keys and values in turn.
    Map,
    Stream,
}

pub struct Record {
    pub class: Arc<RecordType>,
    pub components: Vec<Value>,
    size: Size,
}

/// A lambda or a method reference.
pub struct Function {
    pub(crate) code: Rc<Code>,
    pub(crate) captured: Vec<Value>,
    size: Size,
}

/// Bounds the work of printing, comparing and dropping a value. A shared part counts each time it occurs.
#[derive(Clone, Copy)]
struct Size {
    bytes: u64,
    depth: u32,
}

impl Size {
    const EMPTY: Self = Self { bytes: 16, depth: 0 };
    const MAX_DEPTH: u32 = 32;

    fn with(mut self, parts: &[Value]) -> Result<Self> {
        for part in parts.iter().map(Value::size) {
            self.bytes += part.bytes;
            self.depth = self.depth.max(part.depth + 1);
        }
        if self.depth > Self::MAX_DEPTH {
            return Err(Exception::invalid(format!("a value has over {} levels; nest it less", Self::MAX_DEPTH)));
        }
        check_size(self.bytes)?;
        Ok(self)
    }
}

/// Fails if a value of this weight would be too large.
pub fn check_size(bytes: u64) -> Result<()> {
    if bytes > 8 << 20 {
        return Err(Exception::invalid("a value has grown beyond 8 MiB; keep less data in one value"));
    }
    Ok(())
}

impl Value {
    pub const NULL: Self = Self::Null(None);

    pub fn collection(kind: CollectionKind, items: Vec<Value>) -> Result<Self> {
        Ok(Self::Collection(Rc::new(Collection { kind, size: Size::EMPTY.with(&items)?, items })))
    }

    /// `components` must have the types of the class.
    pub fn record(class: &Arc<RecordType>, components: Vec<Value>) -> Result<Self> {
        let mut size = Size::EMPTY.with(&components)?;
        // `toString` and JSON repeat the names.
        size.bytes += (class.name.len() + class.components.iter().map(|(name, _)| name.len()).sum::<usize>()) as u64;
        Ok(Self::Record(Rc::new(Record { class: class.clone(), size, components })))
    }

    pub(crate) fn function(code: Rc<Code>, captured: Vec<Value>) -> Result<Self> {
        Ok(Self::Function(Rc::new(Function { code, size: Size::EMPTY.with(&captured)?, captured })))
    }

    pub fn native(object: impl Native) -> Self {
        Self::Native(Rc::new(object))
    }

    /// Half of a surrogate pair becomes `?`, as it does when Java encodes it.
    pub(crate) fn from_utf16(units: &[u16]) -> Self {
        char::decode_utf16(units.iter().copied()).map(|decoded| decoded.unwrap_or('?')).collect::<String>().into()
    }

    pub fn is_null(&self) -> bool {
        matches!(self, Self::Null(_))
    }

    /// About how many bytes the value has, with all its parts.
    pub fn weight(&self) -> u64 {
        self.size().bytes
    }

    fn size(&self) -> Size {
        match self {
            Self::String(text) => Size { bytes: Size::EMPTY.bytes + text.len() as u64, depth: 0 },
            Self::Bytes(bytes) => Size { bytes: Size::EMPTY.bytes + bytes.len() as u64, depth: 0 },
            Self::Pattern(pattern) => Size { bytes: Size::EMPTY.bytes + pattern.source.len() as u64, depth: 0 },
            Self::Collection(collection) => collection.size,
            Self::Record(record) => record.size,
            Self::Function(function) => function.size,
            Self::Native(object) => object.function().map_or(Size::EMPTY, |function| function.size),
            _ => Size::EMPTY,
        }
    }

    pub fn scalar(&self) -> Option<Scalar> {
        match self {
            Self::Null(known) => *known,
            Self::Boolean(_) => Some(Scalar::Boolean),
            Self::Char(_) => Some(Scalar::Char),
            Self::Int(_) => Some(Scalar::Int),
            Self::Long(_) => Some(Scalar::Long),
            Self::Double(_) => Some(Scalar::Double),
            Self::String(_) => Some(Scalar::String),
            _ => None,
        }
    }

    pub fn class(&self) -> &str {
        match self {
            Self::Null(_) => "null",
            Self::Bytes(_) => "byte[]",
            Self::Duration(_) => "java.time.Duration",
            Self::Instant(_) => "java.time.Instant",
            Self::Collection(collection) => match collection.kind {
                CollectionKind::Array => "String[]",
                CollectionKind::ArrayList | CollectionKind::FixedList | CollectionKind::List => "java.util.List",
                CollectionKind::Set => "java.util.Set",
                CollectionKind::Map => "java.util.Map",
                CollectionKind::Stream => "java.util.stream.Stream",
            },
            Self::Record(record) => &record.class.name,
            Self::Function(_) => "lambda",
            Self::Pattern(_) => "java.util.regex.Pattern",
            Self::Class(_) => "java.lang.Class",
            Self::Singleton(class) => class,
            Self::Native(object) => object.class(),
            _ => self.scalar().map_or("", Scalar::class),
        }
    }

    /// The exception for a use of this value where an object of the class `wanted` is needed.
    pub fn mismatch(&self, wanted: &str) -> Box<Exception> {
        if self.is_null() {
            return Exception::null_pointer(format!("a {wanted} is needed here, but the value is null"));
        }
        Exception::new(Exception::CLASS_CAST, format!("class {} cannot be cast to class {wanted}", self.class()))
    }

    pub fn boolean(&self) -> Result<bool> {
        match self {
            Self::Boolean(truth) => Ok(*truth),
            _ => Err(self.mismatch(Scalar::Boolean.class())),
        }
    }

    pub fn int(&self) -> Result<i32> {
        match self {
            Self::Char(unit) => Ok((*unit).into()),
            Self::Int(number) => Ok(*number),
            _ => Err(self.mismatch(Scalar::Int.class())),
        }
    }

    pub fn long(&self) -> Result<i64> {
        match self {
            Self::Char(_) | Self::Int(_) => self.int().map(i64::from),
            Self::Long(number) => Ok(*number),
            Self::Double(_) => Err(self.mismatch(Scalar::Long.class())),
            // Arithmetic with any integers uses this method, so the code need not have a Long.
            _ => Err(self.mismatch("java.lang.Number")),
        }
    }

    pub fn double(&self) -> Result<f64> {
        match self {
            Self::Char(_) | Self::Int(_) | Self::Long(_) => Ok(self.long()? as f64),
            Self::Double(number) => Ok(*number),
            _ => Err(self.mismatch(Scalar::Double.class())),
        }
    }

    pub fn text(&self) -> Result<&str> {
        match self {
            Self::String(text) => Ok(text),
            _ => Err(self.mismatch(Scalar::String.class())),
        }
    }

    pub fn millis(&self) -> Result<i64> {
        match self {
            Self::Duration(millis) => Ok(*millis),
            _ => Err(self.mismatch("java.time.Duration")),
        }
    }

    /// The items of a list or a set.
    pub fn items(&self) -> Result<&[Value]> {
        let Self::Collection(collection) = self else { return Err(self.mismatch("java.util.List")) };
        match collection.kind {
            CollectionKind::Array => Err(Exception::invalid("an array is not a list; wrap it in Arrays.asList(…)")),
            CollectionKind::Stream => Err(Exception::invalid("a Stream is not a list; add .toList()")),
            CollectionKind::Map => Err(self.mismatch("java.util.List")),
            _ => Ok(&collection.items),
        }
    }

    pub fn components_of(&self, class: &Arc<RecordType>) -> Result<&[Value]> {
        match self {
            Self::Record(record) if Arc::ptr_eq(&record.class, class) => Ok(&record.components),
            _ => Err(self.mismatch(&class.name)),
        }
    }

    /// The component of a record.
    pub fn component(&self, name: &str) -> Option<&Value> {
        let Self::Record(record) = self else { return None };
        record.components.get(record.class.components.iter().position(|(known, _)| known == name)?)
    }

    pub fn downcast<T: Native>(&self) -> Option<&T> {
        let Self::Native(object) = self else { return None };
        (&**object as &dyn Any).downcast_ref()
    }
}

impl Collection {
    pub(crate) fn extend(&mut self, items: &[Value]) -> Result<()> {
        self.size = self.size.with(items)?;
        self.items.extend_from_slice(items);
        Ok(())
    }

    pub(crate) fn is_list(&self) -> bool {
        matches!(self.kind, CollectionKind::ArrayList | CollectionKind::FixedList | CollectionKind::List)
    }

    fn equals(&self, other: &Self) -> bool {
        // Sets and maps are sorted.
        let is_unordered = self.kind == other.kind && matches!(self.kind, CollectionKind::Set | CollectionKind::Map);
        (is_unordered || (self.is_list() && other.is_list())) && self.items == other.items
    }
}

impl Function {
    pub fn accepts(&self, arguments: usize) -> bool {
        self.code.arity.contains(&arguments)
    }

    pub fn position(&self) -> Position {
        self.code.position
    }

    /// The start of the body's source, on one line.
    pub fn summary(&self) -> &str {
        &self.code.summary
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::String(text.into())
    }
}

impl From<String> for Value {
    fn from(text: String) -> Self {
        Self::String(text.into())
    }
}

impl Default for Value {
    fn default() -> Self {
        Self::NULL
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Null(_), Self::Null(_)) => true,
            (Self::Boolean(a), Self::Boolean(b)) => a == b,
            (Self::Char(a), Self::Char(b)) => a == b,
            (Self::Int(a), Self::Int(b)) => a == b,
            (Self::Long(a), Self::Long(b))
            | (Self::Duration(a), Self::Duration(b))
            | (Self::Instant(a), Self::Instant(b)) => a == b,
            (Self::Double(a), Self::Double(b)) => a.to_bits() == b.to_bits() || (a.is_nan() && b.is_nan()),
            (Self::String(a), Self::String(b)) => a == b,
            (Self::Bytes(a), Self::Bytes(b)) => Rc::ptr_eq(a, b),
            (Self::Collection(a), Self::Collection(b)) => Rc::ptr_eq(a, b) || a.equals(b),
            (Self::Record(a), Self::Record(b)) => Arc::ptr_eq(&a.class, &b.class) && a.components == b.components,
            _ => false,
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Boolean(truth) => write!(f, "{truth}"),
            Self::Char(unit) => write!(f, "{}", char::from_u32((*unit).into()).unwrap_or('?')),
            Self::Int(number) => write!(f, "{number}"),
            Self::Long(number) => write!(f, "{number}"),
            Self::Double(number) => write_double(*number, f),
            Self::String(text) => f.write_str(text),
            Self::Duration(millis) => write_duration(*millis, f),
            Self::Instant(millis) => write_instant(*millis, f),
            Self::Pattern(pattern) => f.write_str(&pattern.source),
            Self::Collection(collection) => collection.fmt(f),
            Self::Record(record) => record.fmt(f),
            // Java adds an address, which means nothing.
            _ => f.write_str(self.class()),
        }
    }
}

impl fmt::Display for Collection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (open, close, separators) = match self.kind {
            CollectionKind::Array => return f.write_str("[Ljava.lang.String;"),
            CollectionKind::Stream => return f.write_str("java.util.stream.ReferencePipeline"),
            CollectionKind::Map => ("{", "}", [", ", "="]),
            _ => ("[", "]", [", ", ", "]),
        };
        f.write_str(open)?;
        for (index, item) in self.items.iter().enumerate() {
            let separator = if index == 0 { "" } else { separators[index % 2] };
            write!(f, "{separator}{item}")?;
        }
        f.write_str(close)
    }
}

impl fmt::Display for Record {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(print) = self.class.print {
            return print(&self.components, f);
        }
        write!(f, "{}[", self.class.name)?;
        for (index, ((name, _), value)) in self.class.components.iter().zip(&self.components).enumerate() {
            let separator = if index == 0 { "" } else { ", " };
            write!(f, "{separator}{name}={value}")?;
        }
        f.write_str("]")
    }
}
