//! Transactions: their keys, and the computation of new values from old ones.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::error::TxnError;
use crate::keys::Keys;

/// Values by key. A key that does not exist is not in the map.
pub type Values = BTreeMap<String, String>;

/// New values by key. `None` deletes a key.
pub type Writes = BTreeMap<String, Option<String>>;

/// Computes new values from an argument and from the values that a transaction
/// has read.
///
/// Every server calls the function when it applies the log, and all servers
/// must get the same result. So the result must depend only on the two
/// arguments, and not on time, random numbers or the order of a hash map. The
/// server applies nothing else meanwhile, so the function must return soon. It
/// must not use threads, locks or channels.
pub type Function = fn(argument: &str, values: &Values) -> Writes;

/// The functions that transactions can call, by name. All servers of all groups
/// need the same functions.
pub type Functions = BTreeMap<&'static str, Function>;

/// The result of a transaction: the values that it has read, or the reason why
/// it can never be executed. After an error other than [`TxnError::NoGroup`], the
/// transaction has no effect.
pub type Outcome = Result<Values, TxnError>;

/// The largest number of keys in a transaction.
pub const MAX_KEYS: usize = 100;

/// Reads and writes several keys at one instant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Transaction {
    /// Reads these keys.
    Get(Vec<String>),
    /// Replaces the values of these keys.
    Put(Vec<(String, String)>),
    /// Exchanges the values of two keys. If one of them does not exist, the
    /// other one does not exist afterwards.
    Swap(String, String),
    /// Calls one of the servers' [`Functions`].
    Call {
        /// The name of the function.
        function: String,
        /// The argument of the function.
        argument: String,
        /// The keys whose values the function gets.
        reads: Vec<String>,
        /// The keys that the function may write.
        writes: Vec<String>,
    },
}

impl Transaction {
    /// Returns the keys that the transaction uses.
    ///
    /// # Errors
    ///
    /// If there are no keys or too many, or if one list has a key twice.
    pub(crate) fn keys(&self) -> Result<Keys, TxnError> {
        let (reads, writes): (Vec<&String>, Vec<&String>) = match self {
            Transaction::Get(keys) => (keys.iter().collect(), Vec::new()),
            Transaction::Put(pairs) => (Vec::new(), pairs.iter().map(|(key, _)| key).collect()),
            Transaction::Swap(a, b) => (vec![a, b], vec![a, b]),
            Transaction::Call { reads, writes, .. } => {
                (reads.iter().collect(), writes.iter().collect())
            }
        };
        let keys = Keys { reads: distinct(reads)?, writes: distinct(writes)? };
        match keys.iter().count() {
            0 => Err(TxnError::NoKeys),
            1..=MAX_KEYS => Ok(keys),
            count => Err(TxnError::TooManyKeys(count as u64)),
        }
    }

    /// Computes the new values from the values of the keys that the transaction
    /// reads.
    ///
    /// # Errors
    ///
    /// If the function does not exist, panics, or writes a key that the
    /// transaction does not declare.
    pub(crate) fn run(&self, functions: &Functions, values: &Values) -> Result<Writes, TxnError> {
        match self {
            Transaction::Get(_) => Ok(Writes::new()),
            Transaction::Put(pairs) => {
                Ok(pairs.iter().map(|(key, value)| (key.clone(), Some(value.clone()))).collect())
            }
            Transaction::Swap(a, b) => {
                let value = |key: &String| values.get(key).cloned();
                Ok([(a.clone(), value(b)), (b.clone(), value(a))].into())
            }
            Transaction::Call { function, argument, writes, .. } => {
                let Some(compute) = functions.get(function.as_str()) else {
                    return Err(TxnError::UnknownFunction(function.clone()));
                };
                let computed = labrt::catch_panic(|| compute(argument, values))
                    .map_err(|message| TxnError::Panicked(function.clone(), message))?;
                match computed.keys().find(|key| !writes.contains(key)) {
                    Some(key) => Err(TxnError::UndeclaredWrite(function.clone(), key.clone())),
                    None => Ok(computed),
                }
            }
        }
    }
}

/// Returns the set of these keys, or an error if a key is there twice.
fn distinct(keys: Vec<&String>) -> Result<BTreeSet<String>, TxnError> {
    let mut set = BTreeSet::new();
    match keys.into_iter().find(|&key| !set.insert(key.clone())) {
        Some(key) => Err(TxnError::RepeatedKey(key.clone())),
        None => Ok(set),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn strings<const N: usize>(texts: [&str; N]) -> Vec<String> {
        texts.map(str::to_owned).into()
    }

    #[test]
    fn a_transaction_has_distinct_keys_within_the_limit() {
        let numbers = |n: usize| (0..n).map(|i| i.to_string()).collect();
        let call = |reads, writes| Transaction::Call {
            function: String::new(),
            argument: String::new(),
            reads,
            writes,
        };
        for (transaction, expected) in [
            (Transaction::Get(vec![]), Err(TxnError::NoKeys)),
            (Transaction::Get(strings(["a", "b", "a"])), Err(TxnError::RepeatedKey("a".into()))),
            (Transaction::Swap("a".into(), "a".into()), Err(TxnError::RepeatedKey("a".into()))),
            (Transaction::Get(numbers(MAX_KEYS)), Ok(MAX_KEYS)),
            (Transaction::Get(numbers(MAX_KEYS + 1)), Err(TxnError::TooManyKeys(101))),
            (call(numbers(MAX_KEYS), numbers(MAX_KEYS)), Ok(MAX_KEYS)),
            (call(numbers(MAX_KEYS), strings(["x"])), Err(TxnError::TooManyKeys(101))),
        ] {
            assert_eq!(transaction.keys().map(|keys| keys.iter().count()), expected);
        }
    }

    #[test]
    fn a_swap_also_exchanges_absence() {
        let swap = Transaction::Swap("a".into(), "b".into());
        let values = [("a".to_owned(), "1".to_owned())].into();
        let writes = [("a".to_owned(), None), ("b".to_owned(), Some("1".to_owned()))].into();
        assert_eq!(swap.run(&Functions::new(), &values), Ok(writes));
    }
}
