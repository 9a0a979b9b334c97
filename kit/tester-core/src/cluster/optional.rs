//! Calls a server's optional methods, such as `describe`. A student's own method
//! may have the same name with a different signature, and must still compile.
//!
//! This relies on two rules of method resolution: inherent methods take precedence over trait
//! methods, and a `self` method whose bounds hold wins over a `&self` one (autoref specialization).

use std::borrow::Borrow;
use std::sync::Arc;

use crate::rules::Show;

/// Calls an optional method of a server, if the server has it with the right signature. The
/// receiver may be `&self` or `self: &Arc<Self>`. `server` is an `&Arc<Server>`.
///
/// | call | result |
/// |---|---|
/// | `optional!(describe, Server, server)` | the description; `None` if it is missing or empty |
/// | `optional!(name as describe, Server, server)` | the same for a method with another name |
/// | `optional!(show_replica, Server, server, show)` | nothing |
/// | `optional!(view, Server, server, lab, View, Shown)` | the view, or else a `None::<Shown>` |
///
/// The tests read the fields of a view, which no bound can require. So `view` counts only if the
/// crate `lab` exports a type `View` of the same size as the tests' own `View`.
#[macro_export]
macro_rules! optional {
    (view, $type:ty, $server:expr, $lab:ident, $view:ty, $shown:ty) => {{
        #[allow(dead_code, reason = "the method of the server takes precedence")]
        trait Missing {
            fn view(&self) -> Option<$shown> {
                None
            }
        }
        impl Missing for $type {}
        impl Missing for () {}

        #[allow(dead_code, unused_imports, reason = "the lab's type hides this one")]
        const SIZE: usize = {
            struct View;
            // `use raft::*` would be ambiguous if the crate `raft` has a public module `raft`.
            use $lab as __lab;
            {
                use __lab::*;
                ::core::mem::size_of::<View>()
            }
        };
        $crate::optional::If::<{ SIZE == size_of::<$view>() }>::then($server).view()
    }};
    ($method:ident, $($rest:tt)+) => { $crate::optional!($method as $method, $($rest)+) };
    ($method:ident as $like:ident, $type:ty, $server:expr $(, $argument:expr)?) => {{
        #[allow(dead_code, reason = "the method of the server takes precedence")]
        trait Missing {
            fn $method() {}
        }
        impl Missing for $type {}

        #[allow(unused_imports, reason = "only one of them applies")]
        use $crate::optional::{Describes as _, HasPeer as _, Ignored as _, ShowsReplica as _};
        $crate::optional::Method(<$type>::$method, $server).$like($($argument)?)
    }};
}

/// A method with any signature, and its server.
pub struct Method<'a, F, S>(pub F, pub &'a Arc<S>);

/// A `describe` with the right signature.
pub trait Describes<Receiver> {
    /// Calls the method. An empty description counts as none.
    fn describe(self) -> Option<String>;
}

impl<'a, F, S, Receiver: 'a> Describes<Receiver> for Method<'a, F, S>
where
    F: FnOnce(&'a Receiver) -> String,
    Arc<S>: Borrow<Receiver>,
{
    fn describe(self) -> Option<String> {
        let Method(describe, server) = self;
        let description = describe(server.borrow());
        (!description.is_empty()).then_some(description)
    }
}

/// A `show_replica` with the right signature.
pub trait ShowsReplica<'a, Receiver> {
    /// Calls the method.
    fn show_replica(self, show: Show<'a>);
}

impl<'a, F, S, Receiver: 'a, Unused> ShowsReplica<'a, Receiver> for Method<'a, F, S>
where
    F: FnOnce(&'a Receiver, Show<'a>) -> Unused,
    Arc<S>: Borrow<Receiver>,
{
    fn show_replica(self, show: Show<'a>) {
        let Method(show_replica, server) = self;
        show_replica(server.borrow(), show);
    }
}

/// A method that returns a server's consensus peer, such as `shown_raft`.
#[doc(hidden)]
pub trait HasPeer<'a, Receiver, Peer> {
    fn peer(self) -> Option<&'a Arc<Peer>>;
}

impl<'a, F, S, Receiver: 'a, Peer: 'a> HasPeer<'a, Receiver, Peer> for Method<'a, F, S>
where
    F: FnOnce(&'a Receiver) -> &'a Arc<Peer>,
    Arc<S>: Borrow<Receiver>,
{
    fn peer(self) -> Option<&'a Arc<Peer>> {
        let Method(peer, server) = self;
        Some(peer(server.borrow()))
    }
}

/// A method with any other signature.
pub trait Ignored {
    /// Gives no description.
    fn describe(&self) -> Option<String> {
        None
    }

    /// Shows nothing.
    fn show_replica(&self, _: Show<'_>) {}

    /// Gives no peer.
    fn peer(&self) -> Option<&'static Arc<()>> {
        None
    }
}

impl<F, S> Ignored for Method<'_, F, S> {}

/// Chooses between a value and `()` at compile time.
pub struct If<const CONDITION: bool>;

impl If<true> {
    /// Returns the value.
    pub fn then<T>(value: T) -> T {
        value
    }
}

impl If<false> {
    /// Drops the value.
    pub fn then<T>(_: T) {}
}
