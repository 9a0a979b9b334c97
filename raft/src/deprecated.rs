//! The names of earlier releases. `docs/upgrading.md` explains why they stay.

use crate::Raft;

impl Raft {
    #[doc(hidden)]
    #[deprecated = "the channel of `ApplyMsg` closes when Raft is killed"]
    pub fn is_killed(&self) -> bool {
        self.state.lock().killed
    }
}

#[cfg(all(test, feature = "fixtures"))]
#[expect(deprecated)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn the_old_names_work() {
        let run = labrt::run(&labrt::Config::default(), || {
            let ends = vec![labrpc::Network::new().make_end("self")];
            let (apply, _applied) = crossbeam_channel::unbounded();
            let raft = Raft::make(ends, 0, Arc::default(), apply);
            let before = raft.is_killed();
            raft.kill();
            (before, raft.is_killed())
        });
        assert_eq!(run.result.expect("the run passes"), (false, true));
    }
}
