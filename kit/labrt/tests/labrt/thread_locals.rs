//! Tests `labrt::thread_local!`.

use std::cell::{Cell, RefCell};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};

use labrt::channel::{Sender, bounded};
use labrt::thread;

use crate::modes::in_all_modes;

labrt::thread_local! {
    static COUNT: Cell<u32> = const { Cell::new(7) };
    /// The names that this thread has collected.
    pub(crate) static NAMES: RefCell<Vec<String>> = RefCell::default();
}

#[test]
fn every_thread_has_its_own_value() {
    in_all_modes(|| {
        let count = |n| {
            thread::spawn(move || {
                assert_eq!(COUNT.replace(n), 7);
                for _ in 0..10 {
                    COUNT.set(COUNT.get() + 10);
                    thread::yield_now();
                }
                COUNT.take()
            })
        };
        let threads: Vec<_> = (0..5).map(count).collect();
        let counts: Vec<_> = threads.into_iter().map(|thread| thread.join().unwrap()).collect();
        assert_eq!(counts, [100, 101, 102, 103, 104]);
        assert_eq!(COUNT.get(), 7);
    });
}

/// A borrow stays valid while other threads run.
#[test]
fn a_borrowed_value_stays_with_its_thread() {
    in_all_modes(|| {
        let collect = |name: &'static str| {
            thread::spawn(move || {
                NAMES.with_borrow_mut(|names| {
                    names.push(name.into());
                    thread::yield_now();
                    names.push(name.into());
                });
                assert_eq!(NAMES.with_borrow(Vec::len), 2);
                NAMES.take().concat()
            })
        };
        let threads = ["a", "b"].map(collect);
        assert_eq!(threads.map(|thread| thread.join().unwrap()), ["aa", "bb"]);
    });
}

/// Jobs do not see the values of earlier jobs, even if real mode runs both jobs
/// on the same thread of the pool.
#[test]
fn a_job_starts_with_new_values() {
    in_all_modes(|| {
        for _ in 0..3 {
            let (tx, rx) = bounded(1);
            thread::go("job", move || tx.send(COUNT.replace(1)).unwrap());
            assert_eq!(rx.recv(), Ok(7));
        }
    });
}

struct ReportsOnDrop(Arc<AtomicU32>, Sender<bool>);

impl Drop for ReportsOnDrop {
    fn drop(&mut self) {
        self.0.fetch_add(1, SeqCst);
        // This key was used first, so it still has its value. The value of the
        // key under destruction is gone.
        self.1.send(COUNT.get() == 8 && DROP_REPORTER.try_with(|_| ()).is_err()).unwrap();
    }
}

labrt::thread_local! {
    static DROP_REPORTER: RefCell<Option<ReportsOnDrop>> = const { RefCell::new(None) }
}

#[test]
fn a_thread_drops_its_values_when_it_ends() {
    in_all_modes(|| {
        let drops = Arc::new(AtomicU32::new(0));
        let ends: [fn(); 2] = [|| (), || thread::exit()];
        for end in ends {
            let (tx, rx) = bounded(1);
            let counter = Arc::clone(&drops);
            let thread = thread::spawn(move || {
                COUNT.set(8);
                DROP_REPORTER.set(Some(ReportsOnDrop(counter, tx)));
                end();
            });
            assert_eq!(rx.recv(), Ok(true));
            let _ = thread.join();
        }
        assert_eq!(drops.load(SeqCst), 2);
    });
}
