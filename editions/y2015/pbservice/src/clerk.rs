//! The key/value client, which finds the primary through the view service and retries requests.

use std::thread;

use labrpc::ClientEnd;
use parking_lot::Mutex;
use viewservice::PING_INTERVAL;

use crate::messages::{GetArgs, MakeEnd, PbError, PbServerClient, WriteArgs, WriteKind};

/// A client's access to the service. A call waits until the service has executed it. If
/// several threads share a clerk, their calls run one after another.
pub struct Clerk {
    id: u64,
    view_service: viewservice::Clerk,
    make_end: MakeEnd,
    session: Mutex<Session>,
}

#[derive(Default)]
struct Session {
    /// The number of the last write.
    sequence: u64,
    /// The primary, as far as the clerk knows. The clerk asks the view service only after
    /// a failure.
    primary: Option<PbServerClient>,
}

impl Clerk {
    /// Creates a clerk. `view_service` is the connection to the view service, and
    /// `make_end` makes connections to the servers.
    pub fn new(view_service: ClientEnd, make_end: MakeEnd) -> Self {
        let view_service = viewservice::Clerk::new("", view_service);
        Clerk { id: rand::random(), view_service, make_end, session: Mutex::default() }
    }

    /// Returns the value of a key, or an empty string if the key does not exist.
    pub fn get(&self, key: &str) -> String {
        let args = GetArgs { key: key.to_owned() };
        self.retry(&mut self.session.lock(), |primary| primary.get(&args)).unwrap_or_default()
    }

    /// Sets the value of a key.
    pub fn put(&self, key: &str, value: &str) {
        self.write(key, value, WriteKind::Put);
    }

    /// Appends to the value of a key. A key that does not exist has an empty value.
    pub fn append(&self, key: &str, value: &str) {
        self.write(key, value, WriteKind::Append);
    }

    /// Sets the value of a key to a hash of its old value and `value`, and returns the old
    /// value. Only the edition of 2014 has this call.
    pub fn put_hash(&self, key: &str, value: &str) -> String {
        self.write(key, value, WriteKind::PutHash)
    }

    fn write(&self, key: &str, value: &str, kind: WriteKind) -> String {
        let mut session = self.session.lock();
        session.sequence += 1;
        let (key, value) = (key.to_owned(), value.to_owned());
        let args = WriteArgs { key, value, kind, clerk: self.id, sequence: session.sequence };
        self.retry(&mut session, |primary| primary.write(&args))
            .expect("a write succeeds whether or not the key exists")
    }

    /// Sends a request to the primary until the primary has executed it.
    fn retry<T>(
        &self,
        session: &mut Session,
        send: impl Fn(&PbServerClient) -> Option<Result<T, PbError>>,
    ) -> Result<T, PbError> {
        loop {
            let primary = session.primary.take().or_else(|| self.find_primary());
            match primary.as_ref().and_then(&send) {
                None | Some(Err(PbError::WrongServer)) => thread::sleep(PING_INTERVAL),
                Some(reply) => {
                    session.primary = primary;
                    return reply;
                }
            }
        }
    }

    /// Asks the view service for the primary.
    fn find_primary(&self) -> Option<PbServerClient> {
        let name = self.view_service.primary();
        (!name.is_empty()).then(|| PbServerClient::new((self.make_end)(&name)))
    }
}
