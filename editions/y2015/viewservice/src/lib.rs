//! The view service, which decides which server is the primary (Lab 2A of MIT 6.824
//! in 2013 to 2015).
//!
//! The key/value service of lab 2B keeps its data on two servers. The *primary*
//! answers the clients, and the *backup* has a copy of the data. If the primary
//! fails, the backup takes over. But servers cannot tell a failed server from a
//! slow one, so two servers could both believe that they are the primary. The view
//! service prevents this. It is a single server, which never fails, and only this
//! server decides.
//!
//! A [`View`] names the primary and the backup. Views are numbered: 1, 2, ... An
//! empty name means that there is no such server. View 0 is the view before any
//! server has reported.
//!
//! # The pings
//!
//! Every server *pings* the view service once per [`PING_INTERVAL`]. The reply is
//! the current view. The ping has the number of a view, which tells the view
//! service two things:
//!
//! * The number of the current view: "I know my role in this view, and I have the
//!   data that it needs." The server *confirms* the view.
//! * The number 0: "I have no data." A server that has confirmed a view and then
//!   pings with 0 has restarted, and lost all data.
//!
//! ```text
//!  a                        view service                      b
//!  |--- ping(0) ------------>| view 1: a, none                |
//!  |<------------- view 1 ---|                                |
//!  |--- ping(1) ------------>| a confirms view 1              |
//!  |                         |<------------------- ping(0) ---|
//!  |                         | view 2: a, b                   |
//!  |--- ping(1) ------------>|--- view 2 -------------------->|
//!  |<------------- view 2 ---|                                |
//!  |=============== a sends its data to b ===================>|
//!  |--- ping(2) ------------>| a and b confirm view 2         |
//!  |                         |<------------------- ping(2) ---|
//!  X                         |<------------------- ping(2) ---|
//!                            | no ping from a for 5 intervals |
//!                            | view 3: b, none                |
//! ```
//!
//! # When the view changes
//!
//! A server is *dead* if it has not pinged for [`DEAD_PINGS`] intervals. A new
//! view follows if the primary or the backup dies or restarts, or if there is no
//! backup and another server pings. `succession.rs` has the rules. They keep these
//! invariants:
//!
//! * **One view at a time.** The view does not change until its primary has
//!   confirmed it. So the primary of view `n` knows view `n` before view `n + 1`
//!   exists, and no server misses a view in which it is the primary. If the primary
//!   fails before it confirms, the view never changes again. The service then
//!   stops, rather than lose data.
//! * **The data survives.** Only the primary or the backup of a view can be the
//!   primary of the next view. The backup must have confirmed the view, because a
//!   backup that has not received the data cannot replace the primary.
//! * **Lost data is noticed.** If a primary without a backup restarts, all data is
//!   lost. It remains the primary, but in a new view. The new number tells the
//!   server that it should have data, and that it must not serve without.
//!
//! The second invariant is stricter than the handout, which promotes every backup
//! that pings. With the handout's rule, the primary must confirm a view only after
//! the backup has the data. If the backup dies in between, the service stops
//! although the primary is healthy. With ours, the primary confirms at once.
//!
//! # What is left out
//!
//! The view service is a single point of failure, and it forgets everything when it
//! restarts. Lab 3 replaces it by a group of servers that agree with Paxos.
//!
//! Two servers under the same name look like one server that restarts. The view
//! service cannot tell them apart. It assumes that the pings of a server's earlier
//! incarnation do not arrive after those of the next.
//!
//! # Source files
//!
//! `messages.rs` has the view and the messages, `succession.rs` the rules,
//! `server.rs` the server with its clock, and `clerk.rs` the side of a client. The
//! course's test has nine parts, which build on each other. In `tests/`, each part is
//! a test, which runs the earlier parts first.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

use std::time::Duration;

mod clerk;
mod messages;
mod server;
mod succession;

pub use clerk::Clerk;
pub use messages::{PingArgs, View, ViewServerClient, ViewServerService, view_server_service};
pub use server::ViewServer;

/// The time between two pings of a server.
pub const PING_INTERVAL: Duration = Duration::from_millis(100);

/// A server is dead if it has not pinged for this many intervals.
pub const DEAD_PINGS: u64 = 5;
