include!("../bugs/leadership.rs");

impl leadership::Leadership {
    /// Asks a peer, and returns the time of its confirmation.
    fn confirm(ask: impl FnOnce() -> bool) -> Option<std::time::Instant> {
        if ask() { Some(std::time::Instant::now()) } else { None }
    }

    fn is_sure(&self) -> bool {
        let begin = std::time::Instant::now();
        (0..20).any(|_| {
            std::thread::sleep(std::time::Duration::from_millis(5));
            self.has_majority_since(begin)
        })
    }
}
