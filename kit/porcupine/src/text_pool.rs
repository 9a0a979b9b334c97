//! Interns the values read from a key/value service, so that common prefixes share storage.

use std::collections::BTreeMap;

use crate::Text;

/// Converts strings read from a service into [`Text`]s.
///
/// A key's value usually equals or extends the previous read, and a late reply holds a prefix of
/// it. So the pool keeps one long value per key, whose prefixes share its storage. Any other value
/// replaces it, and shares their common prefix.
#[derive(Debug, Default)]
pub struct TextPool {
    by_key: BTreeMap<String, SharedValue>,
}

impl TextPool {
    /// Creates an empty pool.
    pub fn new() -> TextPool {
        TextPool::default()
    }

    /// Returns a text that shares storage with earlier values of `key`.
    pub fn share(&mut self, key: &str, value: &str) -> Text {
        if let Some(shared) = self.by_key.get_mut(key) {
            return shared.share(value);
        }
        self.by_key.entry(key.to_owned()).or_default().share(value)
    }
}

/// The long value of a key, and the texts that are prefixes of it.
#[derive(Debug, Default)]
struct SharedValue {
    value: String,
    /// The prefixes of `value` that have been read, by their length.
    prefixes: BTreeMap<usize, Text>,
}

impl SharedValue {
    fn share(&mut self, value: &str) -> Text {
        if !self.value.starts_with(value) {
            self.replace_with(value);
        }
        self.prefix(value.len())
    }

    /// Replaces the long value, keeping the prefixes that it has in common with `value`.
    fn replace_with(&mut self, value: &str) {
        let common = common_prefix_len(&self.value, value);
        // If `value` extends the long value, all prefixes stay valid.
        if common < self.value.len() {
            self.prefixes.split_off(&(common + 1));
        }
        let kept = self.prefixes.last_key_value().map_or(0, |(&len, _)| len);
        self.value.truncate(kept);
        self.value.push_str(&value[kept..]);
    }

    /// Returns the first `len` bytes of the long value.
    fn prefix(&mut self, len: usize) -> Text {
        let shorter = match self.prefixes.range(..=len).next_back() {
            Some((&known, prefix)) if known == len => return prefix.clone(),
            Some((_, shorter)) => shorter.clone(),
            None => Text::EMPTY,
        };
        let prefix = shorter.append(&Text::from(&self.value[shorter.len()..len]));
        self.prefixes.insert(len, prefix.clone());
        prefix
    }
}

fn common_prefix_len(a: &str, b: &str) -> usize {
    if b.starts_with(a) {
        return a.len();
    }
    a.bytes().zip(b.bytes()).take_while(|(a, b)| a == b).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_texts_equal_the_strings() {
        let mut pool = TextPool::new();
        let values = ["", "ab", "abcd", "a", "abcdef", "abxé", "abxè", "", "zz", "ab", "ab"];
        let texts = values.map(|value| pool.share("k", value));
        for (text, value) in texts.iter().zip(values) {
            assert_eq!(text.to_string(), value);
            assert_eq!(*text, Text::from(value));
        }
        let mut long = "x".repeat(10_000);
        let before = pool.share("other", &long);
        long.push('y');
        assert_eq!(pool.share("other", &long), before.append(&Text::from("y")));
    }
}
