//! Tests scenarios on a toy lab, whose servers ping their successors once a second.

use std::sync::Arc;

use labrpc::Service;
use labrt::thread;
use record::FailureKind;
use record::scenario::Event;

use super::player::{Observer, Player};
use super::script::Script;
use super::{Command, DeliveryDecision, Lab, Limit, ScriptWriter, Stage, States, test_runner};
use crate::driver::single_run::{Replay, RunSetup, Test, TestKind, run_once};
use crate::program::test_name::TestName;
use crate::report::outcome::Outcome;
use tester_core::run::locks::Shared;
use tester_core::{Cluster, Net, Node, RunOptions, Setup, finding, ms};

/// Counts a server's received, answered and failed pings.
struct Pinger(Arc<Shared<[u64; 3]>>);

impl Pinger {
    /// Its thread ignores `kill`, as unfinished code does.
    fn new(Setup { ends, me, .. }: Setup) -> Self {
        let counts = Arc::new(Shared::new([0; 3]));
        let own = Arc::clone(&counts);
        thread::spawn(move || {
            loop {
                thread::sleep(ms(1000));
                let reply: Option<()> = ends[(me + 1) % ends.len()].call("Toy.Ping", &());
                own.with(|counts| counts[if reply.is_some() { 1 } else { 2 }] += 1);
            }
        });
        Pinger(counts)
    }
}

impl Node for Pinger {
    fn services(&self) -> Vec<Service> {
        let counts = Arc::clone(&self.0);
        vec![Service::new("Toy").method("Ping", move |(): ()| counts.with(|it| it[0] += 1))]
    }

    fn kill(&self) {}

    fn is_leader(&self) -> bool {
        false
    }
}

struct ToyLab(Stage, Cluster<Pinger>);

impl Lab for ToyLab {
    type Node = Pinger;

    const COMMANDS: &[Command<Self>] = &[
        Command {
            form: "expect SERVER COUNT...",
            help: "",
            run: |toy, with| {
                let found = toy.node(with.party).0.get().map(|count| count.to_string()).join(" ");
                let expected = with.words.join(" ");
                if found != expected {
                    toy.0.mismatch_with(finding!(WrongResult), "wrong counts", &expected, &found);
                }
            },
        },
        Command {
            form: "spin SERVER",
            help: "",
            run: |toy, with| {
                toy.0.spawn(with.party, || {
                    loop {
                        thread::yield_now();
                    }
                });
            },
        },
        Command {
            // The server sends while the goal is asked, and the goal holds from then on.
            form: "race SERVER",
            help: "",
            run: |toy, with| {
                let goal = || {
                    let has_sent = toy.0.is_waiting(&|_| true);
                    toy.0.tick_for(with.party, ms(1010));
                    has_sent
                };
                assert!(toy.0.exchange(&[], Limit::Quiet, &|_| DeliveryDecision::Arrives, &goal));
            },
        },
        Command {
            form: "nap SERVER TIME",
            help: "",
            run: |toy, with| {
                let time = with.time;
                toy.0.call(with.party, "nap", move || thread::sleep(time));
            },
        },
    ];

    fn on(stage: Stage) -> Self {
        let cluster = Cluster::new(stage.context(), stage.servers(), Net::Reliable, Pinger::new);
        ToyLab(stage, cluster)
    }

    fn stage(&self) -> &Stage {
        &self.0
    }

    fn cluster(&self) -> &Cluster<Pinger> {
        &self.1
    }

    fn states(&self) -> States {
        States::default()
    }
}

/// Plays commands that have `;` between them, on two servers.
fn play(commands: &str, seed: u64, is_recorded: bool) -> Outcome {
    let player = Player::new::<ToyLab>();
    let script = player.read("f", &format!("servers 2;{commands}").replace(';', "\n")).unwrap();
    let test = test_runner::build_test(
        TestName::current("toy", ""),
        vec![script],
        move |context, script| {
            (player.play)(context, script, &Observer::default());
        },
    );
    let mut options = RunOptions::default();
    options.config.seed = seed;
    let replay = is_recorded.then(|| Replay {
        recorder: Box::new(|_| {}),
        state_window: None,
        truncated_bytes: 0,
    });
    let setup = RunSetup { replay, ..RunSetup::default() };
    run_once(&test, &options, setup)
}

