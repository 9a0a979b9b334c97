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

    fn prints(&self, text: &str) {
        self.0.with(|notes| notes.push(text.to_owned()));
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
        assert_eq!(run.result, Ok(std::process::id()));
        assert_eq!(program.0.get(), ["id 4711\n", status]);
    }
}
