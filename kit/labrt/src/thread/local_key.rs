//! Thread-local values with the API of std.

use std::cell::{Cell, RefCell};
use std::fmt;
use std::rc::Rc;
use std::sync::atomic::AtomicU8;

use super::locals::{LocalValue, Locals};
use crate::{real, sim};

/// Declares values that every thread has for itself, with the syntax of
/// [`std::thread_local!`].
///
/// In a simulation, use this macro instead of the one from std. By default all
/// simulated threads share one OS thread, so they would also share the values
/// of std's macro.
///
/// ```
/// use std::cell::Cell;
///
/// labrt::thread_local! {
///     /// How many requests this thread has handled.
///     static HANDLED: Cell<u32> = const { Cell::new(0) };
/// }
///
/// # let run = labrt::run(&labrt::Config::default(), || {
/// HANDLED.set(HANDLED.get() + 1);
/// let other = labrt::thread::spawn(|| HANDLED.get());
/// assert_eq!((HANDLED.get(), other.join().unwrap()), (1, 0));
/// # });
/// # run.result.unwrap();
/// ```
#[macro_export]
macro_rules! thread_local {
    (
        $(
            $(#[$attribute:meta])*
            $visibility:vis static $name:ident: $type:ty = $init:expr
        );* $(;)?
    ) => {
        $(
            $(#[$attribute])*
            // As in std, the key is a constant, because an `impl` block cannot have a static.
            $visibility const $name: $crate::thread::LocalKey<$type> =
                $crate::thread::LocalKey::new(|| $init, {
                    // A linker may merge equal read-only statics, but never writable ones.
                    static IDENTITY: ::core::sync::atomic::AtomicU8 =
                        ::core::sync::atomic::AtomicU8::new(0);
                    &IDENTITY
                });
        )*
    };
}

/// A thread-local value that [`thread_local!`](crate::thread_local!) declares.
/// A thread creates its value when it first uses the key, and drops the value
/// when it ends.
pub struct LocalKey<T: 'static> {
    init: fn() -> T,
    /// A static whose address identifies the key, since a constant has no address of its own.
    identity: &'static AtomicU8,
}

/// The error of [`LocalKey::try_with`]: the thread is ending and has already
/// dropped the value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AccessError(());

impl fmt::Display for AccessError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the thread is ending and has already dropped this thread-local value")
    }
}

impl std::error::Error for AccessError {}

/// Calls `access` with the values of the calling thread. Returns `None` if they
/// no longer exist.
fn with_locals<R>(access: impl FnOnce(&mut Locals) -> R) -> Option<R> {
    match sim::current() {
        Some(sim) => sim.with_locals(access),
        None => real::with_locals(access),
    }
}

impl<T: 'static> LocalKey<T> {
    /// Creates a key; for the macro.
    #[doc(hidden)]
    pub const fn new(init: fn() -> T, identity: &'static AtomicU8) -> Self {
        LocalKey { init, identity }
    }

    /// Calls `body` with the value of the calling thread.
    ///
    /// # Panics
    ///
    /// If the thread is ending and has already dropped the value.
    #[track_caller]
    pub fn with<R>(&'static self, body: impl FnOnce(&T) -> R) -> R {
        self.try_with(body).unwrap_or_else(|error| panic!("{error}"))
    }

    /// Calls `body` with the value of the calling thread.
    ///
    /// # Errors
    ///
    /// If the thread is ending and has already dropped the value.
    pub fn try_with<R>(&'static self, body: impl FnOnce(&T) -> R) -> Result<R, AccessError> {
        let key = std::ptr::from_ref(self.identity).addr();
        let value = match with_locals(|locals| locals.get(key)) {
            Some(Some(Some(value))) => value,
            Some(None) => {
                let value: LocalValue = Rc::new((self.init)());
                with_locals(|locals| locals.insert(key, Rc::clone(&value)));
                value
            }
            Some(Some(None)) | None => return Err(AccessError(())),
        };
        Ok(body(value.downcast_ref().expect("a key has values of one type")))
    }

    /// Initializes the calling thread's value. Returns `value` if it was already initialized.
    fn initialize(&'static self, value: T) -> Option<T> {
        let key = std::ptr::from_ref(self.identity).addr();
        if with_locals(|locals| locals.get(key).is_none()) != Some(true) {
            return Some(value);
        }
        with_locals(|locals| locals.insert(key, Rc::new(value)));
        None
    }
}

impl<T: 'static> LocalKey<Cell<T>> {
    /// Replaces the value with the result of `change`.
    #[track_caller]
    pub fn update(&'static self, change: impl FnOnce(T) -> T)
    where
        T: Copy,
    {
        self.with(|cell| cell.update(change));
    }

    /// Returns a copy of the value.
    #[track_caller]
    pub fn get(&'static self) -> T
    where
        T: Copy,
    {
        self.with(Cell::get)
    }

    /// Sets the value, without running the initializer.
    #[track_caller]
    pub fn set(&'static self, value: T) {
        if let Some(value) = self.initialize(Cell::new(value)) {
            self.replace(value.into_inner());
        }
    }

    /// Replaces the value, and returns the old one.
    #[track_caller]
    pub fn replace(&'static self, value: T) -> T {
        self.with(|cell| cell.replace(value))
    }

    /// Replaces the value with the default, and returns the old one.
    #[track_caller]
    pub fn take(&'static self) -> T
    where
        T: Default,
    {
        self.with(Cell::take)
    }
}

impl<T: 'static> LocalKey<RefCell<T>> {
    /// Calls `body` with a reference to the value.
    #[track_caller]
    pub fn with_borrow<R>(&'static self, body: impl FnOnce(&T) -> R) -> R {
        self.with(|cell| body(&cell.borrow()))
    }

    /// Calls `body` with a mutable reference to the value.
    #[track_caller]
    pub fn with_borrow_mut<R>(&'static self, body: impl FnOnce(&mut T) -> R) -> R {
        self.with(|cell| body(&mut cell.borrow_mut()))
    }

    /// Sets the value, without running the initializer.
    #[track_caller]
    pub fn set(&'static self, value: T) {
        if let Some(value) = self.initialize(RefCell::new(value)) {
            self.replace(value.into_inner());
        }
    }

    /// Replaces the value, and returns the old one.
    #[track_caller]
    pub fn replace(&'static self, value: T) -> T {
        self.with(|cell| cell.replace(value))
    }

    /// Replaces the value with the default, and returns the old one.
    #[track_caller]
    pub fn take(&'static self) -> T
    where
        T: Default,
    {
        self.with(RefCell::take)
    }
}

impl<T: 'static> fmt::Debug for LocalKey<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LocalKey { .. }")
    }
}
