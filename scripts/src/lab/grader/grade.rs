//! `lab grade` and `lab check`.
//!
//! A fault of the machine or of the packing is never a grade. So the grader first grades our own
//! solution, and a submission that it cannot grade gets a reason instead of points.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result, anyhow, bail};

use super::audit::Inventory;
use super::bench::{Bench, Builds};
use super::class::{self, Download, Entry};
use super::gradebook::Gradebook;
use super::machine::{Machine, Slot, Slots};
use super::results::{self, Fault, Grade, Graded, Results};
use super::scheme::{self, Planned, Scheme};
use super::stored::{self, Scope};
use super::trial::{self, Grader, Trial};
use super::{gradescope, points, report, uploads};
use crate::backup::Writer;
use crate::lab::Ending;
use crate::lab::handin::submission::Submission;
use crate::lab::options::{Host, Options, Rules};
use crate::runner::names;
use crate::runner::sandbox::{self, Limits, Sandbox};
use crate::runner::stop::Stop;
use crate::shared_options::parse_shard;
use crate::stdout;
use crate::wording::counted;
use handout::contents::Handout;
use handout::course::{Lab, USUAL_YEAR};

/// The number of submissions for each core that may wait for their runs in real time.
const OPEN_PER_CORE: usize = 4;

/// Runs `lab check`.
pub(in crate::lab) fn check(rules: &Rules, host: &Host) -> Result<()> {
    crate::platform::need_limits()?;
    let kit = crate::root::kit()?;
    let scheme = Scheme::new(rules, rules.year.unwrap_or(USUAL_YEAR))?;
    let labs = scheme.handout(&kit, |lab| !lab.is_extra)?;
    let (grader, plan) = Grader::new(&kit, scheme, labs, host, None)?;
    grader.check(&plan)?;
    stdout::print("the grader works on this machine\n")
}

/// Runs `lab grade`.
pub(in crate::lab) fn run(options: &Options) -> Result<Ending> {
    crate::platform::need_limits()?;
    let Options { folder, rules, host, files, .. } = options;
    let shard = options.shard.as_deref().map(parse_shard).transpose().map_err(Error::msg)?;
    let kit = crate::root::kit()?;
    let gradebook = Gradebook::open(files)?;
    let mut own: Vec<_> = files.paths().chain(&rules.secret).chain(&rules.points).collect();
    own.extend(files.roster.iter().chain(gradebook.as_ref().map(|it| &it.path)));
    let Download { mut entries, export, inventory } = class::find(folder, options.all, &own)?;
    let (scheme, labs) = scheme(&kit, rules, &entries)?;
    report::check(files)?;
    require_labs(options, &scheme, &mut entries)?;
    let saved = match &files.json {
        Some(path) if options.resume => Results::saved(path)?,
        _ => None,
    };
    let mut known = saved.as_ref().map(Results::names).unwrap_or_default();
    let all = entries.iter().map(|entry| &*entry.name).chain(known.iter().copied());
    let same = uploads::pairs(&files.same, &all.collect())?;
    if let Some(saved) = saved.as_ref().filter(|_| !files.overwrite) {
        saved.refuse_nameless(&entries)?;
    }
    let mut of_other_shards = BTreeSet::new();
    if let Some(shard) = shard {
        let mut shards = (1..=shard.of).cycle();
        let others = entries.extract_if(.., |_| shards.next() != Some(shard.index));
        of_other_shards.extend(others.map(|entry| entry.name));
    }
    let names = BTreeSet::from_iter(entries.iter().map(|entry| &*entry.name));
    known.extend(&names);
    stored::refuse_fewer(files, &known, scope(options))?;
    let (grader, plan) = Grader::new(&kit, scheme, labs, host, options.time_limit)?;
    let mut results =
        Results { gradebook, of_other_shards, ..grader.no_results(&kit, &plan, options) };
    if let Some(mut saved) = saved {
        if files.overwrite {
            saved.overwrite(&entries);
        }
        results.resume(saved)?;
    }
    results.join(same);
    results.add_export(export);
    results.expect(&entries);
    results.refuse_teams()?;
    for name in results.outdated(&entries) {
        printing::error_line!(
            "warning: this code of {name} does not count: the results have a later upload with \
             the same name"
        );
    }
    grader.check(&plan)?;
    let writer = report::writer(files);
    let board = Mutex::new(Board { options, results, names, writer, printed: 0, error: None });
    grader.grade_all(&entries, &plan, &board);
    board.into_inner().expect("no report panics").finish(&inventory, &grader.stop)
}

fn scope(options: &Options) -> Scope {
    match options.shard {
        Some(_) => Scope::Shard,
        None if options.all => Scope::Class,
        None => Scope::Submission,
    }
}

