//! The callers that wait for their operation.
//!
//! A caller first gets the index and term of its operation from Raft. Then it
//! registers here, under the lock that the applier needs too. If the applier
//! executes the operation before the caller has registered, the applier stores
//! the reply for the caller. The applier stores replies only for entries of a
//! term that this server leads, because only these entries have callers on this
//! server.

use std::collections::BTreeMap;

use crossbeam_channel::{Receiver, Sender};

/// The term and index of an entry. Positions have the same order as their
/// entries in the log.
pub(crate) type Position = (u64, u64);

/// The callers that wait, by term and index of their entry in the log.
#[derive(Debug)]
pub(crate) struct Waiters<R> {
    /// Callers that wait for their reply, and replies that wait for their
    /// caller. Every term in this map is later than `over`.
    slots: BTreeMap<Position, Slot<R>>,
    /// The latest term that is over. Callers in this term and in earlier ones
    /// can no longer get a reply.
    over: u64,
    /// The term that this server leads, according to Raft's latest message.
    leads: Option<u64>,
}

/// A caller that waits for its reply, or a reply that waits for its caller.
#[derive(Debug)]
enum Slot<R> {
    /// A caller waits. Dropping the sender rejects the caller.
    Caller(Sender<R>),
    /// The reply arrived before the caller.
    Reply(R),
}

/// What a caller finds when it registers.
#[derive(Debug)]
pub(crate) enum Found<R> {
    /// The reply has arrived already.
    Reply(R),
    /// The caller must wait. The channel delivers the reply, or closes if there
    /// will be none.
    Wait(Receiver<R>),
    /// There will be no reply.
    Lost,
}

impl<R> Waiters<R> {
    /// Creates an empty set of callers.
    pub(crate) fn new() -> Self {
        Waiters { slots: BTreeMap::new(), over: 0, leads: None }
    }

    /// Registers a caller that waits for the entry at `position`.
    pub(crate) fn register(&mut self, position: Position) -> Found<R> {
        match self.slots.remove(&position) {
            Some(Slot::Reply(reply)) => Found::Reply(reply),
            Some(Slot::Caller(_)) => panic!("Raft returned {position:?} to two callers"),
            None if position.0 <= self.over => Found::Lost,
            None => {
                // The channel has room for the one reply, so the applier never waits for a
                // caller.
                let (reply_tx, reply_rx) = crossbeam_channel::bounded(1);
                self.slots.insert(position, Slot::Caller(reply_tx));
                Found::Wait(reply_rx)
            }
        }
    }

    /// Records an applied entry. If a caller waits for the entry, returns the
    /// caller and the reply to send. If the caller has not registered yet,
    /// keeps the reply.
    pub(crate) fn applied(&mut self, position: Position, reply: R) -> Option<(Sender<R>, R)> {
        self.reach_term(position.0);
        match self.slots.remove(&position) {
            Some(Slot::Caller(caller)) => {
                let (term, index) = position;
                // `leads` is later than `term` if this server lost the leadership and leads again.
                // Raft may report the new leadership without first reporting the loss.
                assert!(
                    self.leads >= Some(term),
                    "Raft accepted the command at index {index} as the leader of term {term}, but \
                     has not sent ApplyMsg::Leadership for this term. rsm needs that message \
                     before the first command of the term: see docs/your-own-raft.md"
                );
                return Some((caller, reply));
            }
            Some(Slot::Reply(_)) => panic!("Raft applied {position:?} twice"),
            None if self.leads == Some(position.0) => {
                self.slots.insert(position, Slot::Reply(reply));
            }
            None => {}
        }
        None
    }

    /// Must be called when Raft reports that this server leads in a term.
    pub(crate) fn lead(&mut self, term: u64) {
        self.leads = Some(term);
    }

    /// Must be called when an entry of this term was applied. Terms never
    /// decrease along the log. So if a caller still waits for an entry of an
    /// earlier term, that entry is lost.
    pub(crate) fn reach_term(&mut self, term: u64) {
        self.end_terms(term - 1);
    }

