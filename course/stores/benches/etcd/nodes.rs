//! Three nodes of kvraft or of etcd on loopback.

use std::fs;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};

use labrt::thread;
use labrt::time::{Duration, Instant};
use tempfile::TempDir;

use crate::grpc::Connection;

const KVRAFT: &str = env!("CARGO_BIN_EXE_kvraft-cluster");

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Store {
    Kvraft,
    Etcd,
}

/// Puts a value, and retries until the put succeeds.
pub(crate) type Put = Box<dyn FnMut(&str, &str) + Send>;

/// Running nodes with a new folder. Dropping them kills them.
pub(crate) struct Nodes {
    store: Store,
    addresses: Vec<SocketAddr>,
    children: Vec<Child>,
    _folder: TempDir,
}

fn joined(addresses: &[SocketAddr], each: impl Fn(usize, SocketAddr) -> String) -> String {
    Vec::from_iter(addresses.iter().enumerate().map(|(node, &it)| each(node, it))).join(",")
}

impl Nodes {
    pub(crate) fn start(store: Store) -> Self {
        let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let ports = 10_000 + labrt::rng().below(9000) as u16..;
        let all = ports.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        let mut addresses = Vec::from_iter(all.filter(|it| TcpListener::bind(it).is_ok()).take(6));
        let inner = addresses.split_off(3);
        let start = |node: usize| {
            let mut command = Command::new(if store == Store::Etcd { "etcd" } else { KVRAFT });
            let arguments = match store {
                Store::Kvraft => {
                    let peers = joined(&addresses, |_, it| it.to_string());
                    format!("node s{node} --supervised --peers {peers} --data .")
                }
                Store::Etcd => format!(
                    "--name s{node} --initial-cluster {} \
                     --listen-client-urls http://{1} --advertise-client-urls http://{1} \
                     --listen-peer-urls http://{2} --initial-advertise-peer-urls http://{2}",
                    joined(&inner, |node, it| format!("s{node}=http://{it}")),
                    addresses[node],
                    inner[node]
                ),
            };
            command.args(arguments.split(' ')).current_dir(folder.path());
            command.env_remove("CLUSTER_TOKEN").stdin(Stdio::piped()).stderr(Stdio::null());
            command.spawn().unwrap_or_else(|error| panic!("cannot start {store:?}: {error}"))
        };
        let children = (0..3).map(start).collect();
        Nodes { store, addresses, children, _folder: folder }
    }

    /// Waits for a leader.
    fn leader(&self) -> usize {
        let metrics = |address| -> io::Result<String> {
            let (mut socket, mut text) = (TcpStream::connect(address)?, String::new());
            socket.write_all(b"GET /metrics HTTP/1.0\r\n\r\n")?;
            socket.read_to_string(&mut text).map(|_| text)
        };
        let begin = Instant::now();
        loop {
            let leader = match self.store {
                Store::Etcd => self.addresses.iter().position(|&address| {
                    metrics(address).is_ok_and(|text| text.contains("\netcd_server_is_leader 1"))
                }),
                Store::Kvraft => {
                    let mut command = Command::new(KVRAFT);
                    command.args([
                        "status",
                        "--peers",
                        &joined(&self.addresses, |_, it| it.to_string()),
                    ]);
                    let status = command.env_remove("CLUSTER_TOKEN").output().unwrap().stdout;
                    let leads = |line: &str| line.split_whitespace().nth(2) == Some("leader");
                    String::from_utf8_lossy(&status).lines().skip(1).position(leads)
                }
            };
            if let Some(leader) = leader {
                return leader;
            }
            assert!(begin.elapsed() < Duration::from_secs(30), "{:?} has no leader", self.store);
            thread::sleep(Duration::from_millis(100));
        }
    }

    /// Returns clients with their own connections. A client of etcd begins at the leader, and
    /// asks the next node after `limit`.
    pub(crate) fn clients(&self, count: usize, limit: Duration) -> Vec<Put> {
        let leader = self.leader();
        let client = |_| -> Put {
            let addresses = self.addresses.clone();
            if self.store == Store::Kvraft {
                let peers = Vec::from_iter(addresses.into_iter().map(cluster::Address::Tcp));
                let clerk = kvraft::Clerk::new(cluster::connect("kvraft", &peers, None));
                return Box::new(move |key, value| clerk.put(key, value));
            }
            let (mut node, mut connection) = (leader, Connection::open(addresses[leader], limit));
            Box::new(move |key, value| {
                while !connection.as_mut().is_ok_and(|it| it.put(key, value).is_ok()) {
                    thread::sleep(Duration::from_millis(5));
                    node = (node + 1) % addresses.len();
                    connection = Connection::open(addresses[node], limit);
                }
            })
        };
        (0..count).map(client).collect()
    }

    /// Kills the leader, and returns the time of the kill.
    pub(crate) fn kill_leader(&mut self) -> Instant {
        let leader = self.leader();
        let now = Instant::now();
        self.children[leader].kill().unwrap();
        self.children[leader].wait().unwrap();
        now
    }

    /// Returns the sum of a number in a file of `/proc` over all nodes.
    fn sum(&self, file: &str, number: impl Fn(&str) -> u64) -> u64 {
        let read = |child: &Child| fs::read_to_string(format!("/proc/{}/{file}", child.id()));
        self.children.iter().map(|it| number(&read(it).expect("this benchmark needs Linux"))).sum()
    }

    /// Returns the CPU time of all nodes so far.
    pub(crate) fn cpu(&self) -> Duration {
        // The fields utime and stime, in hundredths of a second.
        let ticks = |stat: &str| {
            stat.split(' ').skip(13).take(2).map(|it| it.parse::<u64>().unwrap()).sum()
        };
        Duration::from_millis(10 * self.sum("stat", ticks))
    }

    /// Returns the sum of the nodes' peaks of resident memory, in kB.
    pub(crate) fn memory(&self) -> u64 {
        self.sum("status", |status| {
            let mut words = status.split_whitespace().skip_while(|&word| word != "VmHWM:");
            words.nth(1).unwrap().parse().unwrap()
        })
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        for child in &mut self.children {
            let _ = (child.kill(), child.wait());
        }
    }
}
