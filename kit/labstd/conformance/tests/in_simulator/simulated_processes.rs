//! Checks that `exit`, `abort`, `id` and printing apply to the calling simulated process only.

// Under Clippy, labstd has the macros of std.
#![allow(clippy::print_stdout)]

use std::panic::Location;
use std::sync::Arc;
use std::time::Duration;

use labrt::thread::{self, Process, Program};
use tester::unstable::Shared;

#[derive(Default)]
struct OutputRecorder(Shared<Vec<String>>);

impl Program for OutputRecorder {
    fn id(&self) -> u32 {
        4711
    }

    fn prints(&self, text: &str) -> bool {
        self.0.with(|notes| notes.push(text.to_owned()));
        true
    }

    fn exits(&self, status: Option<i32>, _: &'static Location<'static>) {
        self.0.with(|notes| notes.push(format!("{status:?}")));
    }

    fn panics(&self) {}
}

#[test]
fn exit_and_abort_stop_only_the_threads_of_their_process() {
    for (end, status) in
        [((|| labstd::process::exit(3)) as fn(), "Some(3)"), (|| labstd::process::abort(), "None")]
    {
        let program = Arc::new(OutputRecorder::default());
        let process = Process::of(Arc::clone(&program) as _);
        let run = labrt::run(&labrt::Config::default(), move || {
            process.host(7);
            thread::on_behalf_of(Some(7), || {
                thread::spawn(|| {
                    labstd::println!("id {}", labstd::process::id());
                    thread::sleep(Duration::from_secs(2));
                    labstd::println!("too late");
                });
            });
            thread::sleep(Duration::from_secs(1));
            thread::spawn(move || process.run(end));
            thread::sleep(Duration::from_secs(5));
            labstd::process::id()
        });
        assert_eq!(
            run.result,
            crate::simulate(labrt::Config::default().seed, std::process::id).result
        );
        assert_eq!(program.0.get(), ["id 4711\n", status]);
    }
}

#[test]
fn the_id_of_the_process_comes_from_the_seed() {
    let [one, again, other] = [1, 1, 2].map(|seed| crate::simulate(seed, std::process::id).result);
    assert!(one == again && one != other, "{one:?} {again:?} {other:?}");
}

#[test]
fn other_threads_cannot_end_the_process_or_replace_its_hook() {
    struct AbortOnDrop;
    impl Drop for AbortOnDrop {
        fn drop(&mut self) {
            std::process::abort();
        }
    }
    fn caught_panic() {
        std::panic::set_hook(Box::new(|_| std::process::exit(1)));
        _ = std::panic::catch_unwind(|| panic!("caught"));
    }
    let cases: [(fn(), &str); 4] = [
        (|| std::process::exit(0), "the code calls process::exit(0)"),
        (|| drop(AbortOnDrop), "the code calls process::abort()"),
        (|| Some(AbortOnDrop).map_or((), |_guard| panic!("first")), "first"),
        (caught_panic, "caught"),
    ];
    let body = || {
        for has_outer_hook in [false, true] {
            if has_outer_hook {
                drop(std::panic::take_hook());
                std::panic::set_hook(Box::new(|_| std::process::abort()));
            }
            for (body, message) in cases {
                let failure = crate::simulate(1, body).result.unwrap_err();
                assert_eq!(failure.message, message);
                assert!(failure.location.unwrap().contains("simulated_processes.rs:"));
            }
        }
    };
    let Some(output) = tester::ChildTest::new().run(body) else { return };
    assert!(output.passed(), "{output:?}");
}
