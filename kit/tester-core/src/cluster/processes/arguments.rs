//! Passes a constructor's arguments to a server process. Data is copied; client ends and storage
//! stay in the test's process, and the child gets proxies for them.

use std::sync::Arc;

use bytes::Bytes;
use labrpc::{ClientEnd, Service, codec};
use labrt::storage::{Change, Persister, SaveObserver};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::socket::{Address, Connection, Message, direct_end};
use crate::cluster::node::Setup;
use crate::run::locks::Shared;

type MakeEnd = Arc<dyn Fn(&str) -> ClientEnd + Send + Sync>;

/// An argument of a [`portable!`](crate::portable!) function.
pub trait Argument {
    /// Adds this value to the arguments of a child.
    fn send(self, to: &mut Outgoing);

    /// Reads back what [`send`](Self::send) added, in the same order.
    fn receive(from: &mut Incoming) -> Self;
}

/// The arguments of a child, in the test's process. At most one of them is a [`Setup`], and at
/// most one makes ends from names.
#[derive(Default)]
pub struct Outgoing {
    pub(super) values: Vec<Bytes>,
    pub(super) ends: Vec<ClientEnd>,
    pub(super) make_end: Option<MakeEnd>,
    pub(super) persister: Option<Arc<Persister>>,
}

impl Outgoing {
    /// Appends a serializable value.
    pub fn value<T: Serialize>(&mut self, value: &T) {
        self.values.push(codec::encode(value).into());
    }

    /// Adds a service that the child calls directly, through a [`ClientEnd`] outside the network.
    pub fn service(&mut self, service: Service) {
        direct_end(vec![service]).send(self);
    }
}

/// The arguments of a child, in the child.
pub struct Incoming {
    pub(super) values: std::vec::IntoIter<Bytes>,
    pub(super) link: Arc<Connection>,
}

impl Incoming {
    /// Deserializes the next value.
    ///
    /// # Panics
    ///
    /// If the test has added something else at this position.
    pub fn value<T: DeserializeOwned>(&mut self) -> T {
        let bytes = self.values.next().expect("the child takes only what the test has added");
        codec::decode(&bytes).expect("the child takes the arguments in their order")
    }
}

macro_rules! impl_by_value {
    ($($type:ty),+) => {$(
        impl Argument for $type {
            fn send(self, to: &mut Outgoing) {
                to.value(&self);
            }

            fn receive(from: &mut Incoming) -> Self {
                from.value()
            }
        }
    )+};
}

impl_by_value!(u64, usize, Option<usize>);

impl Argument for ClientEnd {
    fn send(self, to: &mut Outgoing) {
        to.ends.len().send(to);
        to.ends.push(self);
    }

    fn receive(from: &mut Incoming) -> Self {
        let number = from.value();
        from.link.client_end(Address::EndByIndex(number))
    }
}

impl Argument for Vec<ClientEnd> {
    fn send(self, to: &mut Outgoing) {
        self.len().send(to);
        self.into_iter().for_each(|end| end.send(to));
    }

    fn receive(from: &mut Incoming) -> Self {
        (0..usize::receive(from)).map(|_| ClientEnd::receive(from)).collect()
    }
}

impl Argument for MakeEnd {
    fn send(self, to: &mut Outgoing) {
        assert!(to.make_end.replace(self).is_none(), "a child has one function that makes ends");
    }

    fn receive(from: &mut Incoming) -> Self {
        let link = Arc::clone(&from.link);
        Arc::new(move |name| link.client_end(Address::EndByName(name.to_owned())))
    }
}

impl Argument for Setup {
    fn send(self, to: &mut Outgoing) {
        let Setup { ends, me, persister, incarnation } = self;
        let mut head = persister.raft_state();
        let log = head.split_off(head.len() - persister.log_size());
        [head, log, persister.snapshot()].iter().for_each(|bytes| to.value(bytes));
        assert!(to.persister.replace(persister).is_none(), "a child has one storage");
        ends.send(to);
        me.send(to);
        incarnation.send(to);
    }

    fn receive(from: &mut Incoming) -> Self {
        let [head, log, snapshot]: [Bytes; 3] = [(); 3].map(|()| from.value());
        let persister = Arc::new(Persister::new());
        persister.save_delta(&head, 0, Some(snapshot.clone()), |new| new.extend_from_slice(&log));
        let link = Arc::clone(&from.link);
        persister.observe(Arc::new(SaveForwarder { link, snapshot: Shared::new(snapshot) }));
        Setup { ends: Vec::receive(from), me: from.value(), persister, incarnation: from.value() }
    }
}

/// Sends the saves of a child to the test.
struct SaveForwarder {
    link: Arc<Connection>,
    /// The snapshot last sent to the test. Most servers pass the same one with every save.
    snapshot: Shared<Bytes>,
}

impl SaveObserver for SaveForwarder {
    fn before(&self, _: &Change<'_>) {}

    fn after(&self, change: &Change<'_>) {
        let is_new = |new: &Bytes| {
            let old = self.snapshot.with(|old| std::mem::replace(old, new.clone()));
            !std::ptr::eq(&old[..], &new[..]) && old != *new
        };
        let [head, appended] = [change.head, change.appended].map(Bytes::copy_from_slice);
        let snapshot = change.snapshot.cloned().filter(is_new);
        self.link.send(&Message::Save(head, change.kept, appended, snapshot));
    }
}
