//! Sorted collections that compile quickly, because every student builds this crate. Std's
//! `from_iter` would instantiate a sort for each element type.

use std::collections::BTreeSet;

pub(crate) fn set<T: Ord>(items: impl IntoIterator<Item = T>) -> BTreeSet<T> {
    let mut set = BTreeSet::new();
    set.extend(items);
    set
}

/// A map for the numbers of threads, calls and messages, which mostly come in ascending order.
/// Without optimisation, a `BTreeMap` makes several calls for each key that it compares.
#[derive(Debug)]
pub(crate) struct IdMap<V> {
    /// Sorted by key. A removal leaves a tombstone, so that it need not shift the later entries.
    entries: Vec<(u64, Option<V>)>,
    removals: usize,
}

impl<V> Default for IdMap<V> {
    fn default() -> Self {
        IdMap { entries: Vec::new(), removals: 0 }
    }
}

impl<V> IdMap<V> {
    /// Like `binary_search`, which is also slow without optimisation.
    fn find(&self, key: u64) -> Result<usize, usize> {
        let entries = self.entries.as_slice();
        let (mut low, mut high) = (0, entries.len());
        while low < high {
            let middle = (low + high) / 2;
            match entries[middle].0 {
                found if found == key => return Ok(middle),
                found if found < key => low = middle + 1,
                _ => high = middle,
            }
        }
        Err(low)
    }

    pub(crate) fn get(&self, key: &u64) -> Option<&V> {
        let Ok(at) = self.find(*key) else { return None };
        self.entries.as_slice()[at].1.as_ref()
    }

    pub(crate) fn get_mut(&mut self, key: &u64) -> Option<&mut V> {
        let Ok(at) = self.find(*key) else { return None };
        self.entries.as_mut_slice()[at].1.as_mut()
    }

    pub(crate) fn contains_key(&self, key: &u64) -> bool {
        self.get(key).is_some()
    }

    pub(crate) fn slot(&mut self, key: u64) -> &mut Option<V> {
        let found @ (Ok(at) | Err(at)) = self.find(key);
        if found.is_err() {
            self.entries.insert(at, (key, None));
        }
        &mut self.entries.as_mut_slice()[at].1
    }

    pub(crate) fn insert(&mut self, key: u64, value: V) {
        *self.slot(key) = Some(value);
    }

    pub(crate) fn remove(&mut self, key: &u64) -> Option<V> {
        let Ok(at) = self.find(*key) else { return None };
        let value = self.entries.as_mut_slice()[at].1.take();
        self.removals += 1;
        if self.removals > self.entries.len() / 2 {
            self.retain(|_, _| true);
        }
        value
    }

    pub(crate) fn retain(&mut self, keep: impl Fn(&u64, &V) -> bool) {
        self.entries.retain(|(key, value)| matches!(value, Some(value) if keep(key, value)));
        self.removals = 0;
    }

    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = (&u64, &V)> {
        self.entries.iter().filter_map(|(key, value)| Some((key, value.as_ref()?)))
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn id_map_agrees_with_a_btree_map() {
        let mut map = super::IdMap::default();
        let mut model = std::collections::BTreeMap::new();
        for n in 0..2000_u64 {
            let (added, removed) = (n * 7 % 61, n * n % 67);
            map.insert(added, n);
            model.insert(added, n);
            assert_eq!(map.remove(&removed), model.remove(&removed));
            assert_eq!(map.get(&(n % 70)), model.get(&(n % 70)));
            assert!(map.iter().eq(&model));
        }
    }
}
