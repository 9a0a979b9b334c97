//! Delivers delayed duplicates of requests.

use labrpc::ClientEnd;
use labrt::time::Duration;

use super::{Faults, Kind};

const MAX_DELAY: Duration = Duration::from_secs(3);

/// Makes ends whose requests may arrive a second time, up to three seconds
/// later. Before the second arrival, the sender may have made other calls. No
/// request is repeated before the first call of [`set`](Self::set).
///
/// A client that gets no reply retries, and a slow network can deliver the
/// first request after the retry. For the server, this looks the same as a
/// repeated request.
///
/// Clones share the setting.
#[derive(Clone, Debug, Default)]
pub struct LateRequests {
    /// Independent of the test's other faults.
    faults: Faults,
    /// Whether the first copy always arrives first.
    in_order: bool,
}

impl LateRequests {
    /// The [extra requirement](crate::run::context::report_input::Report::asks_more) of a test with such requests.
    pub const RULE: &str = "a request can arrive again seconds later, after newer requests";

    /// Makes a duplicate arrive only after the original. A service without duplicate detection
    /// needs this: it would otherwise reject the original, and the client would believe that its
    /// request had no effect.
    pub fn in_order() -> Self {
        LateRequests { in_order: true, ..Self::default() }
    }

    /// From now on, repeats this many of 1000 requests.
    pub fn set(&self, per_mille: u64) {
        let kind = if self.in_order { Kind::Repeated } else { Kind::Doubled };
        self.faults.0.active.with(|active| *active = [].into());
        self.faults.add(kind.per_mille(per_mille).up_to(MAX_DELAY), Duration::MAX);
    }

    /// Also delays this many of 1000 replies, until the next call of [`set`](Self::set).
    pub fn delay_replies(&self, per_mille: u64) {
        self.faults.add(Kind::SlowReplies.per_mille(per_mille).up_to(MAX_DELAY), Duration::MAX);
    }

    /// Returns an end that makes the same calls, and repeats some requests.
    pub fn wrap(&self, end: &ClientEnd) -> ClientEnd {
        self.faults.wrap(end)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use labrpc::{Network, Server, Service};
    use labrt::sync::Mutex;
    use labrt::thread::sleep;

    use super::*;

    #[test]
    fn a_request_arrives_again_within_the_limit() {
        let run = labrt::run(&labrt::Config::default(), || {
            let (network, late) = (Network::new(), LateRequests::default());
            let arrived = Arc::new(Mutex::new(Vec::new()));
            let seen = Arc::clone(&arrived);
            let service = Service::new("Log").method("Add", move |n: u64| seen.lock().push(n));
            network.add_server("log", Server::new().with_service(service));
            let end = late.wrap(&network.make_end("client"));
            network.connect("client", "log");
            network.enable("client", true);
            for (n, per_mille) in [(1u64, 0), (2, 1000), (3, 0)] {
                late.set(per_mille);
                assert_eq!(end.call("Log.Add", &n), Some(()));
            }
            sleep(MAX_DELAY + Duration::from_millis(100));
            let mut arrived = arrived.lock().clone();
            arrived.sort_unstable();
            assert_eq!(arrived, [1, 2, 2, 3]);
        });
        assert_eq!(run.result, Ok(()));
    }
}
