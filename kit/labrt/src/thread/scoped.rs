//! Scoped threads, which may borrow from their parent's stack, with the API of std.

use std::marker::PhantomData;
use std::panic::{AssertUnwindSafe, RefUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::{fmt, io, mem, thread};

use parking_lot::Mutex;

use super::exit::Exit;
use super::process::stop_if_crashed;
use super::{Builder, JoinHandle, SPAWN_EXPECT_MESSAGE, Thread, teardown};
use crate::monitor::Monitor;
use crate::sim::ThreadOperation;

#[derive(Debug, Default)]
struct ThreadCounts {
    /// The threads that can still use what they have borrowed.
    running: usize,
    /// The threads that have panicked, and were not joined.
    panicked: usize,
}

/// Starts threads that end before [`scope`] returns.
#[derive(Debug)]
pub struct Scope<'scope, 'env: 'scope> {
    threads: Arc<Monitor<ThreadCounts>>,
    /// The compiler must not shorten or lengthen these lifetimes.
    invariant_lifetimes: PhantomData<(&'scope mut &'scope (), &'env mut &'env ())>,
}

/// Calls `body`, and then waits for all threads that it has started in the scope.
///
/// # Panics
///
/// If a thread that was not joined has panicked.
#[track_caller]
pub fn scope<'env, F, T>(body: F) -> T
where
    F: for<'scope> FnOnce(&'scope Scope<'scope, 'env>) -> T,
{
    /// Waits if the thread unwinds. The end of a run may unwind it before the others, even
    /// while it waits for them. A wait in a destructor is never cut short.
    struct WaitIfUnwound<'a>(&'a Monitor<ThreadCounts>);

    impl Drop for WaitIfUnwound<'_> {
        fn drop(&mut self) {
            self.0.wait(ThreadOperation::Scope, None, |threads| threads.running == 0);
        }
    }

    let scope = Scope { threads: Arc::default(), invariant_lifetimes: PhantomData };
    let guard = WaitIfUnwound(&scope.threads);
    let result = body(&scope);
    scope.threads.wait(ThreadOperation::Scope, None, |threads| threads.running == 0);
    mem::forget(guard);
    stop_if_crashed();
    assert!(scope.threads.with(|threads| threads.panicked == 0), "a scoped thread panicked");
    result
}

impl RefUnwindSafe for Scope<'_, '_> {}

impl<'scope> Scope<'scope, '_> {
    /// Starts a thread in the scope.
    #[track_caller]
    pub fn spawn<F, T>(&'scope self, body: F) -> ScopedJoinHandle<'scope, T>
    where
        F: FnOnce() -> T + Send + 'scope,
        T: Send + 'scope,
    {
        Builder::new().pooled().spawn_scoped(self, body).expect(SPAWN_EXPECT_MESSAGE)
    }
}

impl Builder {
    /// Starts the thread in a scope.
    ///
    /// # Errors
    ///
    /// In real mode, if the operating system cannot start a thread.
    #[track_caller]
    pub fn spawn_scoped<'scope, F, T>(
        self,
        scope: &'scope Scope<'scope, '_>,
        body: F,
    ) -> io::Result<ScopedJoinHandle<'scope, T>>
    where
        F: FnOnce() -> T + Send + 'scope,
        T: Send + 'scope,
    {
        let value = Arc::new(Mutex::new(None));
        let slot = Arc::clone(&value);
        let body: Body<'scope> = Box::new(move || {
            let value = body();
            *slot.lock() = Some(value);
        });
        // SAFETY: only the lifetime changes. `body` owns all that the thread has of `'scope`, also
        // its share of the result, and is consumed or dropped before the `BorrowGuard`. `scope`
        // neither returns nor unwinds while such a guard exists. If the simulator leaks the thread
        // with the guard, it also leaks the thread that waits in `scope`, and that thread's stack.
        let body = unsafe { mem::transmute::<Body<'scope>, Body<'static>>(body) };
        let job = Job { body: Some(body), guard: BorrowGuard::new(&scope.threads) };
        let handle = self.spawn(move || job.run())?;
        Ok(ScopedJoinHandle { handle, value, threads: &scope.threads })
    }
}

type Body<'scope> = Box<dyn FnOnce() + Send + 'scope>;

/// What a scoped thread owns. The fields are dropped in this order, even if it never starts.
struct Job {
    body: Option<Body<'static>>,
    guard: BorrowGuard,
}

impl Job {
    fn run(mut self) {
        let body = self.body.take().expect("a job runs once");
        if let Err(payload) = catch_unwind(AssertUnwindSafe(body)) {
            self.guard.0.with(|threads| threads.panicked += usize::from(!payload.is::<Exit>()));
            resume_unwind(payload);
        }
    }
}

/// Counts as one of [`ThreadCounts::running`].
struct BorrowGuard(Arc<Monitor<ThreadCounts>>);

impl BorrowGuard {
    fn new(threads: &Arc<Monitor<ThreadCounts>>) -> Self {
        threads.with(|threads| threads.running += 1);
        BorrowGuard(Arc::clone(threads))
    }
}

impl Drop for BorrowGuard {
    fn drop(&mut self) {
        self.0.update(|threads| threads.running -= 1);
    }
}

/// A handle for waiting until a scoped thread has ended.
pub struct ScopedJoinHandle<'scope, T> {
    handle: JoinHandle<()>,
    value: Arc<Mutex<Option<T>>>,
    threads: &'scope Monitor<ThreadCounts>,
}

impl<T> ScopedJoinHandle<'_, T> {
    /// Waits until the thread has ended and returns its result.
    ///
    /// # Errors
    ///
    /// As for [`JoinHandle::join`].
    #[track_caller]
    pub fn join(self) -> thread::Result<T> {
        self.handle.join().inspect_err(|payload| {
            self.threads.with(|threads| threads.panicked -= usize::from(!payload.is::<Exit>()));
        })?;
        // During teardown, the join may succeed although the thread was unwound.
        let value = self.value.lock().take();
        value.map_or_else(|| teardown::recover_join(Box::new(Exit::new()), || None), Ok)
    }

    /// Whether the thread has ended.
    #[track_caller]
    pub fn is_finished(&self) -> bool {
        self.handle.is_finished()
    }

    /// Returns the thread.
    pub fn thread(&self) -> &Thread {
        self.handle.thread()
    }
}

impl<T> fmt::Debug for ScopedJoinHandle<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ScopedJoinHandle { .. }")
    }
}
