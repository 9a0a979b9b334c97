//! Wraps std's atomics so that the simulator can preempt threads at each access. In a simulation,
//! every ordering acts as `SeqCst`.
//!
//! Each type dereferences and converts to std's. Use `core::sync::atomic` if a crate needs std's
//! type in an `Arc`, and in allocators and signal handlers, which must not be preempted.

use std::fmt;
use std::ops::Deref;
use std::sync::atomic as real;
#[doc(no_inline)]
pub use std::sync::atomic::{Ordering, compiler_fence, fence};

use labrt::preemption::{self, Access};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Defines methods that may change the value.
macro_rules! mutating_methods {
    ($name:ident: $($method:ident($($argument:ident: $type:ty),*) -> $result:ty;)+) => {$(
        #[doc = concat!("Like std's [`", stringify!($method), "`](std::sync::atomic::",
            stringify!($name), "::", stringify!($method), ").")]
        #[inline]
        #[track_caller]
        pub fn $method(&self, $($argument: $type,)* order: Ordering) -> $result {
            preemption::before(Access::Write);
            let result = self.0.$method($($argument,)* order);
            preemption::after_write();
            result
        }
    )+};
}

/// Defines an atomic type and its common methods. `unset` is the value of a cleared flag.
macro_rules! define_atomic {
    ($(#[$doc:meta])* $name:ident $(<$t:ident>)?, $value:ty $(, unset = $unset:literal)?) => {
        #[doc = concat!(" A `", stringify!($value), "` that threads share.")]
        $(#[$doc])*
        #[repr(transparent)]
        pub struct $name$(<$t>)?(real::$name$(<$t>)?);

        impl$(<$t>)? $name$(<$t>)? {
            /// Creates an atomic.
            #[inline]
            pub const fn new(value: $value) -> Self {
                Self(real::$name::new(value))
            }

            /// Consumes the atomic and returns its value.
            #[inline]
            pub const fn into_inner(self) -> $value {
                self.0.into_inner()
            }

            /// Returns the value, to which the caller has exclusive access.
            #[inline]
            pub fn get_mut(&mut self) -> &mut $value {
                self.0.get_mut()
            }

            /// Gives atomic access to a value, to which the caller has exclusive access.
            #[inline]
            pub fn from_mut(value: &mut $value) -> &mut Self {
                // SAFETY: `Self` is a transparent wrapper of std's type.
                unsafe { &mut *std::ptr::from_mut(real::$name::from_mut(value)).cast() }
            }

            /// Like `from_mut`, for a slice.
            #[inline]
            pub fn from_mut_slice(values: &mut [$value]) -> &mut [Self] {
                let atomics = std::ptr::from_mut(real::$name::from_mut_slice(values));
                // SAFETY: as in `from_mut`.
                unsafe { &mut *(atomics as *mut [Self]) }
            }

            /// Like `get_mut`, for a slice.
            #[inline]
            pub fn get_mut_slice(this: &mut [Self]) -> &mut [$value] {
                let atomics = std::ptr::from_mut(this) as *mut [real::$name$(<$t>)?];
                // SAFETY: as in `from_mut`.
                real::$name::get_mut_slice(unsafe { &mut *atomics })
            }

            /// Reads the value.
            #[inline]
            #[track_caller]
            pub fn load(&self, order: Ordering) -> $value {
                let access = Access::Read;
                $(let access = if self.0.load(order) == $unset { Access::Poll } else { access };)?
                preemption::before(access);
                self.0.load(order)
            }

            mutating_methods! { $name:
                store(value: $value) -> ();
                swap(value: $value) -> $value;
                compare_exchange(current: $value, new: $value, success: Ordering)
                    -> Result<$value, $value>;
            }

            /// Like `compare_exchange`, but may fail although the value is `current`.
            #[inline]
            #[track_caller]
            pub fn compare_exchange_weak(
                &self,
                current: $value,
                new: $value,
                success: Ordering,
                failure: Ordering,
            ) -> Result<$value, $value> {
                if preemption::is_spurious() {
                    return Err(self.load(failure));
                }
                self.compare_exchange(current, new, success, failure)
            }

            /// Stores the result of `change`, if it has one, and returns the previous value. Calls
            /// it again if another thread has changed the value meanwhile.
            #[track_caller]
            pub fn fetch_update<F: FnMut($value) -> Option<$value>>(
                &self,
                set: Ordering,
                fetch: Ordering,
                mut change: F,
            ) -> Result<$value, $value> {
                let mut previous = self.load(fetch);
                while let Some(next) = change(previous) {
                    match self.compare_exchange(previous, next, set, fetch) {
                        Ok(_) => return Ok(previous),
                        Err(found) => previous = found,
                    }
                }
                Err(previous)
            }

            /// The newer name of `fetch_update`.
            #[track_caller]
            pub fn try_update(
                &self,
                set: Ordering,
                fetch: Ordering,
                change: impl FnMut($value) -> Option<$value>,
            ) -> Result<$value, $value> {
                self.fetch_update(set, fetch, change)
            }

            /// Like `fetch_update`, with a function that always has a result.
            #[track_caller]
            pub fn update(
                &self,
                set: Ordering,
                fetch: Ordering,
                mut change: impl FnMut($value) -> $value,
            ) -> $value {
                self.fetch_update(set, fetch, |old| Some(change(old))).expect("there is a result")
            }
        }

        impl$(<$t>)? Deref for $name$(<$t>)? {
            type Target = real::$name$(<$t>)?;

            #[inline]
            #[track_caller]
            fn deref(&self) -> &Self::Target {
                preemption::before(Access::Read);
                &self.0
            }
        }

        impl$(<$t>)? Default for $name$(<$t>)? {
            #[inline]
            fn default() -> Self {
                Self(Default::default())
            }
        }

        impl$(<$t>)? From<$value> for $name$(<$t>)? {
            #[inline]
            fn from(value: $value) -> Self {
                Self::new(value)
            }
        }

        impl$(<$t>)? From<$name$(<$t>)?> for real::$name$(<$t>)? {
            #[inline]
            fn from(atomic: $name$(<$t>)?) -> Self {
                atomic.0
            }
        }

        impl$(<$t>)? fmt::Debug for $name$(<$t>)? {
            #[inline]
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                // Printing must not change a run, but a state view may read the value through
                // `Debug`.
                preemption::suspend(|| self.load(Ordering::Relaxed)).fmt(f)
            }
        }
    };
}

macro_rules! bit_ops_and_serde {
    ($name:ident, $value:ty) => {
        impl $name {
            mutating_methods! { $name:
                fetch_and(value: $value) -> $value;
                fetch_nand(value: $value) -> $value;
                fetch_or(value: $value) -> $value;
                fetch_xor(value: $value) -> $value;
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                self.0.load(Ordering::Relaxed).serialize(serializer)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                <$value>::deserialize(deserializer).map(Self::new)
            }
        }
    };
}

macro_rules! atomic_integers {
    ($($name:ident($value:ty)),+) => {$(
        define_atomic!($name, $value);
        bit_ops_and_serde!($name, $value);

        impl $name {
            mutating_methods! { $name:
                fetch_add(value: $value) -> $value;
                fetch_sub(value: $value) -> $value;
                fetch_max(value: $value) -> $value;
                fetch_min(value: $value) -> $value;
            }
        }
    )+};
}

atomic_integers!(AtomicI8(i8), AtomicI16(i16), AtomicI32(i32), AtomicI64(i64), AtomicIsize(isize));
atomic_integers!(AtomicU8(u8), AtomicU16(u16), AtomicU32(u32), AtomicU64(u64), AtomicUsize(usize));
define_atomic!(AtomicPtr<T>, *mut T);
define_atomic! {
    /// ```
    /// # use labstd::sync::atomic::{AtomicBool, Ordering};
    /// let is_dead = AtomicBool::new(false);
    /// is_dead.store(true, Ordering::SeqCst);
    /// assert!(is_dead.load(Ordering::SeqCst));
    /// ```
    AtomicBool, bool, unset = false
}
bit_ops_and_serde!(AtomicBool, bool);

impl AtomicBool {
    mutating_methods! { AtomicBool:
        fetch_not() -> bool;
    }
}
