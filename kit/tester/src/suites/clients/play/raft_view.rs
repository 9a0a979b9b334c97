//! Draws the Raft below a key/value server, if the server has the optional method `shown_raft`.

use std::any::type_name;
use std::fmt::Debug;
use std::marker::PhantomData;

use crate::Node;
use crate::scenario::{Entry, Party, Status};

/// A wrong view may have any snapshot index, so the picture of a log ends here.
const MAX_INDEX: u64 = 10_000;

/// Returns the view of a server's Raft. [`read_raft!`](crate::read_raft) makes such a function.
pub type ReadRaft = fn(&dyn Node) -> Option<RaftView>;

/// The fields of the `View` of the crate under test.
#[derive(Debug, Default)]
pub struct RaftView {
    /// Figure 2's `currentTerm`.
    pub term: u64,
    /// Figure 2's `votedFor`.
    pub voted_for: Option<usize>,
    /// Whether the server believes that it is the leader.
    pub is_leader: bool,
    /// The index of the snapshot's last entry.
    pub snapshot_index: u64,
    /// The term of that entry.
    pub snapshot_term: u64,
    /// The terms of the entries after the snapshot.
    pub terms: Vec<u64>,
    /// Figure 2's `commitIndex`.
    pub commit_index: u64,
}

/// Returns a [`ReadRaft`] for the [`node!`](crate::node!) of a server type.
///
/// A lab may rename or drop its dependency `raft`, so the type of its Raft comes from `shown_raft`.
#[macro_export]
macro_rules! read_raft {
    ($type:ty) => {
        |node| {
            #[allow(unused_imports, reason = "only one of them applies")]
            use $crate::clients::play::{IgnoresView as _, ReadsView as _, ViewCall};

            #[allow(dead_code, reason = "the method of the Raft takes precedence")]
            trait Missing {
                fn view(&self) {}
            }
            impl<T> Missing for T {}

            let server = node.watch().pop()?.upgrade()?.downcast::<$type>().ok()?;
            let peer = $crate::unstable::optional!(shown_raft as peer, $type, &server)?;
            // `view` may take `self: &Arc<Self>` or `&self`.
            ViewCall::new(|| peer.view())
                .read()
                .or_else(|| ViewCall::new(|| ::std::sync::Arc::as_ref(peer).view()).read())
        }
    };
}

/// A call of a Raft's `view`, which is made only if it returns an `Option<View>`. An older Raft may
/// have its own method of that name, which returns something else, or waits for a lock.
///
/// As in [`optional!`](crate::unstable::optional!), a `self` method whose bounds hold wins over a `&self` one.
#[doc(hidden)]
#[derive(Debug)]
pub struct ViewCall<F, Output>(F, PhantomData<Output>);

impl<F: FnOnce() -> Output, Output> ViewCall<F, Output> {
    pub fn new(view: F) -> Self {
        ViewCall(view, PhantomData)
    }
}

#[doc(hidden)]
pub trait ReadsView {
    fn read(self) -> Option<RaftView>;
}

impl<F: FnOnce() -> Option<V>, V: Debug> ReadsView for ViewCall<F, Option<V>> {
    fn read(self) -> Option<RaftView> {
        if !type_name::<V>().ends_with("::View") {
            return None;
        }
        // No bound can require a field, so `view.term` would not compile with every `V`.
        RaftView::parse(&format!("{:?}", self.0()?))
    }
}

#[doc(hidden)]
pub trait IgnoresView {
    fn read(&self) -> Option<RaftView> {
        None
    }
}

impl<F, Output> IgnoresView for ViewCall<F, Output> {}

impl RaftView {
    /// Reads the derived `Debug` text of a `View`. Returns `None` if it has different fields.
    fn parse(text: &str) -> Option<Self> {
        let fields = record::description::fields(text);
        let field = |name: &str| Some(fields.iter().find(|field| field.0 == name)?.1);
        let number = |name: &str| field(name)?.parse().ok();
        let terms = record::description::children(field("terms")?);
        let vote = record::description::children(field("voted_for")?);
        Some(RaftView {
            term: number("term")?,
            voted_for: vote.first().and_then(|(_, server)| server.parse().ok()),
            is_leader: field("is_leader")?.parse().ok()?,
            snapshot_index: number("snapshot_index")?,
            snapshot_term: number("snapshot_term")?,
            terms: terms.iter().map(|(_, term)| term.parse().ok()).collect::<Option<_>>()?,
            commit_index: number("commit_index")?,
        })
    }

    /// Sets a party's term, role and log. `applied` is the last index that its service has applied.
    pub(super) fn paint(&self, party: &mut Party, applied: u64) {
        party.epoch = Some(self.term);
        party.leads = self.is_leader;
        let role = if self.is_leader { "leads " } else { "" };
        party.caption.push(format!("{role}term {}", self.term));
        for index in 1..=self.snapshot_index.min(MAX_INDEX) {
            let epoch = (index == self.snapshot_index).then_some(self.snapshot_term);
            party.log.push(Entry { epoch, text: String::new(), status: Status::Snapshot });
        }
        for (index, &term) in (self.snapshot_index.saturating_add(1)..=MAX_INDEX).zip(&self.terms) {
            let status = if index <= applied {
                Status::Applied
            } else if index <= self.commit_index {
                Status::Committed
            } else {
                Status::Stored
            };
            party.log.push(Entry { epoch: Some(term), text: String::new(), status });
        }
    }
}
