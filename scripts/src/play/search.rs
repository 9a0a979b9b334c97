//! `lab search` plays random scenarios until one fails, and shrinks it.
//!
//! ```console
//! $ scripts/lab search raft --save late-vote
//! ```
//!
//! The lab's test binary samples the lines with fixed weights. Coverage guidance finds no more
//! bugs, because a state cannot be copied: reaching it again costs as much as a new trial.

use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use indicatif::ProgressBar;
use printing::escaped_name;
use record::FailureKind;
use record::replay::Replay;
use record::search::{ALLOW_REFUSALS, End, Question};
use toolbox::plural::pluralize;
use toolbox::runner::stop::StopFlag;
use toolbox::{cargo, files, root};

use super::options::{Play, Search};
use super::player::Player;
use super::shrink::{Repro, shrink};
use super::worker::{Script, Worker};
use super::{Scenario, print, web};

/// The comment after `allow refusals`. It also marks a script whose first comments quote a report,
/// which a recording omits. Saved files contain this text, so do not reword it.
pub(super) const REFUSALS_COMMENT: &str = "# correct code may be unable to follow the lines";

/// Shrinking ends in a local minimum, so the search shrinks this many failures, and keeps the best.
const MAX_FAILURES: usize = 3;

/// After a failure, the search looks for further failures in this many trials.
const TRIALS_AFTER_FAILURE: u64 = 100;

/// The time for shrinking, from the first failure on.
const SHRINK_TIME_LIMIT: Duration = Duration::from_secs(8);

/// The CPU seconds after which a thread that never blocks is stuck. Each such run takes this long.
const WATCHDOG_SECONDS: &str = "0.3";

/// The number of lines of the failure report that a saved script quotes.
const MAX_QUOTED_REPORT_LINES: usize = 3;

const SAVE_HINT: &str =
    "to keep it as a test, begin with `save NAME` at the prompt of the next command\n";

/// The state that the search threads share.
#[derive(Default)]
struct State {
    trials: u64,
    max_trials: u64,
    commands_played: u64,
    aborted_trials: u64,
    /// The commands to avoid, because they reach a `todo!`.
    unimplemented: Vec<String>,
    failures: usize,
    first_failure: Option<Instant>,
    repros: Vec<Repro>,
}

struct Searcher<'a> {
    player: &'a Player,
    seed: u64,
    /// `None` with `--tries`, so that the result does not depend on the machine.
    deadline: Option<Instant>,
    state: Mutex<State>,
    progress: ProgressBar,
    stop: StopFlag,
}

/// Runs the command, and returns whether a script fails.
pub(crate) fn run(options: &Search) -> Result<bool> {
    let mut player = Player::build(&options.lab, None)?;
    player.watchdog_seconds = Some(WATCHDOG_SECONDS);
    // Ctrl-C would also end the Cargo that finds the default path, so that runs before the search.
    let (path, note) = match &options.save {
        Some(name) => checked_save_path(&player, name)?,
        // The page has a button for saving.
        None if options.web => (default_save_path(player.package())?, String::new()),
        None => (default_save_path(player.package())?, SAVE_HINT.to_owned()),
    };
    let state = search(&player, options)?;
    let Some(found) = state.repros.iter().min_by_key(|found| found.complexity()) else {
        print(&no_failure_message(&state))?;
        return Ok(false);
    };
    let source = Scenario { name: escaped_name(&path).into_owned(), lines: scenario_lines(found) };
    // Both save and print the script, so that it survives a closed output or a full disk.
    let saved = write_script(&path, &source.text(), options.save.is_none());
    let commands = pluralize(found.script.lines.len() as u64, "command");
    print(&format!("This script of {commands} fails:\n\n{}\n", source.text()))?;
    saved?;
    let run = player.play(&source)?;
    print(&format!("Its play:\n\n{}\n", run.transcript(&source)))?;
    if run.outcome.failure.is_none() {
        print(
            "warning: it has passed in a new process; does a `static` keep state between runs?\n",
        )?;
    }
    print(&format!("saved {}\n{note}", source.name))?;
    if options.web {
        let play = Play { lab: options.lab.clone(), file: Some(path), ..Play::default() };
        return web::serve(&play, &source).map(|()| true);
    }
    let mut replay = Replay::default();
    replay.package = player.package().to_owned();
    replay.seed = found.seeds[0];
    print("to see its failure in the browser (with -i in place of --web, at the prompt):\n")?;
    print(&format!("    {}\n", replay.web_line(path.as_os_str().as_encoded_bytes())))?;
    Ok(true)
}

fn search(player: &Player, options: &Search) -> Result<State> {
    let time = Duration::from_secs(options.seconds.into());
    let searcher = Searcher {
        player,
        seed: options.seed.unwrap_or_else(|| RandomState::new().hash_one(())),
        deadline: options.tries.is_none().then(|| Instant::now() + time),
        state: Mutex::new(State {
            max_trials: options.tries.unwrap_or(u64::MAX),
            ..State::default()
        }),
        progress: ProgressBar::new_spinner(),
        stop: StopFlag::on_signals()?,
    };
    searcher.progress.enable_steady_tick(Duration::from_millis(100));
    let cores = match options.tries {
        Some(_) => 1,
        None => std::thread::available_parallelism().map_or(1, usize::from),
    };
    let result = std::thread::scope(|scope| {
        let mut threads = Vec::new();
        for _ in 0..cores {
            // An error also ends the other threads.
            threads.push(
                scope.spawn(|| {
                    searcher.run_worker().inspect_err(|_| searcher.state().max_trials = 0)
                }),
            );
        }
        threads.into_iter().try_for_each(|thread| thread.join().expect("a search does not panic"))
    });
    searcher.progress.finish_and_clear();
    result?;
    let state = searcher.state.into_inner().expect("a search does not panic");
    if searcher.stop.interrupted() && state.repros.is_empty() {
        bail!("interrupted after {}; none has failed", pluralize(state.trials, "random script"));
    }
    Ok(state)
}

