//! Values that are made once, with the API of std. Those of std would block the whole
//! simulation if the thread that makes the value had to wait.

use std::fmt;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use crate::monitor::Monitor;
use crate::sim::{self, Sim, ThreadOperation};

/// A cell that gets its value once. In a `static`, all runs of the process share the value.
pub struct OnceLock<T> {
    value: std::sync::OnceLock<T>,
    maker: Monitor<Option<Maker>>,
}

/// The thread that is making the value: its simulation, if it has one.
type Maker = Option<u32>;

/// Lets the next thread make the value, even if this one unwinds.
struct Making<'a>(&'a Monitor<Option<Maker>>);

impl Drop for Making<'_> {
    fn drop(&mut self) {
        self.0.update(|maker| *maker = None);
    }
}

impl<T> OnceLock<T> {
    /// Creates an empty cell.
    pub const fn new() -> Self {
        OnceLock { value: std::sync::OnceLock::new(), maker: Monitor::new(None) }
    }

    /// Returns the value, if there is one. Like reading an atomic, this is no operation.
    pub fn get(&self) -> Option<&T> {
        self.value.get()
    }

    /// Returns the value, if there is one.
    pub fn get_mut(&mut self) -> Option<&mut T> {
        self.value.get_mut()
    }

    /// Waits until the cell has a value.
    #[track_caller]
    pub fn wait(&self) -> &T {
        self.maker.wait(ThreadOperation::WaitForInit, None, |_| self.get().is_some());
        self.get().expect("the wait is over")
    }

    /// Gives the cell its value.
    ///
    /// # Errors
    ///
    /// If the cell has one already. The error is `value`.
    #[track_caller]
    pub fn set(&self, value: T) -> Result<(), T> {
        let mut value = Some(value);
        self.get_or_init(|| value.take().expect("the closure runs at most once"));
        value.map_or(Ok(()), Err)
    }

    /// Returns the value. Only the first thread calls `make`; the others wait for it.
    #[track_caller]
    pub fn get_or_init<F: FnOnce() -> T>(&self, make: F) -> &T {
        self.get_or_make(ThreadOperation::GetOrInit, make)
    }

    /// Is no operation unless it must wait. So a run that makes the value of a `static` has
    /// the same steps as a run that finds the value.
    #[track_caller]
    pub(super) fn get_or_make(&self, operation: ThreadOperation, make: impl FnOnce() -> T) -> &T {
        let own: Maker = sim::current().map(Sim::id);
        loop {
            if let Some(value) = self.get() {
                return value;
            }
            let other = self.maker.with(|maker| maker.or_else(|| maker.replace(own)));
            match other {
                None => {
                    let _making = Making(&self.maker);
                    return self.value.get_or_init(make);
                }
                Some(_) if other == Some(own) => {
                    self.maker.wait(operation, None, |maker| *maker != other);
                }
                // A test that runs in parallel makes the value, and does not need this one.
                Some(_) => self.maker.wait_outside(None, |maker| *maker != other),
            }
        }
    }

    /// Takes the value, and leaves the cell empty.
    pub fn take(&mut self) -> Option<T> {
        self.value.take()
    }

    /// Consumes the cell and returns its value.
    pub fn into_inner(self) -> Option<T> {
        self.value.into_inner()
    }
}

impl<T> Default for OnceLock<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> From<T> for OnceLock<T> {
    fn from(value: T) -> Self {
        OnceLock { value: value.into(), ..Self::new() }
    }
}

impl<T: Clone> Clone for OnceLock<T> {
    fn clone(&self) -> Self {
        OnceLock { value: self.value.clone(), ..Self::new() }
    }
}

impl<T: PartialEq> PartialEq for OnceLock<T> {
    fn eq(&self, other: &Self) -> bool {
        self.value == other.value
    }
}

impl<T: Eq> Eq for OnceLock<T> {}

impl<T: RefUnwindSafe + UnwindSafe> RefUnwindSafe for OnceLock<T> {}

impl<T: fmt::Debug> fmt::Debug for OnceLock<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)
    }
}

/// Runs a closure once. In a `static`, this is once per process, as the start of a logger
/// needs it.
#[derive(Debug, Default)]
pub struct Once {
    done: OnceLock<()>,
    has_begun: AtomicBool,
}

impl Once {
    /// Creates a `Once` that has not run.
    pub const fn new() -> Self {
        Once { done: OnceLock::new(), has_begun: AtomicBool::new(false) }
    }

    /// Runs `work` in the first thread; the others wait for it.
    ///
    /// # Panics
    ///
    /// If the work of an earlier call has panicked.
    #[track_caller]
    pub fn call_once<F: FnOnce()>(&self, work: F) {
        self.done.get_or_make(ThreadOperation::CallOnce, || {
            assert!(!self.has_begun.swap(true, Relaxed), "an earlier call_once did not return");
            work();
        });
    }

    /// Whether a call of [`call_once`](Self::call_once) has returned.
    pub fn is_completed(&self) -> bool {
        self.done.get().is_some()
    }
}
