//! Starts and restarts the servers of a cluster from their stable storage.

use std::sync::{Arc, Weak};

use labrpc::Server;
use labrt::storage::Persister;
use labrt::{thread, trace};

use super::leaks::WatchedObject;
use super::node::{Node, Setup, Watch, watch};
use super::{Cluster, description, display_name, events};
use crate::faults::fault_log::IncidentKind;
use crate::rules::monitor::Event;

impl<N: Node> Cluster<N> {
    /// Starts server `i` from its stable storage, but does not connect it. If
    /// the server is alive, this crashes it first.
    pub fn start(&self, i: usize) {
        self.start_with_peers(i, &[]);
    }

    /// Starts server `i` and connects every living server, as in the 2025
    /// course. The ends of dead servers stay disabled. So if a thread of a dead
    /// server still runs, it reaches no server.
    pub fn restart(&self, i: usize) {
        self.start(i);
        self.connect_living();
    }

    /// Restarts server `i` as the labs of 2013 to 2015 do: as in
    /// [`restart`](Self::restart), but its constructor can already call the other servers.
    pub fn restart_connected(&self, i: usize) {
        self.start_with_peers(i, &Vec::from_iter(0..self.n()));
        self.connect_living();
    }

    /// Starts server `i` with its connections to `peers` already enabled.
    fn start_with_peers(&self, i: usize, peers: &[usize]) {
        let construct = self.prepare_start(i, peers);
        thread::on_behalf_of(Some(self.server_id(i)), || self.boot(i, construct()));
    }

    /// Gives server `i` new ends and its storage. Returns the call of its constructor. Make it on
    /// behalf of the server, which then owns the threads that the constructor starts.
    pub(super) fn prepare_start(
        &self,
        i: usize,
        peers: &[usize],
    ) -> impl FnOnce() -> Arc<N> + Send + use<N> {
        self.crash(i);
        let ends = self.wiring.replace_ends(i);
        peers.iter().for_each(|&peer| self.wiring.enable(i, peer, true));
        let persister = self.persisters.with(|saved| Arc::clone(&saved[i]));
        // Watch the storage too, because a thread that outlives the kill usually holds it. With
        // fault injection, the server gets a copy.
        let persister = self.attach_machine(i, persister);
        let storage = watch(&persister);
        let incarnation = self.status.with(|status| {
            status.incarnations[i] += 1;
            status.incarnations[i]
        });
        trace::event(events::Boot { peer: self.server_id(i), incarnation });
        if incarnation > 1 {
            description::note_saved(self.context(), self.server_id(i), &persister);
        }
        self.log_incident(i, IncidentKind::Start);
        if let Some(name) = display_name(&self.names()[i]).filter(|_| incarnation == 1) {
            trace::note(events::Named { peer: self.server_id(i) }, || name.to_owned());
        }
        let name = display_name(&self.names()[i]).map_or_default(|name| format!(" as {name}"));
        log::info!(
            target: "TEST", "S{} boots{name}, incarnation {incarnation}", self.server_id(i)
        );
        self.watch_for_leaks(i, incarnation, [storage]);
        let factory = Arc::clone(&self.factory);
        let make = move || Arc::new(factory(Setup { ends, me: i, persister, incarnation }));
        let context = self.context().clone();
        let name = format!("S{}", self.server_id(i));
        // A restarted server may wait for its peers, as in diskv.
        move || context.report().construct(&name, incarnation > 1, make)
    }

    /// If the test has faults, puts server `i` on a new machine. Returns the server's storage.
    fn attach_machine(&self, i: usize, disk: Arc<Persister>) -> Arc<Persister> {
        let Some(faults) = self.context().faults() else { return disk };
        let (machine, storage) = faults.boot(self.server_id(i), disk);
        let (network, wiring) = (self.network().clone(), self.wiring());
        machine.on_failure(move || {
            trace::note(events::Stopping { peer: wiring.server_id(i) }, String::new);
            trace::note(events::MachineFails { peer: wiring.server_id(i) }, String::new);
            network.delete_server(wiring.servers()[i].clone());
            (0..wiring.servers().len()).for_each(|peer| wiring.enable(i, peer, false));
        });
        self.machines.with(|machines| machines[i] = Some(machine));
        Arc::new(storage)
    }

    /// Adds a new server to the network. Call this on behalf of the server.
    pub(super) fn boot(&self, i: usize, node: Arc<N>) {
        let incarnation = self.status.with(|status| status.incarnations[i]);
        crate::processes::require_process(self.server_id(i));
        let object: Weak<N> = Arc::downgrade(&node);
        self.watch_for_leaks(i, incarnation, node.watch().into_iter().chain([object as Watch]));
        let is_first = self.status.with(|status| status.incarnations.iter().sum::<u64>() == 1);
        if let Some(name) = node.replica_rule().filter(|_| is_first) {
            self.compare_replicas(name);
        }
        self.nodes.with(|nodes| nodes[i] = Some(Arc::clone(&node)));
        self.status.with(|status| status.alive[i] = true);
        trace::note(events::Started { peer: self.server_id(i) }, String::new);
        self.notify_monitors(i, Event::Boot);
        // Join the network last, so that the harness knows the server before any request arrives.
        let machine = self.machine(i);
        let network = self.network().clone();
        let name = self.names()[i].clone();
        node.offer_services(Box::new(move |services| {
            let server = services.into_iter().fold(Server::new(), Server::with_service);
            // The machine may have failed while the constructor was saving.
            if !machine.is_some_and(|machine| machine.has_failed()) {
                network.add_server(name, server);
            }
        }));
    }

    /// Registers objects that must be freed by the end of the test.
    fn watch_for_leaks(
        &self,
        server: usize,
        incarnation: u64,
        watches: impl IntoIterator<Item = Watch>,
    ) {
        let new =
            watches.into_iter().map(|weak_ref| WatchedObject { server, incarnation, weak_ref });
        self.leak_watches.with(|watched| watched.extend(new));
    }
}