#[test]
fn each_command_has_its_effect_and_no_other() {
    for commands in [
        "race S0; expect S1 0 0 0",
        "tick S0 60s; expect S0 0 0 0; expect S1 0 0 0; deliver all; expect S0 0 0 0",
        "tick S0; deliver 1; expect S1 1 0 0; expect S0 0 0 0; deliver 2; expect S0 0 1 0",
        "tick S0; drop S0 to S1; expect S0 0 0 0; tick S0 50ms; expect S0 0 0 1",
        "tick S0; copy 1; hold copies; deliver all; expect S1 1 0 0; release; expect S1 2 0 0",
        "tick S0; crash S0; run 100ms; expect S1 0 0 0",
        "tick S0; hold 1; crash S0; restart S1; release; expect S1 1 0 0",
        "tick S0; crash S1; deliver 1; tick S0 50ms; expect S0 0 0 1",
        "tick S0; hold 1; run 500ms; release; deliver all; expect S0 0 1 0",
        "tick S0; flow 15ms; expect S1 0 0 0; flow 5ms; expect S1 1 0 0; expect S0 0 0 0",
        "tick S0; hold 1; flow 100ms; expect S1 0 0 0; release; flow 20ms; expect S0 0 1 0",
        "tick S0; hold 1; flow 600ms; expect S0 0 0 0; flow 600ms; expect S0 1 0 1",
        "partition S0; run 1.5s; flow 1s; expect S0 0 0 2; heal; run 1s; expect S0 1 1 2",
        "tick S0; copy 1; hold 2; partition S1; restart S1; deliver 1; release; expect S1 0 0 0",
        "tick S0; deliver 1; partition S0; deliver 2; tick S0 50ms; expect S0 0 0 1",
        "partition S0; tick S0; heal; deliver 1; expect S1 1 0 0",
        "run 3.5s; expect S0 3 3 0; nap S0 10ms",
        "\r\n  TICK\ts0 # a comment\r\n\rDeliver s0 TO S1\rexpect s1 1 0 0",
    ] {
        assert_eq!(play(commands, 1, false).failure(), None, "{commands}");
    }
}

#[test]
fn a_failure_names_its_line() {
    for (commands, expected) in [
        (";expect S0 1", "f:3: `expect S0 1`: wrong counts\nexpected: 1\nfound:    0 0 0"),
        ("tick S0 900ms; deliver all", "f:3: `deliver all`: no such message waits"),
        ("tick S0; deliver 1; copy 2", "f:4: `copy 2`: only a request can be copied"),
        ("crash S1; tick S1", "f:3: `tick S1`: S1 is down"),
        ("crash S1; tick S0", "f:3: `tick S0`: S0 has sent nothing"),
        ("partition S1 S0", "f:2: `partition S1 S0`: nobody is on the other side"),
        ("spin S1", "f:2: `spin S1`: S1 never rests"),
        ("nap S1 2s", "f:2: `nap S1 2s`: `nap` of S1 does not return"),
        (&"run 60s;".repeat(9), "f:10: `run 60s`: the clocks have run for 500s"),
        (
            &format!("tick S0{}", ";copy all".repeat(10)),
            "f:12: `copy all`: more than 1000 messages",
        ),
    ] {
        let message = play(commands, 1, true).failure().unwrap().message.clone();
        assert!(message.starts_with(expected), "{message}");
    }
}

