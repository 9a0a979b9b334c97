//! `mrcoordinator [SOCKET] INPUT...` coordinates a job, and exits when the job is done.
//!
//! Without the argument SOCKET, the coordinator and its workers use a socket that belongs to your
//! user.

// Makes the threads, locks and clocks of `std` run in the simulator.
#[macro_use]
extern crate labstd as std;

use std::error::Error;
use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use labrpc::Server;
use labrpc_socket::{Address, Listener, Options};
use mapreduce::{Coordinator, coordinator_service};

/// The number of reduce tasks.
const N_REDUCE: usize = 10;

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let Err(error) = run(&arguments) {
        printing::error_line!("mrcoordinator: {error}");
        std::process::exit(1);
    }
}

fn run(arguments: &[String]) -> Result<(), Box<dyn Error>> {
    let is_file = |name: &String| Path::new(name).is_file();
    let (address, inputs) = match arguments {
        [] => return Err("usage: mrcoordinator [SOCKET] INPUT...".into()),
        // A missing text is a mistake, not the name of a socket.
        [socket, _, ..] if !is_file(socket) && !socket.ends_with(".txt") => {
            (socket.parse()?, &arguments[1..])
        }
        inputs => match inputs.iter().find(|input| !is_file(input)) {
            Some(missing) => return Err(format!("there is no input file {missing}").into()),
            None => (Address::of_user("5840-mr", "coordinator")?, inputs),
        },
    };
    let listener = Listener::bind(&address, Options::default())?;
    let coordinator = Coordinator::make(inputs.to_vec(), N_REDUCE);
    let handlers = Arc::clone(&coordinator);
    let serving = listener.serve(move |_worker| {
        let service = coordinator_service(Arc::clone(&handlers));
        Server::new().with_service(service)
    })?;
    while !coordinator.done() {
        thread::sleep(Duration::from_secs(1));
    }
    // Wait a little, so that workers that ask for a task now still learn that the job
    // is done.
    thread::sleep(Duration::from_secs(1));
    drop(serving);
    Ok(())
}
