//! A drop-in replacement for `lazy_static`. As with labstd's `LazyLock`, each simulation gets its
//! own values. A static has no type of its own, so `derive` on it does not compile.

#[doc(hidden)]
pub use labrt::sync::LazyLock;

/// Declares statics that are initialized on first use in each run.
#[macro_export]
macro_rules! lazy_static {
    ($($(#[$attribute:meta])* $visibility:vis static ref $name:ident: $type:ty = $init:expr;)*) => {
        $(
            #[allow(non_upper_case_globals)]
            $(#[$attribute])*
            $visibility static $name: $crate::LazyLock<$type> = $crate::LazyLock::new(|| $init);
        )*
    };
}

/// Initializes the value now.
#[track_caller]
pub fn initialize<T>(lazy: &LazyLock<T>) {
    LazyLock::force(lazy);
}
