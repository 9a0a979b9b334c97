//! Property tests: dslogs on logs and bundles that are damaged at random.

use std::{assert_matches, fs};

use crate::damage::Random;
use crate::releases::{BUNDLES, bundle_dir};
use crate::{LOG, dslogs, separator};

#[test]
fn each_line_of_a_damaged_log_is_shown_once() {
    for seed in 0..10 {
        let mut random = Random::new(seed);
        let mut log: Vec<u8> = (0..100).flat_map(|_| random.damage(LOG.as_bytes(), 8)).collect();
        log.push(b'\n');
        let lines = |options: &[&str]| {
            let output = dslogs(options, &log).output().unwrap();
            assert!(output.status.success(), "seed {seed}, {options:?}: {:?}", output.stderr);
            let lines = output.stdout.split_inclusive(|&byte| byte == b'\n');
            lines.filter(|line| line.trim_ascii_end() != separator().as_bytes()).count()
        };
        let all = log.iter().filter(|&&byte| byte == b'\n').count();
        assert_eq!(lines(&[]), all, "seed {seed}");
        // These filters divide the debug lines, and both show all other lines.
        let others = lines(&["-j", "VOTE", "-i", "VOTE"]);
        assert_eq!(lines(&["-j", "VOTE"]) + lines(&["-i", "VOTE"]), all + others, "seed {seed}");
        assert!(others < all && lines(&["-c", "3", "--time"]) > others, "seed {seed}");
    }
}

#[test]
fn a_damaged_bundle_is_shown_or_refused_in_one_line() {
    let mut shown = 0;
    for seed in 0..16 {
        let (mut random, copy) = (Random::new(seed), tempfile::tempdir().unwrap());
        for file in fs::read_dir(bundle_dir(random.pick(&BUNDLES).0)).unwrap().map(Result::unwrap) {
            let bytes = fs::read(file.path()).unwrap();
            let count = if file.file_name() == "bundle.json" { seed % 2 } else { 60 };
            fs::write(copy.path().join(file.file_name()), random.damage(&bytes, count)).unwrap();
        }
        let exports = ["perfetto", "shiviz", "otlp-json", "timeline"].map(|it| ["--export", it]);
        for [option, value] in exports.into_iter().chain([["-c", "3"], ["--command", "1"]]) {
            let output = dslogs(&[option, value], "").arg(copy.path()).output().unwrap();
            let error = String::from_utf8_lossy(&output.stderr);
            let about_form = ["warning: cannot read ", "warning: no message begins with a server"];
            let lines = error.lines().filter(|line| !about_form.iter().any(|it| line.contains(it)));
            let ended = (output.status.code(), lines.count());
            assert_matches!(ended, (Some(0), 0) | (Some(2), 1), "seed {seed}, {value}: {error}");
            shown += usize::from(output.status.success());
        }
    }
    assert!(shown > 40, "only {shown} bundles opened: the damage tests too little");
}
