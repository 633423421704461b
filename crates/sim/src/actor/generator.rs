//! The records that producers generate.

use bytes::Bytes;
use shore_base::Random;

use crate::action::values::Value;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Generator {
    /// Orders of a shop, as JSON; the key is the customer.
    Orders,
    /// The steps of orders, as JSON: each order is placed, paid and shipped. The key is the order, if there are keys.
    Steps,
    /// Page views, as JSON; the key is the visitor.
    Clicks,
    /// `NAME-NUMBER`: short and unique. Every third record has a header.
    Numbered,
    /// Random bytes, which do not compress. The number is their length.
    Noise(u32),
}

const GOODS: [&str; 8] = ["tea", "lamp", "chair", "kettle", "bicycle", "notebook", "umbrella", "clock"];
const STEPS: [&str; 3] = ["placed", "paid", "shipped"];
const PAGES: [&str; 6] = ["/", "/search", "/goods", "/basket", "/checkout", "/help"];

impl Generator {
    /// Generates the key and the value of record `number` of the producer `name`.
    pub fn record(self, random: &mut Random, name: &str, number: u64, keys: u32) -> (Option<Bytes>, Bytes) {
        let key_number = random.below(u64::from(keys));
        let key = |prefix: &str| (keys > 0).then(|| Bytes::from(format!("{prefix}-{key_number}")));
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
            Self::Steps => {
                let (order, step) = (number / STEPS.len() as u64, number as usize % STEPS.len());
                let order = format!("{name}-{order}");
                let value = format!(r#"{{"order":"{order}","step":{},"state":"{}"}}"#, step + 1, STEPS[step]);
                ((keys > 0).then(|| Bytes::from(order)), Bytes::from(value))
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

    pub fn headers(self, number: u64) -> Vec<(String, Option<Bytes>)> {
        match self {
            Self::Numbered if number.is_multiple_of(3) => vec![("number".to_owned(), Some(number.to_string().into()))],
            _ => Vec::new(),
        }
    }
}

impl Value for Generator {
    fn parse(text: &str) -> Result<Self, String> {
        match text {
            "orders" => Ok(Self::Orders),
            "steps" => Ok(Self::Steps),
            "clicks" => Ok(Self::Clicks),
            "numbered" => Ok(Self::Numbered),
            _ => match text.strip_prefix("noise:").map(str::parse::<u32>) {
                Some(Ok(len)) if len <= MAX_NOISE => Ok(Self::Noise(len)),
                _ => Err(format!(
                    "no record generator \"{text}\": it must be orders, steps, clicks, numbered or noise:BYTES (at most {MAX_NOISE})"
                )),
            },
        }
    }

    fn text(&self) -> String {
        match self {
            Self::Orders => "orders".into(),
            Self::Steps => "steps".into(),
            Self::Clicks => "clicks".into(),
            Self::Numbered => "numbered".into(),
            Self::Noise(len) => format!("noise:{len}"),
        }
    }
}

const MAX_NOISE: u32 = 1 << 20;