#[test]
fn parse_errors_have_a_line_number_and_a_suggestion() {
    for (text, line, expected) in [
        ("servers 3\r\n\r\ndelivr 1", 3, "did you mean `deliver`?"),
        ("servers 3\ntick S3", 2, "(choices: S0, S1, S2); did you mean `S2`?"),
        ("servers 3\ntick 1", 2, "did you mean `S1`?"),
        ("servers 3\ndrop S0 too S1", 2, "did you mean `to`?"),
        ("servers 3\ndrop S0 S1", 2, "did you mean `drop S0 to S1`?"),
        ("servers 3\ndrop S0 nobody", 2, "(choices: to)"),
        ("servers 3\ndel 1", 2, "did you mean `deliver`?"),
        ("servers 3\nisolate S0", 2, "`isolate` is not a command (choices: tick, deliver,"),
        ("servers 3\ntick", 2, "`tick PARTY` or `tick PARTY TIME`"),
        ("servers 3\nshow S0", 2, "the end of the line"),
        ("servers 3\nrun 61s", 2, "up to 60s"),
        ("servers 3\nrun -1s", 2, "up to 60s"),
        ("servers 3\nrun nans", 2, "up to 60s"),
        ("servers 3\nservers 3", 2, "started already"),
        ("servers 3\nseed 1", 2, "before `servers`"),
        ("\u{feff}servers 0", 1, "1 to 9 servers"),
        ("servers 10", 1, "1 to 9 servers"),
        ("tick S0", 1, "`servers 3`"),
        (&"x".repeat(501), 1, "500 characters"),
        (&format!("servers 1{}", "\nshow".repeat(1000)), 1001, "1000 commands"),
    ] {
        let invalid = Player::new::<ToyLab>().read("f", text).unwrap_err();
        assert!(invalid.line == line && invalid.message.contains(expected), "{invalid:?}");
    }
}

#[test]
fn a_line_is_completed_with_keywords_and_the_servers_of_its_scenario() {
    for (scenario, line, expected) in [
        ("", "", "servers seed"),
        ("servers 2", "crash", "S0 S1"),
        ("servers 3", "drop", "S0 S1 S2 all copies"),
        ("servers 3", "DROP s2", "to"),
        ("servers 3", "run", ""),
        ("servers 3", "isolate S0", ""),
    ] {
        let words = Vec::from_iter(line.split_whitespace().map(str::to_owned));
        assert_eq!(
            Player::new::<ToyLab>().next_words(scenario, &words).join(" "),
            expected,
            "{line}"
        );
    }
}

#[test]
fn allow_refusals_does_not_hide_failed_checks_or_limits() {
    assert_eq!(play("allow refusals; deliver all; expect S0 1", 1, false).failure(), None);
    for commands in ["expect S0 1; deliver all", &"run 60s;".repeat(9)] {
        assert!(play(&format!("allow refusals; {commands}"), 1, false).failure().is_some());
    }
}

/// Reads commands as for a lab whose words come from `start`. Returns the error or the warnings.
fn check_words(commands: &str) -> Result<Vec<(usize, String)>, (usize, String)> {
    let text = commands.replace(';', "\n");
    let forms = ["start SERVER WORD...", "absent WORD", "present WORD..."];
    let mut script = Script::read("f", &text, &forms, 0).unwrap();
    let checked = script.check_undefined_words("start", record::scenario::may_be_old(&text));
    checked.map_err(|invalid| (invalid.line, invalid.message))?;
    Ok(script.lines.into_iter().filter_map(|line| Some((line.number, line.warning?))).collect())
}

#[test]
fn undefined_word_is_an_error_except_in_legacy_files() {
    let typo = (4, "no `start` has `aple`; did you mean `apple`?".to_owned());
    let rest = "servers 1;START S0 pear Apple;present apple aple";
    for first in ["", "# my case", "seed 1", "seed 1 # why", "seed 0x1"] {
        assert_eq!(check_words(&format!("{first};{rest}")), Ok(vec![typo.clone()]), "{first}");
    }
    let saved = "seed 1 # the numbers of the messages may depend on it";
    assert_eq!(check_words(&format!("{saved};{rest}")), Err(typo));
    let alone = (3, "no `start` has `s0`".to_owned());
    assert_eq!(check_words(&format!("{saved};servers 1;absent s0")), Err(alone));
    let early = (2, "only a later `start` has `a`".to_owned());
    assert_eq!(check_words("servers 1;absent a;start S0 a;absent A"), Ok(vec![early]));
}

