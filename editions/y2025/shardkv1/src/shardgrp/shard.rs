//! The state of one shard in one group.
//!
//! Several controllers may make the same change, and a request can arrive much later.
//! So a shard remembers the newest change that it has taken part in: M. What a request
//! of change N does:
//!
//! | request | N < M | N = M | N > M |
//! |---|---|---|---|
//! | freeze | rejected | returns the same contents again; rejected if they are deleted | stops serving, returns the contents |
//! | install | rejected | accepted, without a change: clients may have put since | starts to serve |
//! | delete | rejected | deletes the contents, if they are still there | never sent |
//!
//! A rejected request changes nothing.

use std::sync::Arc;

use kvsrv1::rpc::{GetArgs, PutArgs};
use kvsrv1::{KvError, Store, Version};
use serde::{Deserialize, Serialize};

use crate::shardcfg::Num;

/// A shard as one group sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Shard {
    /// The number of the newest configuration that has moved the shard to this group, or
    /// away from it.
    num: Num,
    state: State,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
enum State {
    /// The group does not have the shard.
    #[default]
    Absent,
    /// The group serves clients.
    Serving(Store),
    /// The group has lost the shard, but the next owner may not have the contents yet.
    Frozen(Arc<Store>),
}

impl Shard {
    /// Creates an empty shard that the group serves.
    pub(crate) fn empty() -> Self {
        Shard { num: 0, state: State::Serving(Store::default()) }
    }

    /// Returns whether the group serves the shard.
    pub(crate) fn is_served(&self) -> bool {
        matches!(self.state, State::Serving(_))
    }

    /// Reads a key.
    pub(crate) fn get(&self, args: &GetArgs) -> Result<(String, Version), KvError> {
        match &self.state {
            State::Serving(store) => store.get(args),
            State::Absent | State::Frozen(_) => Err(KvError::WrongGroup),
        }
    }

    /// Writes a key.
    pub(crate) fn put(&mut self, args: PutArgs) -> Result<(), KvError> {
        match &mut self.state {
            State::Serving(store) => store.put(args),
            State::Absent | State::Frozen(_) => Err(KvError::WrongGroup),
        }
    }

    /// Stops serving the shard, and returns its contents.
    pub(crate) fn freeze(&mut self, num: Num) -> Result<Arc<Store>, KvError> {
        if let State::Serving(store) = &mut self.state
            && num > self.num
        {
            let contents = Arc::new(std::mem::take(store));
            *self = Shard { num, state: State::Frozen(contents) };
        }
        match &self.state {
            State::Frozen(contents) if num == self.num => Ok(Arc::clone(contents)),
            _ => Err(KvError::WrongGroup),
        }
    }

    /// Starts to serve the shard.
    pub(crate) fn install(&mut self, num: Num, contents: Arc<Store>) -> Result<(), KvError> {
        if num < self.num {
            return Err(KvError::WrongGroup);
        }
        if num > self.num {
            assert_eq!(self.state, State::Absent, "configuration {num} installs a shard twice");
            *self = Shard { num, state: State::Serving(Arc::unwrap_or_clone(contents)) };
        }
        Ok(())
    }

    /// Deletes the contents of the shard.
    pub(crate) fn delete(&mut self, num: Num) -> Result<(), KvError> {
        if num < self.num {
            return Err(KvError::WrongGroup);
        }
        assert!(num == self.num && !self.is_served(), "configuration {num} has not frozen it");
        self.state = State::Absent;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const REFUSED: KvError = KvError::WrongGroup;

    fn put(shard: &mut Shard, version: Version) -> Result<(), KvError> {
        shard.put(PutArgs { key: "k".to_owned(), value: "v".to_owned(), version })
    }

    /// Checks the table at the top of this file.
    #[test]
    fn repeated_and_late_requests_do_no_harm() {
        let (mut giver, mut receiver) = (Shard::empty(), Shard::default());
        assert_eq!((put(&mut giver, 0), put(&mut receiver, 0)), (Ok(()), Err(REFUSED)));

        let contents = giver.freeze(2).expect("the group has the shard");
        assert_eq!(put(&mut giver, 1), Err(REFUSED));
        assert_eq!(giver.freeze(2), Ok(Arc::clone(&contents)));
        assert_eq!(receiver.install(2, Arc::clone(&contents)), Ok(()));
        assert_eq!(put(&mut receiver, 1), Ok(()));
        assert_eq!(receiver.install(2, Arc::clone(&contents)), Ok(()));
        assert_eq!(put(&mut receiver, 2), Ok(()), "the second install changes nothing");
        assert_eq!([giver.delete(2), giver.delete(2)], [Ok(()); 2]);
        assert_eq!(giver, Shard { num: 2, state: State::Absent });
        assert_eq!(giver.freeze(2), Err(REFUSED), "the contents are gone");

        let back = receiver.freeze(3).expect("the group has the shard");
        assert_eq!(giver.install(3, back), Ok(()));
        assert_eq!(receiver.delete(3), Ok(()));
        let before = (giver.clone(), receiver.clone());
        assert_eq!((giver.freeze(2), giver.delete(2)), (Err(REFUSED), Err(REFUSED)));
        assert_eq!(receiver.install(2, contents), Err(REFUSED));
        assert_eq!((giver, receiver), before);
    }
}
