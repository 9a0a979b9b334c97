//! Runs a restarted server's constructor in the background, because it may wait for its peers. In
//! Go the server has its own process, so the test continues there too.

use std::sync::Arc;

use labrpc::Service;
use labrt::channel::{Receiver, RecvTimeoutError, bounded};
use labrt::sync::OnceLock;
use labrt::thread::{self, Process};
use labrt::time::Duration;
use tester::unstable::OnLeak;
use tester::{Context, Node};

/// How long the test waits for a constructor before it goes on without the server.
pub(crate) const PATIENCE: Duration = Duration::from_secs(5);

/// Runs a constructor on its own thread. Returns the server, or a proxy if it is not ready in time.
pub(crate) fn start(
    ctx: &Context,
    make: impl FnOnce() -> Box<dyn Node> + Send + 'static,
) -> Box<dyn Node> {
    let (sender, made) = bounded(1);
    let process = Process::new();
    let own = process.clone();
    let id = thread::server();
    let work = move || _ = sender.send(thread::on_behalf_of(id, || own.run(make)));
    // The thread is the test's, so that reports still know which threads the constructor starts.
    thread::on_behalf_of(None, || thread::go("make", work));
    match made.recv_timeout(PATIENCE) {
        Ok(server) => server,
        Err(RecvTimeoutError::Disconnected) => panic!("the constructor has panicked"),
        Err(RecvTimeoutError::Timeout) => {
            tester::note_action(|| "is still in `make`, and serves no calls".to_owned());
            Box::new(Starting { ctx: ctx.clone(), process, made, server: Arc::default() })
        }
    }
}

/// A server that joins the network when its constructor returns.
struct Starting {
    ctx: Context,
    process: Process,
    made: Receiver<Box<dyn Node>>,
    server: Arc<OnceLock<Box<dyn Node>>>,
}

impl Node for Starting {
    fn services(&self) -> Vec<Service> {
        self.server.get().map_or_else(Vec::new, Node::services)
    }

    fn offer_services(&self, listen: Box<dyn FnOnce(Vec<Service>) + Send>) {
        let made = self.made.clone();
        let slot = Arc::clone(&self.server);
        self.process.run(|| {
            thread::go("listen", move || {
                if let Ok(server) = made.recv() {
                    slot.get_or_init(|| server).offer_services(listen);
                }
            });
        });
    }

    fn kill(&self) {
        if let Some(server) = self.server.get() {
            server.kill();
        } else {
            // A constructor cannot be told to return, so its threads are not the student's leak.
            self.process.kill();
            self.ctx.state().set_on_leak(OnLeak::Ignore);
        }
    }

    fn is_leader(&self) -> bool {
        self.server.get().is_some_and(Node::is_leader)
    }

    fn is_starting(&self) -> bool {
        self.server.get().is_none()
    }

    fn describe(&self) -> Option<String> {
        self.server.get()?.describe()
    }

    fn show_replica(&self, show: tester::rules::Show<'_>) {
        if let Some(server) = self.server.get() {
            server.show_replica(show);
        }
    }
}

#[test]
#[cfg_attr(false, ignore = "in a workspace")]
fn a_constructor_may_wait_for_the_test_or_be_killed() {
    use crate::harness::{Harness, Storage, reference};

    tester::test("Test: a constructor that waits", |ctx| {
        let (release, released) = bounded::<()>(0);
        let make = tester::Factory::new(move |setup: tester::Setup, extra| {
            let incarnation = setup.incarnation;
            if incarnation > 1 {
                released.recv().unwrap_err();
            }
            assert_ne!(incarnation, 2, "a killed constructor continues");
            reference().make(setup, extra)
        });
        let h = Harness::one_group(ctx, make, 1, Storage::Memory);
        h.client().put("key", "value");
        h.group(0).restart(0);
        h.group(0).restart(0);
        let get = crate::values::Background::get(&h, "key");
        get.check_waits("the server is not ready");
        let node = h.group(0).cluster().node(0).unwrap();
        assert!(node.is_starting());
        drop(release);
        get.join();
        assert!(!node.is_starting());
        h.client().check("key", "value");
    });
}

#[test]
#[cfg_attr(false, ignore = "in a workspace")]
fn a_randomized_test_never_runs_two_constructors_on_one_disk() {
    use tester::faults::{Crashes, Kind};

    use crate::harness::{Harness, Storage, reference};

    tester::test("Test: a crash during a slow constructor", |ctx| {
        let running = labrt::sync::Mutex::new(());
        let make = tester::Factory::new(move |setup: tester::Setup, extra| {
            let _running = running.try_lock().expect("the last constructor has returned");
            thread::sleep(PATIENCE / 2);
            reference().make(setup, extra)
        });
        let h = Harness::one_group(ctx, make, 1, Storage::Memory);
        h.client().put("key", "value");
        let walk = h.service.walk(Crashes::Restart);
        let server = h.group(0).cluster().server_id(0);
        for _ in 0..2 {
            walk.faults().inject(Kind::Crash.of(server), Duration::ZERO);
            walk.run(Duration::from_millis(100));
        }
        walk.heal();
        h.client().check("key", "value");
    });
}
