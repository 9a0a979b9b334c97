//! A property test of the simulator, with generated concurrent programs.
//!
//! `PROGRAM_SEEDS=5000..9000` chooses other programs. If the process aborts, `--nocapture` shows
//! the last seed.

mod interpreter;
mod syntax;

use std::ops::Range;

use labrt::{Config, Engine};
use real_rand::SeedableRng;
use real_rand::rngs::StdRng;

use interpreter::SharedState;
use syntax::{Block, Statement};

const FAILURE_MESSAGE: &str = "the program fails on purpose";

fn seeds() -> Range<u64> {
    let Ok(range) = std::env::var("PROGRAM_SEEDS") else { return 0..2000 };
    let (start, end) = range.split_once("..").expect("PROGRAM_SEEDS is a range");
    start.parse().unwrap()..end.parse().unwrap()
}

/// Runs a program, checks how it ends, and returns the hash of its trace.
fn trace_hash(program: &Block, seed: u64, engine: Engine) -> u64 {
    // The simulator treats the remaining threads differently after a failure.
    let fails = seed.is_multiple_of(7);
    let preempt = [0, 1, 4][seed as usize % 3];
    let block = program.clone();
    let run = labrt::run(&Config { seed, engine, preempt, ..Config::default() }, move || {
        let state = SharedState::new();
        state.run(&block);
        assert!(!fails, "{FAILURE_MESSAGE}");
    });
    let failure = run.result.err().map(|failure| failure.message);
    assert_eq!(failure.as_deref(), fails.then_some(FAILURE_MESSAGE), "seed {seed}: {program:?}");
    run.stats.hash
}

#[test]
#[allow(clippy::print_stdout, reason = "an abort leaves no other record of the seed")]
fn deadlock_free_programs_terminate_deterministically() {
    for seed in seeds() {
        println!("seed {seed}");
        let program = syntax::random_block(&mut StdRng::seed_from_u64(seed), syntax::MAX_DEPTH);
        let engine = if seed.is_multiple_of(20) { Engine::Os } else { Engine::Coro };
        let first = trace_hash(&program, seed, Engine::Coro);
        assert_eq!(trace_hash(&program, seed, engine), first, "seed {seed}: {program:?}");
    }
}

/// The generator needs thousands of seeds for the first case, and has no timeout for the second.
#[test]
fn a_destructor_may_need_a_thread_that_was_shut_down_or_sleep_for_long() {
    let sleep = |seconds| Statement::Sleep(std::time::Duration::from_secs(seconds));
    let shut_down = Block::from([Statement::ShutDown]);
    for channel in 0..syntax::CHANNEL_CAPACITIES.len() {
        let process = Statement::Process {
            main: [Statement::Worker(channel, shut_down.clone(), shut_down.clone())].into(),
            destructor: Block::default(),
            is_server: false,
            crash_after: None,
        };
        trace_hash(&[process, sleep(1)].into(), 1, Engine::Coro);
    }
    let detach = |statement| Statement::Detach([statement].into(), 0, 3);
    let sleeper = detach(Statement::SetThreadLocal([sleep(60)].into()));
    trace_hash(&[sleeper, detach(Statement::Notify), sleep(1)].into(), 1, Engine::Coro);
}
