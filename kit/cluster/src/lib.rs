//! Runs the servers of a key/value lab as processes, with TCP between them and a disk behind
//! each persister. It implements `scripts/lab cluster`. The chapter "Run your
//! store" of the handbook says how to use it.
//!
//! The crate depends on no lab. A binary describes one as a [`Lab`], and calls [`main`]. The same
//! binary then plays three roles:
//!
//! ```text
//! shell ──commands──> supervisor ──starts and kills──> nodes <──> nodes
//!                     with the clerks ──────calls────────^
//! ```
//!
//! A *node* is a process with one server. Nothing leaves a node, neither a request nor a reply,
//! before the saves that came before it are synced. The shell that starts a cluster is its
//! supervisor, and the nodes end with it.
//!
//! | file | contents |
//! |---|---|
//! | `lab` | what a lab supplies |
//! | `options`, `operands` | the command line, and the commands |
//! | `layout`, `host` | the nodes, their names, their groups and their addresses |
//! | `protocol`, `link`, `node` | the calls to a node, their sender, and their receiver |
//! | `identity`, `replace` | rejects a node with the wrong disk, and replaces its data |
//! | `recover` | begins a new cluster from one disk of each group |
//! | `shell` | reads commands, and finds the cluster that runs them |
//! | `home` | the folder of a cluster |
//! | `supervisor`, `processes` | starts a cluster, and serves other shells |
//! | `cluster`, `clerks`, `status` | runs the commands |
//! | `bench` | load, kills, and the check of the history |

mod bench;
mod clerks;
mod cluster;
mod home;
mod host;
mod identity;
mod lab;
mod layout;
mod link;
mod node;
mod operands;
mod options;
mod platform;
mod processes;
mod protocol;
mod recover;
mod replace;
mod shell;
mod status;
mod supervisor;
#[cfg(test)]
mod tests;

use std::process::ExitCode;

pub use lab::{
    Clerk, Config, Controller, Ends, Lab, MakeEnd, Reply, Request, Server, Setup, Sharding,
};
pub use labrpc_socket::Address;
pub use link::connect;

/// Runs the program. Its exit status is 0 after success, 1 if a command has failed, and 2 if the
/// command line is wrong.
pub fn main(lab: &'static Lab) -> ExitCode {
    labrpc::logging::init();
    let mut words = std::env::args_os();
    let program = words.next();
    let words = program.into_iter().chain(operands::protect::<options::Options>(words));
    match shell::run(lab, arguments::parse(words, 2)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            printing::error_line!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}
