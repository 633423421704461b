//! The records that producers generate.

use bytes::Bytes;
use shore_base::Random;
use shore_engine::action::values::{Value, ValueError};

const GOODS: [&str; 8] = ["tea", "lamp", "chair", "kettle", "bicycle", "notebook", "umbrella", "clock"];
const NAMES: [&str; 12] =
    ["alice", "bob", "carol", "dave", "erin", "frank", "grace", "heidi", "ivan", "judy", "ken", "lena"];
const STREETS: [&str; 4] = ["Elm St", "Oak Rd", "Mill Ln", "Bay Ave"];
const PAGES: [&str; 6] = ["/", "/search", "/goods", "/basket", "/checkout", "/help"];

const MAX_NOISE: u32 = 1 << 20;

/// The kind of keys and values that a simulated producer sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Generator {
    /// Orders of a shop, as JSON; the key is the customer.
    Orders,
    /// The names of goods, short enough for a box on the stage; the key is a customer, or an order if there are many.
    Goods,
    /// Street addresses. The customers take turns.
    Addresses,
    /// Pairs of a debit and a credit; the key is the owner of the account.
    Transfers,
    /// Page views, as JSON; the key is the visitor.
    Clicks,
    /// `NAME-NUMBER`: short and unique. Every third record has a header.
    Numbered,
    /// Random bytes, which do not compress. The number is their length.
    Noise(u32),
}

impl Generator {
    /// Generates the key and the value of record `number` of the producer `name`.
    pub fn record(self, random: &mut Random, name: &str, number: u64, keys: u32) -> (Option<Bytes>, Bytes) {
        let key_number = random.below(u64::from(keys));
        let key = |prefix: &str| (keys > 0).then(|| Bytes::from(format!("{prefix}-{key_number}")));
        let customer = |index: u64| {
            let name =
                NAMES.get(index as usize).map_or_else(|| format!("user{index}").into(), |name| Bytes::from(*name));
            (keys > 0).then_some(name)
        };
        match self {
            Self::Orders => {
                let item = GOODS[random.below(GOODS.len() as u64) as usize];
                let quantity = 1 + random.below(5);
                let cents = 100 + random.below(20_000);
                let value = format!(
                    r#"{{"order":"{name}-{number}","customer":"customer-{key_number}","item":"{item}","quantity":{quantity},"total":{}.{:02}}}"#,
                    cents / 100,
                    cents % 100
                );
                (key("customer"), Bytes::from(value))
            }
            Self::Goods => {
                let key = if keys as usize > NAMES.len() { key("order") } else { customer(key_number) };
                (key, GOODS[random.below(GOODS.len() as u64) as usize].into())
            }
            Self::Addresses => {
                let street = STREETS[random.below(STREETS.len() as u64) as usize];
                (customer(number % u64::from(keys.max(1))), format!("{} {street}", number + 1).into())
            }
            Self::Transfers => {
                let side = if number.is_multiple_of(2) { "debit" } else { "credit" };
                (customer(number % u64::from(keys.max(1))), format!("{side} {}", 10 * (number / 2 % 9 + 1)).into())
            }
            Self::Clicks => {
                let page = PAGES[random.below(PAGES.len() as u64) as usize];
                let millis = 5 + random.below(900);
                let value = format!(
                    r#"{{"view":"{name}-{number}","visitor":"visitor-{key_number}","page":"{page}","ms":{millis}}}"#
                );
                (key("visitor"), Bytes::from(value))
            }
            Self::Numbered => (key("key"), Bytes::from(format!("{name}-{number}"))),
            Self::Noise(len) => {
                let mut value = vec![0; len as usize];
                random.fill(&mut value);
                (key("key"), Bytes::from(value))
            }
        }
    }

    /// The name of the values in a schema, and their fields with Avro's types.
    pub(crate) fn record_type(self) -> Option<(&'static str, &'static [(&'static str, &'static str)])> {
        const TEXT: &str = "string";
        Some(match self {
            Self::Orders => (
                "Order",
                &[("order", TEXT), ("customer", TEXT), ("item", TEXT), ("quantity", "int"), ("total", "double")],
            ),
            Self::Clicks => ("Click", &[("view", TEXT), ("visitor", TEXT), ("page", TEXT), ("ms", "int")]),
            Self::Goods => ("Order", &[("item", TEXT)]),
            Self::Addresses => ("Address", &[("address", TEXT)]),
            Self::Transfers => ("Transfer", &[("entry", TEXT)]),
            Self::Numbered => ("Numbered", &[("id", TEXT)]),
            Self::Noise(_) => return None,
        })
    }

    /// Converts a generated value to a JSON object. A value with several fields already is one.
    pub(crate) fn to_object(self, value: Bytes) -> Bytes {
        match self.record_type() {
            Some((_, [(name, _)])) => format!(r#"{{"{name}":{:?}}}"#, String::from_utf8_lossy(&value)).into(),
            _ => value,
        }
    }

    /// Generates the headers of record `number`.
    pub fn headers(self, number: u64) -> Vec<(String, Option<Bytes>)> {
        match self {
            Self::Numbered if number.is_multiple_of(3) => vec![("number".to_owned(), Some(number.to_string().into()))],
            _ => Vec::new(),
        }
    }
}

/// Gives a value exactly this size. It gets random words and numbers, which compress about as well as JSON events do.
/// A JSON object gets them as another field. If the value is too long already, they replace it.
pub(crate) fn fill_to_size(value: &[u8], size: usize, random: &mut Random) -> Bytes {
    let (mut filled, end) = match value.strip_suffix(b"}") {
        Some(fields) => ([fields, br#","note":""#].concat(), &br#""}"#[..]),
        None => ([value, b" "].concat(), &b""[..]),
    };
    let end = if filled.len() + end.len() > size {
        filled.clear();
        &b""[..]
    } else {
        end
    };
    filled.reserve(size);
    while filled.len() < size {
        let [name, good, first_digit, second_digit, ..] = random.next_u64().to_le_bytes();
        filled.extend(NAMES[usize::from(name) % NAMES.len()].as_bytes());
        filled.push(b' ');
        filled.extend(GOODS[usize::from(good) % GOODS.len()].as_bytes());
        filled.extend([b' ', b'0' + first_digit % 10, b'0' + second_digit % 10, b' ']);
    }
    filled.truncate(size - end.len());
    filled.extend(end);
    // The ledger and the logs keep many values, and `Bytes` would keep the spare capacity too.
    filled.into_boxed_slice().into()
}

impl Value for Generator {
    fn parse(text: &str) -> Result<Self, ValueError> {
        match text {
            "orders" => Ok(Self::Orders),
            "goods" => Ok(Self::Goods),
            "addresses" => Ok(Self::Addresses),
            "transfers" => Ok(Self::Transfers),
            "clicks" => Ok(Self::Clicks),
            "numbered" => Ok(Self::Numbered),
            _ => match text.strip_prefix("noise:").map(str::parse::<u32>) {
                Some(Ok(len)) if len <= MAX_NOISE => Ok(Self::Noise(len)),
                _ => Err(format!(
                    "no record generator \"{text}\": it must be orders, goods, addresses, transfers, clicks, numbered or noise:BYTES (at most {MAX_NOISE})"
                ).into()),
            },
        }
    }

    fn text(&self) -> String {
        match self {
            Self::Orders => "orders".into(),
            Self::Goods => "goods".into(),
            Self::Addresses => "addresses".into(),
            Self::Transfers => "transfers".into(),
            Self::Clicks => "clicks".into(),
            Self::Numbered => "numbered".into(),
            Self::Noise(len) => format!("noise:{len}"),
        }
    }
}
