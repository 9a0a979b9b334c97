//! Checks the next step after random histories of runs and edits.

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use catalog::edition::Edition;
use handout::contents::Handout;
use record::batch::{Batch, Failure};
use record::code::Present;
use toolbox::past_runs::example_batch;

use super::{Progress, Step};
use crate::lab::torture::SkipList;

/// The tests that run at random. `lab next` asks for each once this many of the parts MR, 2A, 2B,
/// 2C and 2D are finished. No history finishes a part, because each has more tests.
const TESTS: [(&str, &str, usize); 8] = [
    ("mapreduce", "wc_MR", 0),
    ("mapreduce", "simulated_wc_twin", 0),
    ("mapreduce", "simulated_crashes_X", 1),
    ("raft", "re_election_2A", 1),
    ("raft", "late_vote_X", 2),
    ("raft", "basic_agree_2B", 2),
    ("raft", "late_append_X", 3),
    ("raft", "persist_1_2C", 3),
];

struct History<'a> {
    root: &'a Path,
    batches: Vec<Batch>,
    random: DefaultHasher,
}

impl History<'_> {
    fn choose<T: Copy>(&mut self, choices: &[T]) -> T {
        self.random.finish().hash(&mut self.random);
        choices[(self.random.finish() % choices.len() as u64) as usize]
    }

    fn edit(&self, lab: &str, code: &str) {
        fs::write(self.root.join(lab).join("lib.rs"), code).unwrap();
    }

    fn run(&mut self, lab: &str, test: &str, runs: u64, fails: bool) {
        let number = self.batches.len() as u64;
        let failure = Failure::new(number, "a bug", None, String::new(), Default::default());
        let began = UNIX_EPOCH + Duration::from_secs(number);
        let mut batch = example_batch(lab, test, began, runs, fails.then_some(failure));
        batch.code = Some(Present::at(self.root).code(&[lab.into()]));
        self.batches.push(batch);
    }

    /// Returns whether different code has since passed the seeds that the handbook promises.
    fn is_fixed(&self, failed: &Batch) -> bool {
        let own = || self.batches.iter().filter(|it| it.test == failed.test);
        let same_code = || own().filter(|it| it.code == failed.code);
        let runs: u64 = same_code().map(|it| it.runs).sum();
        let failures: u64 = same_code().map(|it| it.failed).sum();
        let is_real_time = failed.test.ends_with("_MR");
        let seeds = if is_real_time { 3 } else { (3 * runs / failures).clamp(100, 1000) };
        let mut later = own().filter(|it| it.began > failed.began && it.code != failed.code);
        later.any(|it| it.failed == 0 && it.runs >= seeds)
    }
}

#[test]
fn a_known_failure_comes_first_and_no_lab_is_done_before_its_fixes_are_proven() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path();
    let edition = Edition::of(2023).unwrap();
    let labs = edition.choose(&["mapreduce", "raft"].map(str::to_owned)).unwrap();
    let handout = Handout { edition, labs, solved: Vec::new() };
    for (lab, test, _) in TESTS {
        let tests = root.join(lab).join("tests");
        fs::create_dir_all(&tests).unwrap();
        fs::write(tests.join(format!("{test}.rs")), format!("#[test]\nfn {test}() {{}}")).unwrap();
    }
    let (mut failures_named, mut fixes_proven) = (0, 0);
    for seed in 0..200 {
        let mut history = History { root, batches: Vec::new(), random: DefaultHasher::new() };
        history.random.write_u64(seed);
        let finished = history.choose(&[0, 1, 2, 3, 5]);
        let asked = Vec::from_iter(TESTS.into_iter().filter(|(.., needs)| *needs <= finished));
        history.edit("mapreduce", "a");
        history.edit("raft", "a");
        for part in handout.parts().take(finished) {
            for test in &part.tests {
                history.run(part.lab.package, &edition.test_name(part.lab, test.name), 1, false);
            }
        }
        for (lab, test, _) in asked.iter().filter(|(_, test, _)| test.ends_with("_X")) {
            history.run(lab, test, 1, false);
        }
        // A run in Raft would leave out an unfinished MapReduce.
        let allowed = if finished == 0 { &TESTS[..3] } else { &TESTS };
        let tests = [history.choose(allowed), history.choose(allowed)];
        for _ in 0..12 {
            let (lab, test, _) = history.choose(&tests);
            let code = history.choose(&["a", "b", "c"]);
            let runs = history.choose(&[1, 3, 100, 200, 1000]);
            match history.choose(&["edit", "fail", "pass", "pass"]) {
                "edit" => history.edit(lab, code),
                result => history.run(lab, test, runs, result == "fail"),
            }
            let progress =
                Progress::new(&handout, root, history.batches.clone(), SkipList::read(root, root));
            let (step, text) = (progress.next_step(), progress.advice());
            let is_asked = |it: &&Batch| asked.iter().any(|(_, test, _)| it.test.ends_with(test));
            let failed = history.batches.iter().filter(|it| it.failed > 0).filter(is_asked);
            let present = Present::at(root);
            let known = Vec::from_iter(failed.clone().filter(|it| present.has(it, &[])));
            if !known.is_empty() {
                let named = step.failures().first().map_or("nothing", |(test, _)| &test.name);
                assert!(known.iter().any(|it| it.test.ends_with(named)), "seed {seed}: {text}");
                assert!(text.contains(&format!("\n  {named} fails")), "seed {seed}: {text}");
                failures_named += 1;
                continue;
            }
            let done_labs = match step {
                Step::Part(part) if part.is_done() => &["mapreduce", "raft"][..],
                Step::Part(part) if part.package == "raft" && !part.is_finished() => &["mapreduce"],
                Step::AllDone => &["mapreduce", "raft"],
                _ => &[],
            };
            for batch in failed.filter(|it| done_labs.contains(&&*it.package)) {
                assert!(history.is_fixed(batch), "seed {seed}: {} failed, but {text}", batch.test);
                fixes_proven += 1;
            }
        }
    }
    assert!(failures_named > 100 && fixes_proven > 20, "{failures_named}, {fixes_proven}");
}
