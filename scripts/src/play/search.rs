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
use printing::{Shell, escaped_name};
use record::FailureKind;
use record::search::{ALLOW_REFUSALS, End, Question};

use super::player::Player;
use super::shrink::{Found, shrink};
use super::worker::{Script, Worker};
use super::{Source, print};
use crate::runner::stop::Stop;
use crate::shared_options::Search;
use crate::wording::counted;
use crate::{cargo, files, root};

/// Shrinking ends in a local minimum, so the search shrinks this many failures, and keeps the best.
const RIVALS: usize = 3;

/// After a failure, the search looks for further failures in this many trials.
const RIVAL_TRIES: u64 = 100;

/// The time for shrinking, from the first failure on.
const SHRINKING: Duration = Duration::from_secs(8);

/// The CPU seconds after which a thread that never waits is stuck. Each such run takes this long.
const WATCHDOG: &str = "0.3";

/// The number of lines of the failure report that a saved script quotes.
const COMMENT_LINES: usize = 3;

const KEEPING: &str =
    "to keep it as a test, begin with `save NAME` at the prompt of the next command\n";

/// The state that the search threads share.
#[derive(Default)]
struct State {
    tries: u64,
    most_tries: u64,
    commands: u64,
    flooded: u64,
    /// The commands to avoid, because they reach a `todo!`.
    without: Vec<String>,
    failures: usize,
    first_failure: Option<Instant>,
    found: Vec<Found>,
}

struct Searcher<'a> {
    player: &'a Player,
    seed: u64,
    /// `None` with `--tries`, so that the result does not depend on the machine.
    deadline: Option<Instant>,
    state: Mutex<State>,
    progress: ProgressBar,
    stop: Stop,
}

/// Runs the command, and returns whether a script fails.
pub(crate) fn run(options: &Search) -> Result<bool> {
    let mut player = Player::build(&options.lab, None)?;
    player.watchdog = Some(WATCHDOG);
    let place = options.save.as_deref().map(|name| new_file(&player, name)).transpose()?;
    let state = search(&player, options)?;
    let Some(found) = state.found.iter().min_by_key(|found| found.weight()) else {
        print(&without_result(&state))?;
        return Ok(false);
    };
    let (path, note) = match place {
        Some(place) => place,
        None => (scratch_file(player.package())?, KEEPING.to_owned()),
    };
    let source = Source { name: escaped_name(&path).into_owned(), lines: lines_of(found) };
    // Both save and print the script, so that it survives a closed output or a full disk.
    let saved = write(&path, &source.text(), options.save.is_none());
    let commands = counted(found.script.lines.len() as u64, "command");
    print(&format!("This script of {commands} fails:\n\n{}\n", source.text()))?;
    saved?;
    let run = player.play(&source)?;
    print(&format!("Its play:\n\n{}\n", run.transcript(&source)))?;
    if run.ending.failure.is_none() {
        print(
            "warning: it has passed in a new process; does a `static` keep state between runs?\n",
        )?;
    }
    let file = Shell::HERE.quoted(path.as_os_str().as_encoded_bytes());
    print(&format!("saved {}\n{note}", source.name))?;
    print("to stop at its failure, where `undo` steps back and `show` prints the state:\n")?;
    print(&format!("    cargo lab play {} {file} -i\n", player.package()))?;
    Ok(true)
}

fn search(player: &Player, options: &Search) -> Result<State> {
    let time = Duration::from_secs(options.seconds.into());
    let searcher = Searcher {
        player,
        seed: options.seed.unwrap_or_else(|| RandomState::new().hash_one(())),
        deadline: options.tries.is_none().then(|| Instant::now() + time),
        state: Mutex::new(State {
            most_tries: options.tries.unwrap_or(u64::MAX),
            ..State::default()
        }),
        progress: ProgressBar::new_spinner(),
        stop: Stop::on_signals()?,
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
                scope.spawn(|| searcher.work().inspect_err(|_| searcher.state().most_tries = 0)),
            );
        }
        threads.into_iter().try_for_each(|thread| thread.join().expect("a search does not panic"))
    });
    searcher.progress.finish_and_clear();
    result?;
    let state = searcher.state.into_inner().expect("a search does not panic");
    if searcher.stop.interrupted() && state.found.is_empty() {
        bail!("interrupted after {}; none has failed", counted(state.tries, "random script"));
    }
    Ok(state)
}

