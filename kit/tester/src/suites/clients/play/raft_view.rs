//! Draws the Raft below a key/value server, if the server has the optional method `shown_raft`.

use crate::Node;
use crate::scenario::{Entry, Party, Status};

/// A wrong view may have any snapshot index, so the picture of a log ends here.
const MAX_INDEX: u64 = 10_000;

/// Returns the view of a server's Raft. [`read_raft!`](crate::read_raft) makes such a function.
pub type ReadRaft = fn(&dyn Node) -> Option<RaftView>;

/// The fields of the `View` of the crate under test.
#[derive(Debug, Default)]
pub struct RaftView {
    pub term: u64,
    pub voted_for: Option<usize>,
    pub is_leader: bool,
    pub snapshot_index: u64,
    pub snapshot_term: u64,
    pub terms: Vec<u64>,
    pub commit_index: u64,
}

/// Returns a [`ReadRaft`] for the [`node!`](crate::node!) of a server type.
///
/// A lab may rename or drop its dependency `raft`, so the type of its Raft comes from `shown_raft`.
/// As in [`optional!`](crate::optional!), `view` counts only if its result has the expected size.
#[doc(hidden)]
#[macro_export]
macro_rules! read_raft {
    ($type:ty) => {
        |node| {
            let server = node.watch().pop()?.upgrade()?.downcast::<$type>().ok()?;
            // `view` may take `self: &Arc<Self>` or `&self`.
            $crate::read_raft!($type, &server, ::std::convert::identity)
                .or_else(|| $crate::read_raft!($type, &server, ::std::sync::Arc::as_ref))
        }
    };
    ($type:ty, $server:expr, $receiver:path) => {{
        use $crate::clients::play::RaftView;

        #[allow(dead_code, reason = "the method of the Raft takes precedence")]
        trait Missing {
            fn view(&self) -> Option<RaftView> {
                None
            }
        }
        impl<T> Missing for T {}

        const HAS_VIEW: bool = size_of::<Option<Option<RaftView>>>()
            == $crate::optional::size_of_result(&|server: &'static ::std::sync::Arc<$type>| {
                Some($receiver($crate::optional!(shown_raft as peer, $type, server)?).view())
            });
        $crate::optional!(shown_raft as peer, $type, $server).and_then(|peer| {
            let view = $crate::optional::If::<HAS_VIEW>::then($receiver(peer)).view()?;
            Some(RaftView {
                term: view.term,
                voted_for: view.voted_for,
                is_leader: view.is_leader,
                snapshot_index: view.snapshot_index,
                snapshot_term: view.snapshot_term,
                terms: view.terms,
                commit_index: view.commit_index,
            })
        })
    }};
}

impl RaftView {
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