    /// Rejects all callers in this term and in earlier ones: those that wait
    /// now, and those that register later.
    pub(crate) fn end_terms(&mut self, term: u64) {
        self.over = self.over.max(term);
        self.leads.take_if(|leads| *leads <= term);
        while let Some(first) = self.slots.first_entry()
            && first.key().0 <= self.over
        {
            first.remove();
        }
    }

    /// Rejects all callers: those that wait now, and those that register later.
    pub(crate) fn close(&mut self) {
        self.end_terms(u64::MAX);
    }
}

#[cfg(test)]
mod tests {
    use crossbeam_channel::TryRecvError;

    use super::*;

    /// Returns what a caller that had to wait has received so far.
    fn received<R>(found: &Found<R>) -> Result<R, TryRecvError> {
        let Found::Wait(reply) = found else { panic!("the caller did not have to wait") };
        reply.try_recv()
    }

    fn deliver(waiters: &mut Waiters<&'static str>, position: Position, reply: &'static str) {
        if let Some((caller, reply)) = waiters.applied(position, reply) {
            caller.send(reply).expect("the caller waits");
        }
    }

    #[test]
    fn a_caller_gets_its_reply_whichever_is_first() {
        let mut waiters = Waiters::new();
        waiters.lead(2);
        let early = waiters.register((2, 7));
        deliver(&mut waiters, (2, 7), "seven");
        assert_eq!(received(&early), Ok("seven"));
        deliver(&mut waiters, (2, 8), "eight");
        assert!(matches!(waiters.register((2, 8)), Found::Reply("eight")));
        assert!(waiters.slots.is_empty());
    }

    /// `applied` checks that Raft has reported the leadership. Without this
    /// check, a caller would wait forever if its reply arrives before the
    /// caller has registered.
    #[test]
    #[should_panic(expected = "has not sent ApplyMsg::Leadership for this term")]
    fn a_raft_that_does_not_report_its_leadership_is_an_error() {
        let mut waiters = Waiters::new();
        let _caller = waiters.register((2, 7));
        let _ = waiters.applied((2, 7), "seven");
    }

    #[test]
    fn a_reply_is_kept_only_in_a_term_that_this_server_leads() {
        let mut waiters = Waiters::new();
        deliver(&mut waiters, (1, 1), "of another leader");
        waiters.lead(2);
        deliver(&mut waiters, (1, 2), "of another leader");
        assert!(waiters.slots.is_empty());
        waiters.end_terms(2);
        deliver(&mut waiters, (2, 3), "of a term that is over");
        assert!(waiters.slots.is_empty());
    }

    #[test]
    fn an_entry_of_a_later_term_rejects_callers_of_earlier_terms() {
        let mut waiters = Waiters::new();
        let (old, new) = (waiters.register((2, 7)), waiters.register((4, 7)));
        deliver(&mut waiters, (3, 5), "of the leader in between");
        assert_eq!(received(&old), Err(TryRecvError::Disconnected));
        assert_eq!(received(&new), Err(TryRecvError::Empty));
        assert!(matches!(waiters.register((2, 8)), Found::Lost), "too late");
    }

    #[test]
    fn the_end_of_a_leadership_rejects_the_callers_of_its_term() {
        let mut waiters: Waiters<()> = Waiters::new();
        waiters.lead(2);
        let old = waiters.register((2, 7));
        // This server leads again, in term 3, but Raft has not reported the new
        // leadership yet.
        let new = waiters.register((3, 8));
        waiters.end_terms(2);
        assert_eq!(received(&old), Err(TryRecvError::Disconnected));
        waiters.lead(3);
        assert_eq!(received(&new), Err(TryRecvError::Empty));
        waiters.close();
        assert_eq!(received(&new), Err(TryRecvError::Disconnected));
        assert!(matches!(waiters.register((9, 9)), Found::Lost));
    }
}
