//! What a transaction reads and writes, regardless of where its keys are.

use serde::{Deserialize, Serialize};

use crate::common::{Functions, Keys, MAX_KEYS, TxnError, Values, Writes, key2shard};

/// Reads and writes several keys at one instant.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Transaction {
    /// Reads these keys.
    Get(Vec<String>),
    /// Replaces the values of these keys.
    Put(Vec<(String, String)>),
    /// Exchanges the values of two keys. If one of them does not exist, the other one does
    /// not exist afterwards.
    Swap(String, String),
    /// Calls a function with the values of the keys in `reads`. It may write the keys in
    /// `writes`.
    Call { function: String, argument: String, reads: Vec<String>, writes: Vec<String> },
}

impl Transaction {
    /// Returns the list of keys to read, and the list of keys to write.
    fn lists(&self) -> (Vec<&String>, Vec<&String>) {
        match self {
            Self::Get(keys) => (keys.iter().collect(), Vec::new()),
            Self::Put(pairs) => (Vec::new(), pairs.iter().map(|(key, _)| key).collect()),
            Self::Swap(a, b) => (vec![a, b], vec![a, b]),
            Self::Call { reads, writes, .. } => (reads.iter().collect(), writes.iter().collect()),
        }
    }

    /// Returns all keys that this transaction reads or writes.
    pub(crate) fn keys(&self) -> Keys {
        let (reads, writes) = self.lists();
        reads.into_iter().chain(writes).cloned().collect()
    }

    /// Returns the shard whose owner coordinates this transaction, and which keeps its result.
    pub(crate) fn first_shard(&self) -> usize {
        self.keys().iter().map(|key| key2shard(key)).min().expect("the clerk has checked the keys")
    }

    /// Finds the mistakes in the lists of keys.
    pub(crate) fn check(&self) -> Result<(), TxnError> {
        let (reads, writes) = self.lists();
        for list in [reads, writes] {
            let mut seen = Keys::new();
            if let Some(key) = list.into_iter().find(|&key| !seen.insert(key.clone())) {
                return Err(TxnError::RepeatedKey(key.clone()));
            }
        }
        match self.keys().len() {
            0 => Err(TxnError::NoKeys),
            1..=MAX_KEYS => Ok(()),
            count => Err(TxnError::TooManyKeys(count as u64)),
        }
    }

    /// Given the values of all its keys, returns what this transaction reads and writes.
    pub(crate) fn run(
        &self,
        mut values: Values,
        functions: &Functions,
    ) -> Result<(Values, Writes), TxnError> {
        let (reads, _) = self.lists();
        values.retain(|key, _| reads.contains(&key));
        let writes = match self {
            Self::Get(_) => Writes::new(),
            Self::Put(pairs) => {
                pairs.iter().map(|(key, value)| (key.clone(), Some(value.clone()))).collect()
            }
            Self::Swap(a, b) => Writes::from([
                (a.clone(), values.get(b).cloned()),
                (b.clone(), values.get(a).cloned()),
            ]),
            Self::Call { function: name, argument, writes: declared, .. } => {
                let function = functions
                    .get(name.as_str())
                    .ok_or_else(|| TxnError::UnknownFunction(name.clone()))?;
                let writes = labrt::catch_panic(|| function(argument, &values))
                    .map_err(|message| TxnError::Panicked(name.clone(), message))?;
                if let Some(key) = writes.keys().find(|key| !declared.contains(key)) {
                    return Err(TxnError::UndeclaredWrite(name.clone(), key.clone()));
                }
                writes
            }
        };
        Ok((values, writes))
    }
}
