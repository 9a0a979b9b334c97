//! Starts a cluster's nodes on this machine, and serves commands from other terminals.

use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use labrpc_socket::{Address, Listener, Serving};
use labrt::channel::Sender;
use labrt::time::Duration;

use crate::cluster::Cluster;
use crate::data_dir::DataDir;
use crate::host::Host;
use crate::lab::Lab;
use crate::layout::Layout;
use crate::options::{Command, Options};
use crate::processes::Processes;

/// Below the ephemeral ports, so no outgoing connection takes a node's port while it is down.
const PORT_RANGE: (u64, u64) = (20_000, 32_000);

labrpc::service! {
    pub(crate) service Control {
        /// Runs a command with a time limit, and returns its output.
        fn run((Command, Duration)) -> Result<String, String>;
    }
}

/// The owner of a cluster's processes. Dropping it kills them.
pub(crate) struct Supervisor {
    pub(crate) cluster: Arc<Cluster>,
    serving: Option<Serving>,
    _lock: File,
}

impl Supervisor {
    /// Starts the nodes of a locked directory. Succeeds if they can serve at least some keys.
    pub(crate) fn start(lab: &'static Lab, options: &Options, lock: File) -> Result<Self> {
        let dir = DataDir::new(lab, options);
        let size = dir.load_or_init_size(lab, options)?;
        let servers = usize::from(size.group_size);
        let addresses = free_addresses(servers * (1 + usize::from(size.groups)))?;
        let layout = Layout { lab, group_size: servers, addresses, token: Some(new_token()?) };
        let processes = Processes::new(&layout, &dir, options.max_raft_state)?;
        let cluster = Arc::new(Cluster::new(layout.clone(), dir, Some(processes)));
        let supervisor = Supervisor { cluster: Arc::clone(&cluster), serving: None, _lock: lock };
        let timeout = options.timeout;
        start_nodes(&cluster, timeout)?;
        if lab.sharding.is_some() {
            let first = [(1, layout.names(layout.members(1)))].into();
            let timeout = timeout.max(Duration::from_secs(10));
            let joined = cluster.clerks.with_controller(timeout, move |controller| {
                if controller.config().groups.is_empty() {
                    controller.join(&first);
                }
            });
            joined.map_err(|it| cluster.clerk_error(it, timeout)).context("g1 cannot join")?;
        }
        Ok(supervisor)
    }

    /// Lets other shells use the cluster. Sends to `stopped` when one of them has stopped it.
    pub(crate) fn serve(&mut self, stopped: Sender<Result<()>>) -> Result<()> {
        let (cluster, token) = (Arc::clone(&self.cluster), new_token()?);
        let any_port = Address::Tcp((Ipv4Addr::LOCALHOST, 0).into());
        let listener = Listener::bind(&any_port, socket_options(token.clone()));
        let service = Arc::new(CommandHandler { cluster, stopped });
        let server =
            move |_: &_| labrpc::Server::new().with_service(control_service(Arc::clone(&service)));
        let serving = listener?.serve(server);
        let serving = serving.context("cannot start a thread")?;
        self.cluster.data_dir.publish_address(self.serving.insert(serving).address(), &token)
    }
}

/// Fails unless group 0 has a majority and, in a lab with shards, one other group too.
fn start_nodes(cluster: &Cluster, timeout: Duration) -> Result<()> {
    let layout = &cluster.layout;
    let mut nodes = Vec::from_iter(layout.nodes());
    cluster.processes()?.restart(&nodes)?;
    let errors = cluster.await_all_ready(&nodes, timeout);
    nodes.retain(|node| !errors.contains_key(node));
    let down = Vec::from_iter(layout.groups().filter(|&group| !layout.is_majority(group, &nodes)));
    let is_unavailable = down.contains(&0) || down.len() + 1 == layout.groups().len();
    for (node, error) in errors {
        if is_unavailable && down.contains(&layout.group_of(node)) {
            return Err(error);
        }
        printing::error_line!("warning: {error:#}");
    }
    for group in down {
        let name = layout.group_name(group);
        printing::error_line!("warning: {name} has no majority, so it serves no shard");
    }
    Ok(())
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        self.cluster.data_dir.remove_address();
        let _ = self.cluster.run(Command::Stop, Duration::ZERO);
        // The reply to `stop` may still be in flight.
        self.serving.take().into_iter().for_each(|it| it.close(Duration::from_secs(1)));
    }
}

struct CommandHandler {
    cluster: Arc<Cluster>,
    stopped: Sender<Result<()>>,
}

impl ControlService for CommandHandler {
    fn run(&self, (command, timeout): (Command, Duration)) -> Result<String, String> {
        let stops = matches!(command, Command::Stop);
        let output = self.cluster.run(command, timeout);
        if stops {
            self.cluster.data_dir.remove_address();
            // The send fails if the supervisor is already shutting down.
            let _ = self.stopped.send(Ok(()));
        }
        output.map_err(|error| format!("{error:#}"))
    }
}

/// Connects to a data directory's supervisor, if one is listening.
pub(crate) fn connect(dir: &DataDir) -> Option<ControlClient> {
    let (address, token) = dir.published_address()?;
    labrpc_socket::dial(&address, socket_options(token)).ok().map(ControlClient::new)
}

fn socket_options(token: String) -> labrpc_socket::Options {
    // A command or its output can contain a whole value.
    labrpc_socket::Options { token: Some(token), max_frame: 1 << 30, ..Default::default() }
}

/// Returns a secret. Without one, all users of this machine could call the nodes.
fn new_token() -> Result<String> {
    let half = || getrandom::u64().context("cannot generate a token");
    Ok(format!("{:016x}{:016x}", half()?, half()?))
}

fn free_addresses(count: usize) -> Result<Vec<Host>> {
    let first = labrt::rng().between(PORT_RANGE.0, PORT_RANGE.1 - 1000) as u16;
    let addresses = (first..first + 1000).map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    let free = addresses.filter(|address| TcpListener::bind(address).is_ok());
    let free: Vec<Host> = free.take(count).map(Address::Tcp).map(Host::Fixed).collect();
    if free.len() < count {
        bail!("cannot listen at {count} ports of 127.0.0.1 from {first} on");
    }
    Ok(free)
}
