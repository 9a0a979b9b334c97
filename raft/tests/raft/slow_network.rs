//! A network on which replies take longer than a heartbeat interval. Not a test
//! of the course.

use labrpc::Latency;
use labrt::thread::sleep;
use tester::{Net, fail};

use crate::harness::{Harness, ms, reference};

/// Offers a command every 20 ms for 30 s. A reply takes 150 ms, so the leader
/// sends new entries before the reply to the previous message has arrived. The
/// network also loses some of the messages.
#[test]
fn agrees_on_a_slow_network_X() {
    tester::test("Test: round trips longer than a heartbeat interval", |ctx| {
        ctx.checks_rules("raft-2b:13,4");
        let servers = 3;
        let h = Harness::new(ctx, reference(), servers, Net::Unreliable);
        h.one(1, servers, true);
        h.cluster().network().set_latency(Latency::round_trip(ms(150), ms(150)));
        let mut started = 0;
        for command in 100..1600 {
            for server in 0..servers {
                if let Some((index, _)) = h.submit(server, &i64::into(command)) {
                    started = index;
                }
            }
            sleep(ms(20));
        }
        let committed = (1..=started).filter(|&index| h.n_committed(index).0 == servers).count();
        if committed < started as usize / 2 {
            fail!(
                NoProgress { expected: started, found: committed },
                "all servers have applied {committed} of {started} entries after 30 s of load; \
                 expected at least {}",
                started / 2
            );
        }
        h.one(2, servers, true);
    });
}