impl Searcher<'_> {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("a search does not panic")
    }

    /// Runs trials in one worker process, and shrinks those that fail.
    fn work(&self) -> Result<()> {
        let mut worker = Worker::new(self.player);
        if self.deadline.is_none() {
            // A busy machine must not change the result.
            worker.patience *= 60;
        }
        while let Some((seed, without)) = self.next_try() {
            let (script, end) = worker.run(&Question::Draw { seed, without })?;
            let mut state = self.state();
            state.commands += script.lines.len() as u64;
            match end {
                End::Passed | End::Refused => {}
                End::Flooded => state.flooded += 1,
                End::Unwritten(part) if state.without.contains(&part) => {}
                End::Unwritten(part) => state.without.push(part),
                End::Failed(FailureKind::Todo, task) => {
                    bail!("first write this: {}", task.replace('\n', ", "))
                }
                End::Failed(..) if state.failures == RIVALS => {}
                End::Failed(_, failure) => {
                    state.failures += 1;
                    state.most_tries = state.most_tries.min(state.tries + RIVAL_TRIES);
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
                            lines: script.texts(),
                        })
                    };
                    let found = Found { script, seeds: vec![seed], failure };
                    let found = shrink(found, &mut play, self.deadline.map(|_| since + SHRINKING))?;
                    self.state().found.push(found);
                }
            }
        }
        Ok(())
    }

    /// Returns the seed of the next trial, and the commands that it must avoid.
    fn next_try(&self) -> Option<(u64, Vec<String>)> {
        let mut state = self.state();
        let is_late = self.deadline.is_some_and(|deadline| Instant::now() >= deadline);
        let is_done = state.tries >= state.most_tries || state.failures == RIVALS;
        if is_late || is_done || self.stop.interrupted() {
            return None;
        }
        state.tries += 1;
        if state.failures == 0 {
            let seconds = self.progress.elapsed().as_secs();
            self.progress.set_message(format!("{} scripts in {seconds} s", state.tries));
        }
        // Searches with adjacent seeds must not run the same trials.
        let seed = self.seed.wrapping_mul(1_000_003).wrapping_add(state.tries);
        Some((seed, state.without.clone()))
    }
}

/// Returns the lines of a script's file. The prompt would drop a comment after the failing line.
fn lines_of(found: &Found) -> Vec<String> {
    let mut lines = Vec::new();
    for line in record::scenario::lines(&found.failure).take(COMMENT_LINES) {
        lines.push(format!("# {}", printing::escaped(&printing::without_middle(line, 200))));
    }
    lines.push(format!("seed {}", found.seeds[0]));
    lines.push(format!("servers {}", found.script.servers));
    lines.push(format!("{ALLOW_REFUSALS} # correct code may be unable to follow the lines"));
    lines.extend(found.script.texts());
    lines
}

/// Writes a script, but never over a file of the user's, which may have appeared meanwhile.
fn write(path: &Path, text: &str, may_replace: bool) -> Result<()> {
    let file = if may_replace { File::create(path) } else { File::create_new(path) };
    file.and_then(|mut file| file.write_all(text.as_bytes()))
        .with_context(|| files::unwritable(path))
}

fn without_result(state: &State) -> String {
    let mut text = format!(
        "None of {} with {} has failed.\nThat proves nothing: \
         the search misses races and long chains of events, so also run the `_X` tests.\n",
        counted(state.tries, "random script"),
        counted(state.commands, "command"),
    );
    if !state.without.is_empty() {
        text += &format!("left out because of a `todo!`: {}\n", state.without.join(", "));
    }
    if state.flooded > 0 {
        text += &format!(
            "warning: {} ended early, because the servers sent too much or took too long\n",
            counted(state.flooded, "script")
        );
    }
    text
}

/// Resolves and checks the path of `--save`, so that a bad path fails before the search.
fn new_file(player: &Player, name: &Path) -> Result<(PathBuf, String)> {
    let (path, note) = player.place_for(name)?;
    ensure!(
        path.symlink_metadata().is_err(),
        "{} exists: choose another name",
        escaped_name(&path)
    );
    files::check(Some(&path))?;
    std::fs::remove_file(&path).with_context(|| files::unwritable(&path))?;
    Ok((path, note))
}

/// Returns the path of the script without `--save`. The next search overwrites it.
fn scratch_file(package: &str) -> Result<PathBuf> {
    let folder = cargo::folders(&root::find()?.folder)?.target_directory;
    let path = folder.join(format!("found-in-{package}.{}", record::scenario::EXTENSION));
    let here = std::env::current_dir().unwrap_or_default();
    Ok(path.strip_prefix(here).unwrap_or(&path).to_owned())
}
