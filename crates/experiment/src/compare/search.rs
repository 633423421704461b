//! A search for the smallest value of a setting that meets the goals. It tries each of its values, because a larger
//! value is not always better: 7 members read 12 partitions no faster than 6.

use std::fmt;

use shore_base::Collect;
use shore_sim::settings::Unit;
use shore_view::text;

use super::settings::{format_value, unit_of};
use super::{Variant, Verdict};

/// The most values that a search tries.
const MAX_VALUES: u64 = 20;
/// In a range whose ends differ by more than this factor, the values grow geometrically.
const MAX_LINEAR_RATIO: u64 = 100;

/// The texts of a search, as the user has typed them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Search {
    /// The names of the settings that get each value. `NAME=VALUE` is the same in all variants.
    pub settings: String,
    pub from: String,
    pub to: String,
}

impl Default for Search {
    fn default() -> Self {
        Self { settings: "partitions, members".to_owned(), from: "1".to_owned(), to: "12".to_owned() }
    }
}

impl Search {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        // The comment is trimmed, and each text can be empty while the user edits it.
        let padded = format!(" {text} ");
        let parts =
            padded.rsplit_once(" from ").and_then(|(settings, range)| Some((settings, range.split_once(" to ")?)));
        let (settings, (from, to)) = parts.ok_or_else(|| format!("write the search as in \"{}\"", Self::default()))?;
        let [settings, from, to] = [settings, from, to].map(|part| part.trim().to_owned());
        Ok(Self { settings, from, to })
    }

    /// One variant for each value, which is its name.
    pub(super) fn variants(&self) -> Result<Vec<Variant>, String> {
        let first = self.varied().next().ok_or("a search needs the name of a setting, such as partitions")?;
        let variant = |value: u64| {
            let assign = |part: &str| if part.contains('=') { part.to_owned() } else { format!("{part}={value}") };
            let settings = self.parts().map(assign).collect::<Vec<_>>().join(", ");
            Variant { settings, name: format_value(first, value) }
        };
        Ok(self.values()?.into_iter().map(variant).collect())
    }

    /// Such as "partitions and members".
    pub fn title(&self) -> String {
        self.varied().collect::<Vec<_>>().join(" and ")
    }

    /// The result in words. `verdicts` has one for each of [`Self::variants`].
    pub(super) fn conclude(&self, verdicts: &[Verdict]) -> String {
        let values = self.values().unwrap_or_default();
        let names: Vec<String> = self.variants().unwrap_or_default().into_iter().map(|it| it.name).collect();
        let title = self.title();
        let Some(found) = verdicts.iter().position(Verdict::is_met) else {
            let [from, to] = [&self.from, &self.to].map(|text| text.trim());
            let tried = text::count(values.len(), "value");
            return format!("Of {tried} for {title} from {from} to {to}, none meets the goals in every run.");
        };
        let mut sentences =
            format!("The smallest value for {title} that meets the goals in every run is {}.", names[found]);
        match found.checked_sub(1) {
            None if values[0] > 1 => sentences += " Smaller values were not tried.",
            Some(before) if values[before] + 1 < values[found] => {
                sentences += &format!(" {} fails, and the values between them were not tried.", names[before]);
            }
            _ => {}
        }
        let larger = verdicts.iter().zip(&names).skip(found);
        let failing: Vec<&str> = larger.filter(|(verdict, _)| !verdict.is_met()).map(|(_, name)| &**name).collect();
        if !failing.is_empty() {
            sentences += &format!(" A larger value is not always enough: the goals fail with {}.", failing.join("; "));
        }
        sentences
    }

    fn parts(&self) -> impl Iterator<Item = &str> {
        self.settings.split(',').map(str::trim).filter(|part| !part.is_empty())
    }

    fn varied(&self) -> impl Iterator<Item = &str> {
        self.parts().filter(|part| !part.contains('='))
    }

    fn values(&self) -> Result<Vec<u64>, String> {
        let unit = self.varied().next().and_then(unit_of);
        let [from, to] = [read_end(&self.from, unit)?, read_end(&self.to, unit)?];
        if from >= to {
            return Err("the range of the search must lead from a smaller value to a larger one".to_owned());
        }
        // The candidates get coarser until few enough of them are within the range.
        let round_numbers = |leading: &'static [u64]| {
            (0..16).flat_map(move |power| leading.iter().map(move |it| it * 10_u64.pow(power)))
        };
        let with_ends = |inner: &mut dyn Iterator<Item = u64>| {
            let inner = inner.skip_while(|value| *value <= from).take_while(|value| *value < to);
            inner.take(MAX_VALUES as usize).chain([from, to]).collect_set()
        };
        let linear = round_numbers(&[1, 2, 5]).map(|step| with_ends(&mut (from / step..).map(|index| index * step)));
        let geometric = [&[1, 2, 3, 5, 7][..], &[1, 2, 5], &[1]].map(|leading| with_ends(&mut round_numbers(leading)));
        let is_wide = to / from.max(1) > MAX_LINEAR_RATIO;
        let mut candidates = geometric.into_iter().filter(|_| is_wide).chain(linear);
        let values = candidates.find(|values| values.len() as u64 <= MAX_VALUES);
        Ok(values.expect("the largest step leaves only the ends").into_iter().collect())
    }
}

fn read_end(text: &str, unit: Option<Unit>) -> Result<u64, String> {
    let number = unit.map_or_else(|| Ok(text.trim().to_owned()), |unit| unit.convert(text))?;
    let number = number.parse().ok().filter(|number| *number < 1 << 48);
    number.ok_or_else(|| format!("the range of the search needs whole numbers, and \"{}\" is none", text.trim()))
}

impl fmt::Display for Search {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} from {} to {}", self.settings, self.from, self.to)
    }
}