/// `lab play` records its runs, and `cargo test` does not.
#[test]
fn random_commands_never_panic_and_give_the_same_run_when_recorded() {
    let verbs = ["tick", "deliver", "drop", "copy", "hold", "release", "crash", "restart", "run"];
    let objects = ["", "S0", "S1", "S0 1s", "1", "2", "S0 to S1", "all", "copies", "1.2s", "é"];
    for seed in 0..5 {
        let mut rng = labrt::Generator::from_seed(seed);
        let mut kept = String::new();
        for _ in 0..300 {
            let [verb, object] =
                [&verbs[..], &objects].map(|all| all[rng.below(all.len() as u64) as usize]);
            if Player::new::<ToyLab>().read("f", &format!("servers 2\n{verb} {object}")).is_ok() {
                let longer = format!("{kept};{verb} {object}");
                let outcome = play(&longer, seed, true);
                match outcome.failed() {
                    None => kept = longer,
                    Some(failed) => {
                        assert_eq!(failed.finding.kind, FailureKind::NoProgress, "{longer}");
                    }
                }
            }
        }
        assert!(kept.matches(';').count() >= 10, "{kept}");
        let [recorded, plain] = [true, false].map(|it| play(&kept, seed, it).run().stats.hash);
        assert_eq!(recorded, plain, "{kept}");
    }
}

#[test]
fn a_written_script_is_saved_and_gives_the_same_run_as_its_file() {
    let body = |context: &tester_core::Context| {
        let mut script = ScriptWriter::<ToyLab>::start(context, 2);
        while script.read(|toy| toy.1.node(1).unwrap().0.get()[0]) == 0 {
            script.play("run 600ms");
        }
        script.play("expect S1 9 9 9");
    };
    let mut options = RunOptions::default();
    options.config.seed = 1;
    let name = TestName { package: "toy".into(), path: "mine::a".into(), title: String::new() };
    let test = Test::new(name, TestKind::Plain, Arc::new(body));
    let outcome = run_once(&test, &options, RunSetup::default());
    let details = &outcome.failed().unwrap().details;
    let commands = "run 600ms;run 600ms;expect S1 9 9 9";
    assert_eq!(outcome.run().stats.hash, play(commands, 1, false).run().stats.hash);
    let printed = format!("servers 2;{commands}").replace(';', "\n  ");
    assert!(details.descriptions.concat().ends_with(&printed), "{:?}", details.descriptions);
    let path = std::path::Path::new("../..").join(&details.scenario.as_ref().unwrap().path);
    let saved = std::fs::read_to_string(path).unwrap();
    assert_eq!(saved, format!("servers 2;{commands};").replace(';', "\n"));
}

#[test]
fn elapsed_ignores_a_stopped_server_clock() {
    crate::driver::entry::test_in_virtual_time("Test: the time of a failure", |context| {
        let toy = ToyLab::servers(context, 2);
        toy.0.tick_for(0, ms(3000));
        let context = context.clone();
        assert_eq!(toy.0.call(1, "elapsed", move || context.elapsed().as_secs()), 3);
    });
}

#[test]
fn the_player_shows_debug_lines_on_request() {
    let request = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&request, r#"{"name": "a", "text": "servers 3", "seed": 1}"#).unwrap();
    for (name, value, count) in [("VERBOSE", "0", 0), ("VERBOSE", "1", 1), ("RUST_LOG", "TEST", 1)]
    {
        let child = crate::program::child_test::ChildTest::new()
            .env(record::scenario::REQUEST, request.path());
        let run =
            child.env(name, value).arg("--nocapture").run(|| super::test_own::<ToyLab>(|| {}));
        let Some(output) = run else { return };
        assert_eq!(output.stderr.matches(" TEST S0 boots").count(), count, "{name}={value}");
    }
}

/// The prompt undoes a line that ends with `NoProgress`, and offers to save any other failure.
#[test]
fn the_player_reports_an_impossible_command_as_no_progress() {
    for (line, kind) in
        [("deliver all", FailureKind::NoProgress), ("expect S1 9 9 9", FailureKind::WrongResult)]
    {
        let request = tempfile::NamedTempFile::new().unwrap();
        let json = format!(r#"{{"name": "a", "text": "servers 3\n{line}", "seed": 1}}"#);
        std::fs::write(&request, json).unwrap();
        let child = crate::program::child_test::ChildTest::new()
            .env(record::scenario::REQUEST, request.path());
        let run = child.arg("--nocapture").run(|| super::test_own::<ToyLab>(|| {}));
        let Some(output) = run else { return };
        let ending = output.stderr.lines().find_map(|line| match Event::split(line).1 {
            Some(Event::End(ending)) => Some(ending),
            _ => None,
        });
        assert_eq!(ending.unwrap().failure, Some(kind), "{line}");
    }
}
