//! The search for a failing run: draws faults, and then finds the few that a failure needs. The checker and the npm
//! package's `explore` share it. Each has its own kinds of faults.

use shore_base::Random;

/// Draws the faults of one kind as part of a *swarm*: `percent` of the seeds enable the kind, with up to `max_faults`
/// faults. This finds bugs that need many faults of a few kinds, which other faults would hide.
///
/// Returns the number of faults, and a random stream for their details. Each kind has its own stream, so that a new
/// kind leaves the others unchanged.
pub fn draw_faults(seed: u64, kind: &str, percent: u64, max_faults: u64) -> (u64, Random) {
    let mut random = Random::stream(seed, kind);
    let count = if random.percent(percent) { 1 + random.below(max_faults) } else { 0 };
    (count, random)
}

/// Removes items for as long as the rest still fails. No single item of the result can be removed.
pub fn shrink<T: Clone>(items: Vec<T>, fails: impl Fn(&[T]) -> bool) -> Vec<T> {
    let mut shrinker = Shrinker::new(items);
    while let Some(candidate) = shrinker.candidate() {
        shrinker.report(fails(&candidate));
    }
    shrinker.items
}

/// [`shrink`] step by step, for runs that are asynchronous.
pub struct Shrinker<T> {
    /// The fewest items that are known to fail.
    pub items: Vec<T>,
    /// How many items the next attempt removes. Each attempt costs a whole run, so large chunks come first.
    chunk: usize,
    start: usize,
    has_shrunk: bool,
}

impl<T: Clone> Shrinker<T> {
    /// `items` must reproduce the failure.
    pub fn new(items: Vec<T>) -> Self {
        Self { chunk: items.len().max(1), items, start: 0, has_shrunk: false }
    }

    /// The items to try next, or `None` when the result is minimal.
    pub fn candidate(&self) -> Option<Vec<T>> {
        let (kept, rest) = self.items.split_at_checked(self.start).filter(|(_, rest)| !rest.is_empty())?;
        Some([kept, rest.get(self.chunk..).unwrap_or_default()].concat())
    }

    /// Reports whether the candidate has failed.
    pub fn report(&mut self, fails: bool) {
        match self.candidate().filter(|_| fails) {
            Some(candidate) => (self.items, self.has_shrunk) = (candidate, true),
            None => self.start += self.chunk,
        }
        if self.start >= self.items.len() && (self.chunk > 1 || self.has_shrunk) {
            self.chunk = self.chunk.div_ceil(2);
            self.start = 0;
            self.has_shrunk = false;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_needed_items_stay() {
        for needed in [&[][..], &[0], &[19], &[3, 4, 17]] {
            let fails = |items: &[i32]| needed.iter().all(|item| items.contains(item));
            assert_eq!(shrink((0..20).collect(), fails), needed);
        }
    }
}
