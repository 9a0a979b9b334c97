//! Defines constructors that can run in a child process, and proxies for their results.

use std::sync::Arc;

use labrpc::Service;

use super::{PROCESSES, Process, are_on};
use crate::cluster::node::Node;

/// The limit per run. Two clerks suffice to expose colliding ids, and some tests have 100,000.
const MAX_CLERK_PROCESSES: usize = 4;

pub(super) const IS_LEADER_METHOD: &str = "tester::Node.IsLeader";
pub(super) const DESCRIBE_METHOD: &str = "tester::Node.Describe";

/// Defines a server or clerk constructor. With `LAB_SERVERS=processes`, its body runs in a new
/// process, and the caller gets a proxy. Each argument is an
/// [`Argument`](crate::processes::Argument), and the result is [`Portable`].
///
/// ```
/// # use tester::{Node, Setup};
/// # fn start(_: Setup, _: Option<usize>) -> Box<dyn Node> { unimplemented!() }
/// tester::portable! {
///     /// Makes a server.
///     fn server(setup: Setup, max_raft_state: Option<usize>) -> Box<dyn Node> {
///         start(setup, max_raft_state)
///     }
/// }
///
/// let factory = tester::Factory::new(server);
/// ```
#[macro_export]
macro_rules! portable {
    ($(#[$doc:meta])* $vis:vis fn $name:ident($($arg:ident: $ty:ty),*) -> $made:ty $body:block) => {
        $(#[$doc])*
        $vis fn $name($($arg: $ty),*) -> $made {
            use $crate::processes::Portable;

            fn here($($arg: $ty),*) -> $made $body

            $crate::program! {
                fn $name($($arg: $ty),*) { Portable::serve(here($($arg),*)) }
            }

            match <$made as Portable>::gets_process() {
                true => Portable::stand_in($name($($arg),*)),
                false => here($($arg),*),
            }
        }
    };
}

/// Defines a function that always starts a process, and returns the
/// [`Process`]. The body runs in the child, and returns the child's
/// services. Most harnesses need only [`portable!`](crate::portable!).
#[macro_export]
macro_rules! program {
    ($(#[$doc:meta])* $vis:vis fn $name:ident($($arg:ident: $ty:ty),*) $body:block) => {
        $(#[$doc])*
        $vis fn $name($($arg: $ty),*) -> $crate::processes::Process {
            const NAME: &str = concat!(module_path!(), "::", stringify!($name));

            // The child must find the function without running the test up to this call.
            $crate::processes::ctor! {
                #[ctor(unsafe)]
                fn register() {
                    $crate::processes::register(NAME, |_from| {
                        $(let $arg = <$ty as $crate::processes::Argument>::receive(_from);)*
                        $body
                    });
                }
            }

            #[allow(unused_mut, reason = "a function may have no arguments")]
            let mut to = $crate::processes::Outgoing::default();
            $($crate::processes::Argument::send($arg, &mut to);)*
            $crate::processes::Process::start(NAME, to)
        }
    };
}

/// The result of a [`portable!`](crate::portable!) function.
pub trait Portable {
    /// Returns whether the next value of this type lives in a child.
    fn gets_process() -> bool {
        are_on()
    }

    /// In the child: returns the services through which the proxy uses this value.
    fn serve(self) -> Vec<Service>;

    /// In the test: returns the proxy for the value in this child.
    fn stand_in(process: Process) -> Self;
}

/// Returns the services that a child needs, so that its [`Process`] is a [`Node`]. Those of
/// `node` come first.
pub fn serve_node(node: Arc<dyn Node>) -> Vec<Service> {
    let (mut services, same) = (node.services(), Arc::clone(&node));
    let service = Service::new("tester::Node").method("IsLeader", move |(): ()| node.is_leader());
    services.push(service.method("Describe", move |(): ()| same.describe()));
    services
}

impl Portable for Box<dyn Node> {
    fn serve(self) -> Vec<Service> {
        serve_node(self.into())
    }

    fn stand_in(process: Process) -> Self {
        Box::new(process)
    }
}

/// Counts a clerk, and returns whether it gets a process.
pub fn is_early_clerk() -> bool {
    are_on()
        && PROCESSES.with(|table| {
            table.clerk_count += 1;
            table.clerk_count <= MAX_CLERK_PROCESSES
        })
}