/// The workspace for grading, and the labs with tests that count.
type Labs = (Handout, Vec<&'static Lab>);

/// Chooses the year, and checks the names of the command line.
fn scheme<'a>(kit: &Path, rules: &'a Rules, entries: &[Entry]) -> Result<(Scheme<'a>, Labs)> {
    let of_year = |year| {
        let scheme = Scheme::new(rules, year)?;
        let codes = || entries.iter().flat_map(|entry| &entry.code);
        let is_there =
            |lab: &Lab| codes().any(|code| code.labs.contains(&scheme.edition.package(lab)));
        let labs = scheme.handout(kit, is_there)?;
        Ok((scheme, labs))
    };
    match (rules.year, class::year(entries)) {
        // Earlier versions took all names for those of the usual year.
        (None, Some(year)) => of_year(year).or_else(|error: Error| {
            let Ok(usual) = of_year(USUAL_YEAR) else { return Err(error) };
            printing::error_line!("warning: grading as in {USUAL_YEAR}, not {year}: {error:#}");
            Ok(usual)
        }),
        (year, _) => of_year(year.unwrap_or(USUAL_YEAR)),
    }
}

/// Gives a reason to each entry without a lab. Returns an error if there is nothing to grade.
fn require_labs(options: &Options, scheme: &Scheme<'_>, entries: &mut [Entry]) -> Result<()> {
    let edition = scheme.edition;
    let no_lab =
        format!("has no lab of {}: the code must be in a folder such as raft/src", edition.year);
    let has_lab = |code: &Submission| {
        edition.labs_and_extras().any(|lab| code.labs.contains(&edition.package(lab)))
    };
    for entry in
        entries.iter_mut().filter(|entry| entry.code.as_ref().is_ok_and(|code| !has_lab(code)))
    {
        entry.code = Err(anyhow!(no_lab.clone()));
    }
    let reasons: Option<Vec<_>> = entries.iter().map(|entry| entry.code.as_ref().err()).collect();
    let Some(reasons) = reasons else { return Ok(()) };
    if let Some(path) = &options.gradescope {
        gradescope::write_results(path, Err(&Fault::Packing(format!("it {:#}", reasons[0]))), "")?;
    }
    let name = if options.all {
        entries[0].name.clone().into()
    } else {
        printing::escaped_name(&options.folder)
    };
    let start = if options.all { "no submission can be graded: " } else { "" };
    Err(anyhow!("{start}{name} {:#}", reasons[0]))
}

impl<'a> Grader<'a> {
    /// Builds the tests, and returns those that give points.
    fn new(
        kit: &Path,
        scheme: Scheme<'a>,
        (handout, graded): Labs,
        host: &Host,
        seconds: Option<u64>,
    ) -> Result<(Self, Vec<Planned>)> {
        let stop = Stop::on_signals()?;
        let deadline =
            seconds.and_then(|seconds| Instant::now().checked_add(Duration::from_secs(seconds)));
        if let Some(seconds) = seconds {
            let stop = stop.clone();
            thread::spawn(move || {
                thread::sleep(Duration::from_secs(seconds));
                stop.end_batch();
            });
        }
        let limits =
            Limits { memory: host.memory.unwrap_or(trial::LIMITS.memory), ..trial::LIMITS };
        let mut sandbox = Sandbox::new(limits, host.user_id);
        sandbox.secret = Some(kit.to_owned());
        match sandbox.isolate() {
            Ok(()) => {}
            Err(reason) if host.require_isolation => return Err(reason),
            Err(reason) if host.user_id.is_some() => printing::error_line!("warning: {reason:#}"),
            Err(reason) => printing::error_line!(
                "warning: a submission can read and change your files, also the solutions and the \
                 hidden tests, so grade only code that you trust: {reason:#}"
            ),
        }
        if sandbox.isolation == sandbox::Isolation::Older {
            printing::error_line!(
                "warning: bubblewrap before 0.7.0 cannot limit the sum of temporary files"
            );
        }
        printing::error_line!(
            "the labs of {}, with the kit {}",
            scheme.edition.year,
            results::commit(kit)
        );
        printing::error_line!("building the tests; the first time takes a few minutes");
        let bench = Bench::new(kit, handout, &graded, sandbox.clone())?;
        let plan = scheme.plan(&bench.tests)?;
        // A run must not change what the compiler builds next.
        sandbox.user = sandbox.user.map(|id| id + 1);
        Ok((Grader { bench, scheme, machine: Machine::new(), sandbox, stop, deadline }, plan))
    }

