//! The server, which executes each request once.

use std::collections::HashMap;
use std::sync::Arc;

use labrpc::Service;
use parking_lot::Mutex;

use crate::messages::{GetArgs, KvError, KvServerService, PutAppendArgs, Value, kv_server_service};
use crate::sessions::Sessions;

/// The key/value server.
#[derive(Default)]
pub struct KvServer {
    state: Mutex<State>,
}

/// The server's whole state. One lock protects both the values and the
/// sessions. So a write changes a value and the session of its clerk at the
/// same moment.
#[derive(Default)]
struct State {
    values: HashMap<String, Value>,
    sessions: Sessions,
}

impl KvServer {
    /// Creates a server without keys.
    pub fn make() -> Arc<Self> {
        Arc::default()
    }

    /// Returns the services to add to the network: the key/value service.
    pub fn services(self: &Arc<Self>) -> Vec<Service> {
        vec![kv_server_service(Arc::clone(self))]
    }
}

impl KvServerService for KvServer {
    fn get(&self, args: GetArgs) -> Result<Value, KvError> {
        self.state.lock().values.get(&args.key).cloned().ok_or(KvError::NoKey)
    }

    fn put(&self, args: PutAppendArgs) -> Result<(), KvError> {
        let PutAppendArgs { key, value, clerk, sequence } = args;
        let State { values, sessions } = &mut *self.state.lock();
        sessions.once(clerk, sequence, || {
            values.insert(key, value);
            None
        });
        Ok(())
    }

    fn append(&self, args: PutAppendArgs) -> Result<Value, KvError> {
        let PutAppendArgs { key, value, clerk, sequence } = args;
        let State { values, sessions } = &mut *self.state.lock();
        let before = sessions.once(clerk, sequence, || {
            let slot = values.entry(key).or_default();
            let after = [slot.as_str(), value.as_str()].concat();
            // The old string becomes the reply, without a copy.
            Some(std::mem::replace(slot, Arc::new(after)))
        });
        Ok(before.unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A retried put does not overwrite what another clerk has written in
    /// between.
    #[test]
    fn retry_does_not_apply_twice() {
        let server = KvServer::make();
        let args = |value: &str, clerk| {
            let value = Arc::new(value.to_owned());
            PutAppendArgs { key: "k".to_owned(), value, clerk, sequence: 1 }
        };
        let value = |text: &str| Ok(Arc::new(text.to_owned()));
        let get = || server.get(GetArgs { key: "k".to_owned() });
        assert_eq!(get(), Err(KvError::NoKey));
        assert_eq!(server.put(args("a", 1)), Ok(()));
        assert_eq!(server.append(args("b", 2)), value("a"));
        assert_eq!(server.put(args("a", 1)), Ok(()));
        assert_eq!(server.append(args("b", 2)), value("a"));
        assert_eq!(get(), value("ab"));
    }
}
