//! Tests that the programs lose no old output, no input and no book.

use std::fs;
use std::os::unix::fs::symlink;

use crate::processes::{Ended, Place, Process, SOON, program};

fn run_in(place: &Place, name: &'static str, arguments: &[&str]) -> Ended {
    let mut command = program(name);
    command.args(arguments).current_dir(place.job()).env("TMPDIR", place.job());
    Process::start(name, &mut command).end_within(SOON)
}

/// Runs a job whose coordinator is not in the workers' folder.
fn run_from_elsewhere(place: &Place, options: &[&str]) -> Ended {
    let mut command = place.coordinator_command(options, &place.inputs);
    let coordinator = place.start_coordinator(command.current_dir(place.job().join("../in")));
    let _worker = place.worker("wc");
    coordinator.end_within(SOON)
}

fn write(place: &Place, name: &str, text: &str) {
    fs::write(place.job().join(name), text).expect("there is room");
}

fn read(place: &Place, name: &str) -> String {
    fs::read_to_string(place.job().join(name)).expect(name)
}

#[test]
fn old_outputs_move_into_a_new_folder() {
    tester::test_in_real_time("Test: old outputs move into a new folder", |_| {
        let place = Place::new(1, 1000);
        place.write_input(0, "fig fig");
        let check = |ended: Ended, what: &str, folder: &str, outputs: usize| {
            let path = fs::canonicalize(place.job()).expect("a folder").join(folder);
            let message = format!(": moved {what} to {}\n", path.display());
            assert!(ended.status.success() && ended.stderr.ends_with(&message), "{ended:?}");
            let names = place.files("mr-out-");
            assert_eq!(names.len(), outputs);
            assert_eq!(String::from_iter(names.iter().map(|it| read(&place, it))), "fig 2\n");
        };
        for name in ["mr-out-0", "mr-out-4", "mr-out-02"] {
            write(&place, name, name);
        }
        assert_eq!(run_in(&place, "mrsequential", &["wc", "missing"]).status.code(), Some(1));
        assert_eq!(place.files("mr-out-").len(), 3, "a job without outputs moves nothing");

        check(run_from_elsewhere(&place, &["--reduces", "4"]), "2 old outputs", "old-outputs-1", 4);
        let ended = run_in(&place, "mrsequential", &["--reduces", "3", "wc", &place.inputs[0]]);
        check(ended, "the old output mr-out-3", "old-outputs-2", 3);
        let ended = run_in(&place, "mrsequential", &["wc", &place.inputs[0]]);
        check(ended, "2 old outputs", "old-outputs-3", 1);
        assert_eq!(read(&place, "old-outputs-1/mr-out-4"), "mr-out-4");
    });
}

#[test]
fn a_job_that_would_replace_or_move_an_input_is_refused() {
    tester::test_in_real_time("Test: a job that would replace an input is refused", |_| {
        let mut place = Place::new(1, 1000);
        fs::create_dir(place.job().join("mr-out-old")).expect("there is room");
        for name in ["mr-out-0", "mr-out-77", "mr-out-old/a", "mr-lock", "b"] {
            write(&place, name, "fig");
        }
        symlink("mr-out-0", place.job().join("link")).expect("there is room");
        symlink("b", place.job().join("mr-out-1")).expect("there is room");
        for input in ["../job/mr-out-0", "mr-out-77", "mr-out-old/a", "mr-lock", "link", "mr-out-1"]
        {
            place.inputs = vec![input.into()];
            for ended in [
                run_in(&place, "mrcoordinator", &[input]),
                run_in(&place, "mrsequential", &["wc", input]),
                run_in(&place, "mrsequential", &["--reduces", "2", "wc", input]),
                run_from_elsewhere(&place, &[]),
            ] {
                let error = format!(": the job would replace or move its input {input}: ");
                assert!(ended.stderr.contains(&error), "{ended:?}");
                assert_eq!((ended.status.code(), &*read(&place, input)), (Some(1), "fig"));
            }
        }
        write(&place, "../in/mr-out-0", "fig");
        run_in(&place, "mrsequential", &["wc", "../in/mr-out-0"]).assert_success("mrsequential");
    });
}

#[test]
fn mrgen_replaces_no_other_text() {
    tester::test_in_real_time("Test: mrgen replaces no other text", |_| {
        let place = Place::new(1, 1000);
        let generate = || {
            let mut command = program("mrgen");
            command.args(["--bytes", "80", "."]).current_dir(place.job());
            command.output().expect("the program starts")
        };
        write(&place, "pg-grimm.txt", "Rapunzel.\n");
        let refused = generate();
        assert!(refused.stderr.starts_with(b"mrgen: ./pg-grimm.txt has different contents: "));
        assert_eq!((refused.status.code(), place.files("pg-").len()), (Some(1), 1));
        assert_eq!(read(&place, "pg-grimm.txt"), "Rapunzel.\n");

        let mut texts = Vec::new();
        for _ in 0..2 {
            fs::remove_file(place.job().join("pg-grimm.txt")).expect("it exists");
            assert!(generate().status.success());
            texts.push(read(&place, "pg-grimm.txt"));
        }
        assert_eq!(texts[0], texts[1], "the other files do not change the missing text");
    });
}