    /// Builds our solution in the sandbox, and runs the first test of each part and the hidden
    /// tests. One run is in real time, if any run of the students is.
    fn check(&self, plan: &[Planned]) -> Result<()> {
        let code = &self.bench.known_good;
        let mut sample: Vec<Planned> = plan.to_vec();
        sample.retain(|planned| code.labs.contains(&self.bench.name(&planned.test.package)));
        sample.dedup_by(|Planned { test, .. }, first| {
            (&test.package, test.last_word()) == (&first.test.package, first.test.last_word())
                && !points::is_hidden(test)
        });
        if sample.is_empty() {
            printing::error_line!(
                "warning: the kit has no solution with which to check these tests"
            );
        }
        for (index, planned) in sample.iter_mut().enumerate() {
            let is_real = index == 0 && planned.real > 0 && !names::starts_processes(&planned.test);
            (planned.seeds, planned.real) = (1, is_real.into());
        }
        let sample: Vec<&Planned> = sample.iter().collect();
        let checked = self.build(code, &sample).map_err(Error::msg).and_then(|builds| {
            if let Some(problem) = builds.hidden.problems.values().next() {
                bail!(problem.lines().take(2).collect::<Vec<_>>().join(" "));
            }
            let cores = Slots::new(1);
            let tests = self.run(&builds, &sample, false, cores.take())?;
            let failed = tests
                .iter()
                .find_map(|test| Some((test.tally.name(), test.tally.failures.first()?)));
            failed.map_or(Ok(()), |(name, failure)| Err(anyhow!("{name}: {}", failure.headline())))
        });
        if self.stop.requested() {
            bail!("stopped before the first submission: nothing is graded");
        }
        checked.context("nothing is graded, because the kit's own solution fails here")
    }

    fn build(&self, code: &Submission, plan: &[&Planned]) -> Result<Builds, Fault> {
        let has_tests = |lab: &&Lab| plan.iter().any(|planned| planned.test.package == lab.package);
        let labs: Vec<&Lab> = self.bench.labs().filter(has_tests).collect();
        self.machine.beside(|| self.bench.build(code, &labs, &self.stop)).0
    }

    /// Makes the runs of the public tests, and then those of the hidden ones. In the other order, a
    /// run without isolation could leave what it has seen in a file, and a public test print it.
    fn run(
        &self,
        builds: &Builds,
        plan: &[&Planned],
        is_student: bool,
        turn: Slot<'_>,
    ) -> Result<Vec<Graded>> {
        let (hidden, public): (Vec<&Planned>, _) =
            plan.iter().partition(|planned| points::is_hidden(&planned.test));
        // The hidden tests need some of the time that is left.
        let now = Instant::now();
        let half_time = self.deadline.map(|end| now + end.saturating_duration_since(now) / 2);
        let first = Trial::new(self, &builds.public, &public, is_student);
        first.simulate(half_time.filter(|_| !hidden.is_empty()))?;
        drop(turn);
        first.wait()?;
        builds.hidden.open()?;
        let second = Trial::new(self, &builds.hidden, &hidden, is_student);
        second.simulate(None)?;
        second.wait()?;
        Ok(first.results().into_iter().chain(second.results()).collect())
    }

    /// Returns the results before the first submission.
    fn no_results(&self, kit: &Path, plan: &[Planned], options: &Options) -> Results {
        let mut code: Vec<_> = self.bench.complete.iter().collect();
        code.retain(|item| {
            item.path.extension().is_some_and(|end| end == "rs")
                && !item.path.starts_with("scripts")
        });
        code.sort_by_key(|item| &item.path);
        let tests =
            plan.iter().map(|Planned { test, of, seeds, real }| (&test.path, of, seeds, real));
        let rules = format!(
            "{} {:?} {:?}",
            self.scheme.description(),
            self.sandbox.limits,
            Vec::from_iter(tests)
        );
        Results {
            format: results::FORMAT,
            year: self.scheme.edition.year,
            seeds: self.scheme.seeds,
            real: options.rules.real,
            isolated: self.sandbox.isolates(),
            kit: results::commit(kit),
            setup: scheme::digest(
                code.iter().map(|item| &*item.contents).chain([rules.as_bytes()]),
            ),
            shard: options.shard.clone(),
            ..Results::default()
        }
    }

