//! The bytes of the messages between a program and its cluster. Both sides are of the same build, so there are no versions.

use bytes::Bytes;

pub trait Message: Sized {
    fn write(&self, out: &mut Vec<u8>);

    /// Takes a value from the front of `bytes`.
    fn read(bytes: &mut &[u8]) -> Option<Self>;

    fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.write(&mut out);
        out
    }

    /// `None` if the bytes are malformed.
    fn decode(mut bytes: &[u8]) -> Option<Self> {
        Self::read(&mut bytes).filter(|_| bytes.is_empty())
    }
}

macro_rules! message_struct {
    ($(#[$doc:meta])* pub struct $name:ident { $($field:ident: $type:ty,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub struct $name { $(pub $field: $type,)* }

        impl Message for $name {
            fn write(&self, out: &mut Vec<u8>) {
                $(self.$field.write(out);)*
            }

            fn read(bytes: &mut &[u8]) -> Option<Self> {
                Some(Self { $($field: Message::read(bytes)?,)* })
            }
        }
    };
}

macro_rules! message_enum {
    ($(#[$doc:meta])* pub enum $name:ident { $($tag:literal => $variant:ident { $($field:ident: $type:ty),* },)* }) => {
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub enum $name { $($variant { $($field: $type),* },)* }

        impl Message for $name {
            fn write(&self, out: &mut Vec<u8>) {
                match self {
                    $(Self::$variant { $($field),* } => {
                        out.push($tag);
                        $($field.write(out);)*
                    })*
                }
            }

            fn read(bytes: &mut &[u8]) -> Option<Self> {
                match u8::read(bytes)? {
                    $($tag => Some(Self::$variant { $($field: Message::read(bytes)?),* }),)*
                    _ => None,
                }
            }
        }
    };
}

pub(super) use {message_enum, message_struct};

macro_rules! numbers {
    ($($type:ty),*) => {$(
        impl Message for $type {
            fn write(&self, out: &mut Vec<u8>) {
                out.extend_from_slice(&self.to_be_bytes());
            }

            fn read(bytes: &mut &[u8]) -> Option<Self> {
                bytes.split_off(..size_of::<Self>())?.try_into().ok().map(Self::from_be_bytes)
            }
        }
    )*};
}

numbers!(u8, u16, u32, u64, i32, i64);

impl Message for bool {
    fn write(&self, out: &mut Vec<u8>) {
        out.push(u8::from(*self));
    }

    fn read(bytes: &mut &[u8]) -> Option<Self> {
        Some(u8::read(bytes)? != 0)
    }
}

impl Message for Bytes {
    fn write(&self, out: &mut Vec<u8>) {
        (self.len() as u32).write(out);
        out.extend_from_slice(self);
    }

    fn read(bytes: &mut &[u8]) -> Option<Self> {
        let len = u32::read(bytes)? as usize;
        bytes.split_off(..len).map(Self::copy_from_slice)
    }
}

/// Texts end up on the page, so they are cut to 255 bytes. The name of every topic fits.
impl Message for String {
    fn write(&self, out: &mut Vec<u8>) {
        let len = self.floor_char_boundary(u8::MAX.into());
        out.push(len as u8);
        out.extend_from_slice(&self.as_bytes()[..len]);
    }

    fn read(bytes: &mut &[u8]) -> Option<Self> {
        let len = usize::from(u8::read(bytes)?);
        str::from_utf8(bytes.split_off(..len)?).ok().map(str::to_owned)
    }
}

impl<T: Message> Message for Vec<T> {
    fn write(&self, out: &mut Vec<u8>) {
        (self.len() as u32).write(out);
        self.iter().for_each(|item| item.write(out));
    }

    fn read(bytes: &mut &[u8]) -> Option<Self> {
        let mut items = Self::new();
        for _ in 0..u32::read(bytes)? {
            items.push(T::read(bytes)?);
        }
        Some(items)
    }
}

impl<A: Message, B: Message> Message for (A, B) {
    fn write(&self, out: &mut Vec<u8>) {
        self.0.write(out);
        self.1.write(out);
    }

    fn read(bytes: &mut &[u8]) -> Option<Self> {
        Some((A::read(bytes)?, B::read(bytes)?))
    }
}
