//! The keys with their values and versions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::rpc::{GetArgs, KvError, PutArgs, Version};

/// A key/value map with versions. It has no lock and no network, so a replicated
/// service can use it as its state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Store(BTreeMap<String, (String, Version)>);

impl Store {
    /// Returns the value and the version of a key.
    ///
    /// # Errors
    ///
    /// [`KvError::NoKey`] if the key does not exist.
    pub fn get(&self, args: &GetArgs) -> Result<(String, Version), KvError> {
        self.0.get(&args.key).cloned().ok_or(KvError::NoKey)
    }

    /// Replaces the value of a key, if the key has the expected version. Version 0
    /// creates the key.
    ///
    /// # Errors
    ///
    /// [`KvError::NoKey`] if the key does not exist and the expected version is not 0;
    /// [`KvError::WrongVersion`] if the key has a different version. Then nothing changes.
    pub fn put(&mut self, args: PutArgs) -> Result<(), KvError> {
        let PutArgs { key, value, version } = args;
        match self.0.get_mut(&key) {
            None if version > 0 => Err(KvError::NoKey),
            None => {
                self.0.insert(key, (value, 1));
                Ok(())
            }
            Some((_, current)) if *current != version => Err(KvError::WrongVersion),
            Some(stored) => {
                *stored = (value, version + 1);
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn put_needs_the_current_version() {
        let mut store = Store::default();
        let mut put = |value: &str, version| {
            let (key, value) = ("k".to_owned(), value.to_owned());
            let result = store.put(PutArgs { key, value, version });
            (result, store.get(&GetArgs { key: "k".to_owned() }))
        };
        let stored = |value: &str, version| Ok((value.to_owned(), version));
        assert_eq!(put("a", 1), (Err(KvError::NoKey), Err(KvError::NoKey)));
        assert_eq!(put("b", 0), (Ok(()), stored("b", 1)));
        assert_eq!(put("c", 0), (Err(KvError::WrongVersion), stored("b", 1)));
        assert_eq!(put("d", Version::MAX), (Err(KvError::WrongVersion), stored("b", 1)));
        assert_eq!(put("e", 1), (Ok(()), stored("e", 2)));
    }
}
