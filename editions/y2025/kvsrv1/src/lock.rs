//! A lock for clients on different machines, on top of a key/value service.
//!
//! The key with the lock's name holds the id of the holder, or an empty string if the
//! lock is free. A client acquires the lock with a put on condition that the key still
//! has the version at which the client has seen the lock free. So of several clients
//! that see the lock free, one succeeds.
//!
//! A put can end with [`KvError::Maybe`]. Then the client reads the key again: if it
//! finds its own id, its put took effect, and it holds the lock.

use std::thread::sleep;
use std::time::Duration;

use crate::clerk::KvClerk;
use crate::rpc::{KvError, Version};

/// The pause before a client looks again at a lock that another client holds.
const POLL: Duration = Duration::from_millis(10);

/// One client's access to a lock. Locks with different names are independent. Two `Lock`s
/// with the same name are two clients, even if they use the same clerk: while one holds
/// the lock, the other one waits.
pub struct Lock<'a> {
    clerk: &'a dyn KvClerk,
    name: String,
    /// Identifies this client in the lock's key.
    id: String,
}

impl<'a> Lock<'a> {
    /// Creates the client's access to the lock of this name. The clerk must not be used
    /// by another thread while a call on the lock runs.
    pub fn new(clerk: &'a dyn KvClerk, name: &str) -> Self {
        let id = format!("{:016x}", rand::random::<u64>());
        Lock { clerk, name: name.to_owned(), id }
    }

    /// Waits until the lock is free, and takes it.
    ///
    /// # Panics
    ///
    /// If this client already holds the lock.
    pub fn acquire(&self) {
        let mut has_tried = false;
        loop {
            let (holder, version) = self.holder();
            if holder == self.id {
                // The put of an earlier round took effect, although its result was `Maybe`.
                assert!(has_tried, "this client already holds the lock {:?}", self.name);
                return;
            }
            if !holder.is_empty() {
                sleep(POLL);
            } else if self.clerk.put(&self.name, &self.id, version).is_ok() {
                return;
            } else {
                has_tried = true;
            }
        }
    }

    /// Frees the lock.
    ///
    /// # Panics
    ///
    /// If this client does not hold the lock.
    pub fn release(&self) {
        let (holder, version) = self.holder();
        assert_eq!(holder, self.id, "this client does not hold the lock {:?}", self.name);
        match self.clerk.put(&self.name, "", version) {
            // Only the holder writes the key of a lock that is not free. So if the version
            // has changed, the put has changed it.
            Ok(()) | Err(KvError::Maybe) => {}
            Err(error) => panic!("cannot release the lock {:?}: {error}", self.name),
        }
    }

    /// Returns the id of the holder, which is empty if the lock is free, and the version
    /// of the key.
    fn holder(&self) -> (String, Version) {
        match self.clerk.get(&self.name) {
            Ok(found) => found,
            Err(KvError::NoKey) => (String::new(), 0),
            Err(error) => panic!("cannot read the lock {:?}: {error}", self.name),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rpc::{GetArgs, KvService, PutArgs};
    use crate::server::KvServer;

    /// Calls the server without a network.
    impl KvClerk for KvServer {
        fn get(&self, key: &str) -> Result<(String, Version), KvError> {
            KvService::get(self, GetArgs { key: key.to_owned() })
        }

        fn put(&self, key: &str, value: &str, version: Version) -> Result<(), KvError> {
            let (key, value) = (key.to_owned(), value.to_owned());
            KvService::put(self, PutArgs { key, value, version })
        }
    }

    #[test]
    #[should_panic(expected = r#"this client already holds the lock "l""#)]
    fn the_holder_must_not_acquire_the_lock_again() {
        let server = KvServer::default();
        let lock = Lock::new(&server, "l");
        lock.acquire();
        lock.acquire();
    }

    #[test]
    #[should_panic(expected = r#"this client does not hold the lock "l""#)]
    fn only_the_holder_may_release_the_lock() {
        let server = KvServer::default();
        Lock::new(&server, "l").acquire();
        Lock::new(&server, "l").release();
    }
}
