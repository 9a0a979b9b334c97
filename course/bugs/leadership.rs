/// Lets a leader answer reads without the log.
mod leadership {
    use std::sync::Arc;
    use std::thread;
    use std::time::{Duration, Instant};

    use labrpc::{ClientEnd, Service};
    use parking_lot::Mutex;
    use raft::Raft;

    labrpc::service! {
        service Peer = "Leadership" {
            fn term(()) -> u64;
        }
    }

    pub(super) struct Leadership {
        raft: Arc<Raft>,
        /// The latest term in which a read of this server has gone through the log.
        ready: Mutex<u64>,
        /// When each other server has confirmed this server's term.
        confirmed: Mutex<Vec<Option<Instant>>>,
    }

    impl PeerService for Leadership {
        fn term(&self, (): ()) -> u64 {
            self.raft.state().0
        }
    }

    impl Leadership {
        pub(super) fn start(raft: &Arc<Raft>, mut peers: Vec<ClientEnd>, me: usize) -> Arc<Self> {
            peers.remove(me);
            let raft = Arc::clone(raft);
            let confirmed = Mutex::new(vec![None; peers.len()]);
            let leadership = Arc::new(Leadership { raft, ready: Mutex::new(0), confirmed });
            let weak = Arc::downgrade(&leadership);
            thread::spawn(move || {
                while let Some((term, leads)) = weak.upgrade().map(|this| this.raft.state()) {
                    for (peer, end) in peers.iter().enumerate().filter(|_| leads) {
                        let client = PeerClient::new(end.clone());
                        let weak = weak.clone();
                        thread::spawn(move || {
                            if let Some(time) = Self::confirm(|| client.term(&()) == Some(term))
                                && let Some(this) = weak.upgrade()
                            {
                                this.confirmed.lock()[peer] = Some(time);
                            }
                        });
                    }
                    thread::sleep(Duration::from_millis(50));
                }
            });
            leadership
        }

        pub(super) fn service(self: &Arc<Self>) -> Service {
            peer_service(Arc::clone(self))
        }

        /// Reads the server's own state if it is sure to lead, and else reads through the log.
        pub(super) fn read<T, E>(
            &self,
            own: impl FnOnce() -> Option<Result<T, E>>,
            logged: impl FnOnce() -> Result<T, E>,
        ) -> Result<T, E> {
            let (term, leads) = self.raft.state();
            let is_ready = leads && *self.ready.lock() == term;
            if is_ready
                && self.is_sure()
                && let Some(result) = own()
            {
                return result;
            }
            logged().inspect(|_| *self.ready.lock() = term)
        }

        pub(super) fn has_majority_since(&self, time: Instant) -> bool {
            let confirmed = self.confirmed.lock();
            2 * confirmed.iter().filter(|at| **at >= Some(time)).count() >= confirmed.len()
        }
    }
}
