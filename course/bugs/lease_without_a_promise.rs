include!("../bugs/leadership.rs");

impl leadership::Leadership {
    /// Asks a peer, and returns the time of its confirmation.
    fn confirm(ask: impl FnOnce() -> bool) -> Option<std::time::Instant> {
        let sent = std::time::Instant::now();
        ask().then_some(sent)
    }

    fn is_sure(&self) -> bool {
        // The lease is shorter than the shortest election timeout.
        self.has_majority_since(std::time::Instant::now() - std::time::Duration::from_millis(200))
    }
}
