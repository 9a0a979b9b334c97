//! Nodes that are started by hand with `--peers`, each with a data folder of its own.

use std::fs::{self, File};
use std::net::TcpListener;
use std::process::{Child, Stdio};

use tempfile::TempDir;

use crate::support::{Store, eventually};

pub(crate) struct Machines {
    pub(crate) names: &'static [&'static str],
    pub(crate) stores: Vec<Store>,
    pub(crate) addresses: Vec<String>,
    children: Vec<Option<Child>>,
    /// The stderr file of each node. A pipe would fill up, and block the node.
    logs: TempDir,
}

impl Machines {
    /// Prepares the machines, and starts no node.
    pub(crate) fn new(program: &'static str, names: &'static [&'static str]) -> Self {
        // Outgoing connections do not take these ports.
        let ports = (10_000 + labrt::rng().below(9000)..).map(|port| format!("127.0.0.1:{port}"));
        let free = ports.filter(|it| TcpListener::bind(it).is_ok());
        let addresses = Vec::from_iter(free.take(names.len()));
        let servers = names.iter().filter(|name| name[..1] == names[0][..1]).count();
        // A unique token keeps these nodes from connecting to those of a different test.
        let token = labrt::rng().next_u64().to_string();
        let store = |_| {
            let mut store = Store::new(program);
            store.options = format!("--servers {servers} --peers {}", addresses.join(","));
            store.token = Some(token.clone());
            store
        };
        let stores = names.iter().map(store).collect();
        let children = names.iter().map(|_| None).collect();
        Machines { names, stores, addresses, children, logs: tempfile::tempdir().unwrap() }
    }

    /// Starts these nodes, first killing any that are running.
    pub(crate) fn start(&mut self, nodes: &[usize]) {
        self.kill(nodes);
        for &node in nodes {
            // Such a node ends with this test, even if the test is killed.
            let line = format!("node {} --supervised", self.names[node]);
            let log = File::create(self.logs.path().join(self.names[node])).unwrap();
            let child = self.stores[node].command(&line).stdout(Stdio::null()).stderr(log).spawn();
            self.children[node] = Some(child.unwrap());
        }
    }

    pub(crate) fn kill(&mut self, nodes: &[usize]) {
        for mut child in nodes.iter().filter_map(|&node| self.children[node].take()) {
            child.kill().unwrap();
            child.wait().unwrap();
        }
    }

    /// Sends a signal, such as `-STOP`, to a node.
    #[cfg(unix)]
    pub(crate) fn signal(&self, node: usize, signal: &str) {
        let line = format!("kill {signal} {}", self.children[node].as_ref().unwrap().id());
        assert!(std::process::Command::new("sh").args(["-c", &line]).status().unwrap().success());
    }

    /// Waits until a node leads, and returns it.
    pub(crate) fn leader(&self) -> usize {
        let mut leader = None;
        eventually("a node leads", || {
            leader =
                self.client().ok("status").lines().skip(1).position(|it| it.contains("leader"));
            leader.is_some()
        });
        leader.unwrap()
    }

    /// Waits until a node stops by itself, and returns its last line.
    #[track_caller]
    pub(crate) fn last_words(&mut self, node: usize) -> String {
        let child = self.children[node].as_mut().unwrap();
        eventually("the node stops", || child.try_wait().unwrap().is_some());
        assert_eq!(child.wait().unwrap().code(), Some(1));
        let errors = fs::read_to_string(self.logs.path().join(self.names[node])).unwrap();
        self.stores[node].shortened(errors.lines().last().unwrap())
    }

    /// Returns the machine that sends the commands.
    pub(crate) fn client(&self) -> &Store {
        &self.stores[0]
    }

    /// Waits until the output of `status` contains `text` exactly `count` times.
    #[track_caller]
    pub(crate) fn await_status(&self, text: &str, count: usize) {
        eventually(text, || self.client().ok("status --timeout 0").matches(text).count() == count);
    }
}

impl Drop for Machines {
    fn drop(&mut self) {
        self.kill(&Vec::from_iter(0..self.names.len()));
    }
}