    /// Builds a submission while the one before it is simulated, and earlier ones wait in real time.
    fn grade_all(&self, entries: &[Entry], plan: &[Planned], board: &Mutex<Board<'_>>) {
        let open = Slots::new(OPEN_PER_CORE * self.machine.cores);
        let cores = Slots::new(1);
        let board = || board.lock().expect("no report panics");
        let finish = |entry: &Entry, result| {
            // The runs of an interrupted submission are incomplete.
            if !self.stop.interrupted() && !board().add(&entry.name, result) {
                self.stop.end_batch();
            }
        };
        board().print();
        thread::scope(|scope| {
            for entry in entries {
                let slot = open.take();
                if self.stop.interrupted() || board().error.is_some() {
                    break;
                }
                let code = match &entry.code {
                    _ if !board().results.is_pending(&entry.name) => continue,
                    Ok(code) => code,
                    Err(reason) => {
                        finish(entry, Err(Fault::Packing(format!("it {reason:#}"))));
                        continue;
                    }
                };
                let start = Instant::now();
                // Without TESTS, a lab that was not handed in does not count.
                let is_named = !board().options.rules.tests.is_empty();
                let counts = |planned: &&Planned| {
                    is_named || code.labs.contains(&self.bench.name(&planned.test.package))
                };
                let plan: Vec<&Planned> = plan.iter().filter(counts).collect();
                let built = match plan[..] {
                    [] => {
                        Err(Fault::Packing("it has none of the labs that give points".to_owned()))
                    }
                    _ => self.build(code, &plan),
                };
                let needs_bench = built.as_ref().is_ok_and(|built| built.needs_bench);
                let (turn, finish) = (cores.take(), &finish);
                let runs = scope.spawn(move || {
                    let _slot = slot;
                    let grade = built.and_then(|built| {
                        let tests = self.run(&built, &plan, true, turn)?;
                        Ok(self.grade(entry, code, start, tests, &built))
                    });
                    finish(entry, grade);
                });
                if needs_bench {
                    runs.join().expect("no run panics");
                }
            }
        });
    }

    fn grade(
        &self,
        entry: &Entry,
        code: &Submission,
        start: Instant,
        mut tests: Vec<Graded>,
        builds: &Builds,
    ) -> Grade {
        self.scheme.score(&mut tests);
        let year = self.scheme.edition.year;
        let other = code.year.filter(|own| *own != year);
        let other =
            other.map(|own| format!("the workspace is of {own}, but was graded as in {year}"));
        let late = self.stop.requested().then(|| trial::LATE.to_owned());
        let shared = report::static_note(&tests);
        if let Some(note) = &shared {
            let line = format!("{}: {note}", entry.name);
            printing::error_line!("warning: {}", printing::escaped(&line));
        }
        let problems = builds.public.problems.clone();
        let mut hidden_problems = builds.hidden.problems.clone();
        hidden_problems.retain(|lab, _| !problems.contains_key(lab));
        Grade {
            hidden_problems: Some(hidden_problems),
            digest: entry.digest().filter(|_| late.is_none()).unwrap_or_default(),
            notes: code.note().into_iter().chain(other).chain(late).chain(shared).collect(),
            ..Grade::new(&entry.name, start.elapsed(), problems, tests)
        }
    }
}

/// Saves and prints the results as they come.
struct Board<'a> {
    options: &'a Options,
    results: Results,
    /// The submissions of this call. The other results are from earlier calls.
    names: BTreeSet<&'a str>,
    writer: Writer,
    /// The number of rows on the terminal.
    printed: usize,
    /// Why the results cannot be written. Nothing changes after that.
    error: Option<Error>,
}

impl Board<'_> {
    /// Adds the result of a submission. Returns whether it is saved.
    fn add(&mut self, name: &str, result: Result<Grade, Fault>) -> bool {
        if self.error.is_none() {
            let path = self.options.gradescope.as_deref();
            let kit = &self.results.kit;
            let written =
                path.map_or(Ok(()), |path| gradescope::write_results(path, result.as_ref(), kit));
            self.results.set(name, result);
            let files = &self.options.files;
            self.error = written
                .and_then(|()| report::save(&mut self.writer, files, &self.results, name))
                .err();
            self.print();
        }
        self.error.is_none()
    }

    /// Writes the files for the last time. Without a roster, the ending depends only on the
    /// submissions of this call.
    fn finish(self, inventory: &Inventory, stop: &Stop) -> Result<Ending> {
        let Board { options: Options { files, .. }, mut results, names, mut writer, error, .. } =
            self;
        error.map_or(Ok(()), Err)?;
        report::finish(&mut writer, files, &results)?;
        let is_settled = results.settle(&mut writer, inventory, |name| names.contains(name))?;
        let others = results.names().len() - names.len();
        if others > 0 {
            printing::error_line!(
                "the files also keep {}",
                counted(others as u64, "earlier result")
            );
        }
        results.not_graded.retain(|name, _| names.contains(&**name));
        if stop.interrupted() {
            let left = names.iter().filter(|name| results.is_pending(name)).count();
            let all = names.len();
            let advice = if files.json.is_some() { "; continue with --resume" } else { "" };
            bail!("interrupted: {left} of {all} not graded{advice}");
        }
        Ok(results.ending(is_settled))
    }

    /// Prints the next rows, in the order of their names.
    fn print(&mut self) {
        for name in self.names.iter().skip(self.printed) {
            let row = self.results.latest(name).expect("each entry has a result");
            if matches!(row, Err(Fault::Pending)) {
                return;
            }
            let printed = stdout::print(report::text(name, row, self.options.all));
            self.error = self.error.take().or(printed.err());
            self.printed += 1;
        }
    }
}
