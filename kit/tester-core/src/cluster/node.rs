//! The [`Node`] trait, through which the tester controls a server under test.

use std::any::Any;
use std::sync::{Arc, Weak};

use labrpc::{ClientEnd, Service};
use labrt::storage::Persister;

use crate::rules::Show;

/// A weak reference that shows whether an object is still alive.
pub type Watch = Weak<dyn Any + Send + Sync>;

/// Watches the object that `shared` holds.
pub fn watch<T: Any + Send + Sync>(shared: &Arc<T>) -> Watch {
    let watch: Weak<T> = Arc::downgrade(shared);
    watch
}

/// One server of a cluster. A lab's tests implement this trait on a newtype, usually
/// with [`node!`](crate::node!).
///
/// The cluster holds no lock while it calls these methods. So a server under
/// test that blocks in a method does not block the harness.
pub trait Node: Send + Sync + 'static {
    /// The services that other servers and clerks call on this server.
    fn services(&self) -> Vec<Service>;

    /// Calls `listen` with the services when the server is ready, which may be after this call has
    /// returned. Until then, calls to the server fail.
    fn offer_services(&self, listen: Box<dyn FnOnce(Vec<Service>) + Send>) {
        listen(self.services());
    }

    /// Stops the server permanently. Returns immediately; the server's threads
    /// end soon after.
    fn kill(&self);

    /// Returns whether the server believes that it is the leader now. For a report, the tester
    /// also asks [replicas](Self::replica_rule) between two steps, unless they would have to wait.
    fn is_leader(&self) -> bool;

    /// Returns whether this node stands for a server whose constructor has not returned yet.
    fn is_starting(&self) -> bool {
        false
    }

    /// The objects that must be freed after the server is killed: usually the lab's server object,
    /// which a stray timer or thread can leak. The cluster always watches the node itself.
    fn watch(&self) -> Vec<Watch> {
        Vec::new()
    }

    /// Describes the server's state for the failure report, in one line of
    /// `key=value` pairs.
    ///
    /// The tester calls this method after the run, and `lab explain` between its
    /// steps. Threads have then stopped in the middle of their work, and may hold
    /// locks. So this method must not wait. Read a locked value with `try_lock`,
    /// and say in the description if the lock is held. Nothing that this method does
    /// with locks or the clock has an effect on a simulated run.
    fn describe(&self) -> Option<String> {
        None
    }

    /// Describes the server's consensus peer, like [`describe`](Self::describe). A report shows it
    /// if the server's own state is locked at the end, as while a handler waits for Paxos.
    fn describe_peer(&self) -> Option<String> {
        None
    }

    /// If the servers of the cluster are replicas, returns the name of the [rule](crate::rules)
    /// that they have the same state at the same index of their log.
    fn replica_rule(&self) -> Option<&'static str> {
        None
    }

    /// Calls `show` with the last index that the server has applied, and with the state that all
    /// replicas share. Does nothing if they are locked.
    fn show_replica(&self, show: Show<'_>) {
        let _ = show;
    }
}

/// Defines a newtype of an `Arc` of a server, and implements [`Node`] for it with the
/// server's own methods of the same names.
///
/// ```
/// # use std::sync::Arc;
/// # use labrpc::Service;
/// struct PingServer;
///
/// impl PingServer {
///     fn services(&self) -> Vec<Service> {
///         vec![Service::new("Ping").method("Ping", |(): ()| ())]
///     }
/// }
///
/// tester::node! {
///     /// A server of the cluster.
///     struct PingNode(PingServer) without kill, is_leader;
/// }
///
/// let node = PingNode(Arc::new(PingServer));
/// assert_eq!(tester::Node::services(&node).len(), 1);
/// ```
///
/// The server needs the methods `services`, `kill` and `is_leader`. After `without`,
/// list those that it does not need: `kill` then does nothing, and `is_leader` is
/// always false. The methods `describe` and `describe_peer`, which return a `String`, are always
/// [optional](crate::optional!).
///
/// For replicas, end with `replicas "the name of a rule";`. If the server has the method
/// `show_replica(&self, show: impl FnOnce(u64, &dyn Debug))`, the tester then compares their states.
#[macro_export]
macro_rules! node {
    ($(#[$doc:meta])* $vis:vis struct $node:ident($server:ty) $(without $($missing:ident),+)?;
        $(replicas $rule:literal;)?) => {
        $(#[$doc])*
        $vis struct $node(std::sync::Arc<$server>);

        const _: () = {
            /// If the server's own `impl` block has a method of the same name, Rust calls that
            /// method instead.
            #[allow(dead_code, reason = "the methods of the server take precedence")]
            trait Optional {
                $($($crate::node!(@default $missing);)+)?
            }

            impl Optional for $server {}

            impl $crate::Node for $node {
                fn services(&self) -> Vec<labrpc::Service> {
                    self.0.services()
                }

                fn kill(&self) {
                    self.0.kill();
                }

                fn is_leader(&self) -> bool {
                    self.0.is_leader()
                }

                fn watch(&self) -> Vec<$crate::Watch> {
                    vec![$crate::watch(&self.0)]
                }

                fn describe(&self) -> Option<String> {
                    $crate::optional!(describe, $server, &self.0)
                }

                fn describe_peer(&self) -> Option<String> {
                    $crate::optional!(describe_peer as describe, $server, &self.0)
                }

                $(
                    fn replica_rule(&self) -> Option<&'static str> {
                        Some($rule)
                    }

                    fn show_replica(&self, show: $crate::rules::Show<'_>) {
                        $crate::optional!(show_replica, $server, &self.0, show);
                    }
                )?
            }
        };
    };
    (@default kill) => {
        fn kill(&self) {}
    };
    (@default is_leader) => {
        fn is_leader(&self) -> bool {
            false
        }
    };
}

impl<N: Node + ?Sized> Node for Box<N> {
    fn offer_services(&self, listen: Box<dyn FnOnce(Vec<Service>) + Send>) {
        (**self).offer_services(listen);
    }

    fn services(&self) -> Vec<Service> {
        N::services(self)
    }

    fn kill(&self) {
        N::kill(self);
    }

    fn is_leader(&self) -> bool {
        N::is_leader(self)
    }

    fn is_starting(&self) -> bool {
        N::is_starting(self)
    }

    fn watch(&self) -> Vec<Watch> {
        N::watch(self)
    }

    fn describe(&self) -> Option<String> {
        N::describe(self)
    }

    fn describe_peer(&self) -> Option<String> {
        N::describe_peer(self)
    }

    fn replica_rule(&self) -> Option<&'static str> {
        N::replica_rule(self)
    }

    fn show_replica(&self, show: Show<'_>) {
        N::show_replica(self, show);
    }
}

/// The data that the cluster passes to a server when the server starts.
#[derive(Debug)]
pub struct Setup {
    /// One end to each server, in order; `ends[me]` leads to the server itself.
    pub ends: Vec<ClientEnd>,
    /// This server's index in `ends`.
    pub me: usize,
    /// The server's stable storage, with the data that earlier incarnations saved.
    pub persister: Arc<Persister>,
    /// The number of starts of this server, including this start: 1, 2, ...
    pub incarnation: u64,
}
