//! What a lab gets under the name `lazy_static`. As with labstd's `LazyLock`, every simulation
//! makes values of its own. A static has no type of its own, so `derive` on it does not compile.

#[doc(hidden)]
pub use labrt::sync::LazyLock;

/// Declares statics that are made when a run first uses them.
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

/// Makes the value now.
#[track_caller]
pub fn initialize<T>(lazy: &LazyLock<T>) {
    LazyLock::force(lazy);
}
