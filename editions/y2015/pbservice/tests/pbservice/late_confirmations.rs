//! Checks that the torture tests allow a server to confirm its view late. A backup may get
//! the data, and restart before it confirms. A primary confirms late if its transfer is
//! slow. Both are rare with our servers, so these tests cause them.

use std::sync::Arc;

use labrpc::{CallError, ClientEnd, MethodName, Payload, Transport};
use labrt::sync::OnceLock;
use labrt::thread::sleep;
use labrt::time::{Duration, Instant};
use tester::faults::{Faults, Kind};
use tester::{Factory, Setup};

use crate::faults::{recover_after, replace_primary, restart_in_transfer};
use crate::harness::{Harness, MakeServer, Parts, ms, reference};

const CONFIRMATION_DELAY: Duration = ms(700);

/// A link to the view service that repeats a server's first ping, with the number 0, for some time.
struct LateLink {
    view_service: Arc<dyn Transport>,
    first_ping: OnceLock<(Payload, Instant)>,
}

impl Transport for LateLink {
    fn call(
        &self,
        method: MethodName<'_>,
        ping: Payload,
        deadline: Option<Instant>,
    ) -> Result<Option<Payload>, CallError> {
        let (first, sent) = self.first_ping.get_or_init(|| (ping.clone(), Instant::now()));
        let ping = if sent.elapsed() < CONFIRMATION_DELAY { first.clone() } else { ping };
        self.view_service.call(method, ping, deadline)
    }
}

/// Makes servers of which the second one confirms late.
fn late_servers() -> MakeServer {
    Factory::new(|setup: Setup, (me, mut link, make_end): Parts| {
        if setup.me == 1 {
            let view_service = link.transport();
            link = ClientEnd::new(LateLink { view_service, first_ping: OnceLock::new() });
        }
        reference().make(setup, (me, link, make_end))
    })
}

#[test]
fn restart_in_transfer_allows_a_restart_without_a_new_view() {
    tester::test("Test: a restart before the confirmation", |ctx| {
        restart_in_transfer(ctx, late_servers());
    });
}

#[test]
fn a_round_of_faults_waits_for_a_backup_that_has_restarted() {
    tester::test("Test: two quick restarts of an idle backup", |ctx| {
        let h = Harness::with_primary(ctx, late_servers(), 2);
        let writer = h.client();
        writer.put("old", "first");
        recover_after(&h, || {
            h.servers().restart(1);
            sleep(CONFIRMATION_DELAY / 2);
            h.servers().restart(1);
        });
        replace_primary(&h);
        writer.check("old", "first");
    });
}

#[test]
fn a_round_of_faults_ends_only_after_its_delayed_calls() {
    tester::test("Test: a transfer is still delayed when the faults end", |ctx| {
        let faults = Faults::new(ctx);
        let h = Harness::with_primary(ctx, reference(), 2);
        let writer = h.client();
        writer.put("k", "first");
        // The first transfer waits until 5 s, then until 9 s, and then it gets lost.
        let backup = h.servers().server_id(1);
        let [first, second] = [5000, 9000].map(|end| Kind::Bursts.of(backup).up_to(ms(end)));
        faults.set([first, second, Kind::LostRequests.of(backup)]);
        h.servers().restart(1);
        recover_after(&h, || {
            sleep(ms(500));
            faults.calm();
        });
        h.servers().kill(0);
        writer.check("k", "first");
    });
}