impl Searcher<'_> {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("a search does not panic")
    }

    /// Runs trials in one worker process, and shrinks those that fail.
    fn run_worker(&self) -> Result<()> {
        let mut worker = Worker::new(self.player);
        if self.deadline.is_none() {
            // A busy machine must not change the result.
            worker.timeout *= 60;
        }
        while let Some((seed, without)) = self.next_trial() {
            let (script, end) = worker.run(&Question::Draw { seed, without })?;
            let mut state = self.state();
            state.commands_played += script.lines.len() as u64;
            match end {
                End::Passed | End::Refused => {}
                End::Flooded => state.aborted_trials += 1,
                End::Unwritten(part) if state.unimplemented.contains(&part) => {}
                End::Unwritten(part) => state.unimplemented.push(part),
                End::Failed(FailureKind::Todo, task) => {
                    bail!("first write this: {}", task.replace('\n', ", "))
                }
                End::Failed(..) if state.failures == MAX_FAILURES => {}
                End::Failed(_, failure) => {
                    state.failures += 1;
                    state.max_trials = state.max_trials.min(state.trials + TRIALS_AFTER_FAILURE);
                    let since = *state.first_failure.get_or_insert_with(Instant::now);
                    drop(state);
                    self.progress.set_message("a script fails; shrinking it");
                    let mut play = |script: &Script, seed| {
                        if self.stop.interrupted() {
                            // Treat all further candidates as passing, to keep the best so far.
                            return Ok((Script::default(), End::Passed));
                        }
                        worker.run(&Question::Play {
                            seed,
                            servers: script.servers,
                            lines: script.line_texts(),
                        })
                    };
                    let found = Repro { script, seeds: vec![seed], failure };
                    let found =
                        shrink(found, &mut play, self.deadline.map(|_| since + SHRINK_TIME_LIMIT))?;
                    self.state().repros.push(found);
                }
            }
        }
        Ok(())
    }

    /// Returns the seed of the next trial, and the commands that it must avoid.
    fn next_trial(&self) -> Option<(u64, Vec<String>)> {
        let mut state = self.state();
        let is_late = self.deadline.is_some_and(|deadline| Instant::now() >= deadline);
        let is_done = state.trials >= state.max_trials || state.failures == MAX_FAILURES;
        if is_late || is_done || self.stop.interrupted() {
            return None;
        }
        state.trials += 1;
        if state.failures == 0 {
            let seconds = self.progress.elapsed().as_secs();
            self.progress.set_message(format!("{} scripts in {seconds} s", state.trials));
        }
        // Searches with adjacent seeds must not run the same trials.
        let seed = self.seed.wrapping_mul(1_000_003).wrapping_add(state.trials);
        Some((seed, state.unimplemented.clone()))
    }
}

/// Returns the lines of a script's file. The prompt would drop a comment after the failing line.
fn scenario_lines(found: &Repro) -> Vec<String> {
    let mut lines = vec!["# When the search found this script, it failed as follows:".to_owned()];
    for line in record::scenario::lines(&found.failure).take(MAX_QUOTED_REPORT_LINES) {
        lines.push(format!("# {}", printing::escaped(&printing::without_middle(line, 200))));
    }
    lines.push(format!("seed {}", found.seeds[0]));
    lines.push(format!("servers {}", found.script.servers));
    lines.push(format!("{ALLOW_REFUSALS} {REFUSALS_COMMENT}"));
    lines.extend(found.script.line_texts());
    lines
}

/// Writes a script without overwriting a user's file, which may have appeared during the search.
fn write_script(path: &Path, text: &str, may_replace: bool) -> Result<()> {
    let file = if may_replace { File::create(path) } else { File::create_new(path) };
    file.and_then(|mut file| file.write_all(text.as_bytes()))
        .with_context(|| files::write_error(path))
}

fn no_failure_message(state: &State) -> String {
    let mut text = format!(
        "None of {} with {} has failed.\nThat proves nothing: \
         the search misses races and long chains of events, so also run the `_X` tests.\n",
        pluralize(state.trials, "random script"),
        pluralize(state.commands_played, "command"),
    );
    if !state.unimplemented.is_empty() {
        text += &format!("left out because of a `todo!`: {}\n", state.unimplemented.join(", "));
    }
    if state.aborted_trials > 0 {
        text += &format!(
            "warning: {} ended early, because the servers sent too much or took too long\n",
            pluralize(state.aborted_trials, "script")
        );
    }
    text
}

/// Resolves and checks the path of `--save`, so that a bad path fails before the search.
fn checked_save_path(player: &Player, name: &Path) -> Result<(PathBuf, String)> {
    let (path, note) = player.save_path(name)?;
    ensure!(
        path.symlink_metadata().is_err(),
        "{} exists: choose another name",
        escaped_name(&path)
    );
    files::check_writable(Some(&path))?;
    std::fs::remove_file(&path).with_context(|| files::write_error(&path))?;
    Ok((path, note))
}

/// Returns the path of the script without `--save`. The next search overwrites it.
fn default_save_path(package: &str) -> Result<PathBuf> {
    let folder = cargo::build_dirs(&root::find()?.folder)?.target_directory;
    let path = folder.join(format!("found-in-{package}.{}", record::scenario::EXTENSION));
    let here = std::env::current_dir().unwrap_or_default();
    Ok(path.trim_prefix(here).to_owned())
}
