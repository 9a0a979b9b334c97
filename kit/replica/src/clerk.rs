//! A client that reads and writes the replicated register.

use labrpc::ClientEnd;
use labrt::time::Duration;
use serde::{Deserialize, Serialize};
use tester::register::Register;

use crate::links::RPC_TIMEOUT;
use crate::server::TICK_INTERVAL;

/// How long a library may take to decide a command. Only some retries wait this long, so that a
/// client does not spend much of the run waiting at a partitioned server.
pub(crate) const DECISION_TIMEOUT: Duration = Duration::from_secs(1);

/// The argument of a read. In a report, it says more than `()` would.
#[derive(Serialize, Deserialize)]
pub(crate) struct Read {}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Reply {
    /// The value of the register after the request.
    Value(Option<i64>),
    NotLeader,
    Timeout,
}

pub(crate) struct Clerk {
    servers: Vec<ClientEnd>,
}

impl Clerk {
    pub(crate) fn new(servers: Vec<ClientEnd>) -> Self {
        Clerk { servers }
    }

    /// Retries until a leader replies. Caches no leader, so that a deposed one gets requests too.
    fn call(&self, method: &str, argument: &impl Serialize) -> Option<i64> {
        let mut tries = 0;
        loop {
            tries += 1;
            let timeout = if tries % 5 == 0 { DECISION_TIMEOUT } else { RPC_TIMEOUT };
            for end in &self.servers {
                if let Some(Reply::Value(value)) = end.with_timeout(timeout).call(method, argument)
                {
                    return value;
                }
            }
            labrt::thread::sleep(TICK_INTERVAL);
        }
    }
}

impl Register for Clerk {
    fn read(&self) -> Option<i64> {
        self.call("Register.Read", &Read {})
    }

    fn write(&self, value: i64) {
        self.call("Register.Write", &value);
    }
}
