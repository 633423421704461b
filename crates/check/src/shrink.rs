//! Finds the few actions that a failure needs.

/// Removes items for as long as the rest still fails. No single item of the result can be removed.
pub(crate) fn shrink<T: Clone>(mut items: Vec<T>, fails: impl Fn(&[T]) -> bool) -> Vec<T> {
    // Each attempt costs a whole run, so try to remove large chunks first.
    let mut chunk = items.len().max(1);
    loop {
        let (before, mut start) = (items.len(), 0);
        while start < items.len() {
            let end = (start + chunk).min(items.len());
            let rest = [&items[..start], &items[end..]].concat();
            if fails(&rest) {
                items = rest;
            } else {
                start = end;
            }
        }
        if chunk == 1 && items.len() == before {
            return items;
        }
        chunk = chunk.div_ceil(2);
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
