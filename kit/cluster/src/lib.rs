//! Runs the servers of a key/value lab as processes, with TCP between them and a disk behind
//! each persister. It implements `scripts/lab cluster`. The chapter "Run your
//! store" of the handbook says how to use it.
//!
//! This crate is internal to the kit, and may change in any release.
//!
//! The crate depends on no lab. A binary describes one as a [`Lab`], and calls [`main`]. The same
//! binary then plays three roles:
//!
//! ```text
//! shell ──commands──> supervisor ──starts and kills──> nodes <──> nodes
//!                     with the clerks ──────calls────────^
//! ```
//!
//! A *node* is a process with one server. It syncs all earlier saves before it sends a request or a
//! reply. The shell that starts a cluster is its supervisor, and the nodes exit with it.
//!
//! | file | contents |
//! |---|---|
//! | `lab` | what a lab supplies |
//! | `options`, `escape_args` | the command line, and the commands |
//! | `layout`, `host` | the nodes, their names, their groups and their addresses |
//! | `protocol`, `client`, `node` | the RPCs of a node, their client, and their server |
//! | `identity`, `replace` | rejects a node with the wrong disk, and replaces its data |
//! | `recover` | begins a new cluster from one disk of each group |
//! | `shell` | reads commands, and finds the cluster that runs them |
//! | `data_dir` | the data directory of a cluster |
//! | `supervisor`, `processes` | starts a cluster, and serves other shells |
//! | `cluster`, `clerks`, `status` | runs the commands |
//! | `bench` | load, kills, and the check of the history |

mod bench;
mod clerks;
mod client;
mod cluster;
mod data_dir;
mod escape_args;
mod host;
mod identity;
mod lab;
mod layout;
mod node;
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

pub use client::connect;
pub use lab::{
    Clerk, Config, Controller, Ends, Lab, MakeEnd, Reply, Request, Server, Setup, Sharding,
};
pub use labrpc_socket::Address;

/// Runs the command line. Returns 0 on success, 1 if a command failed, and 2 on a usage error.
pub fn main(lab: &'static Lab) -> ExitCode {
    labrpc::logging::init();
    let mut words = std::env::args_os();
    let program = words.next();
    let words = program.into_iter().chain(escape_args::escape::<options::Options>(words));
    match shell::run(lab, cli::parse(words, 2)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            printing::error_line!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}
