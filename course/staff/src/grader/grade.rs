//! Implements `lab grade`, which grades submissions, and `lab check`, which tests the grader.
//!
//! A host failure or a badly packed archive must never become a grade. So the grader first grades
//! our own solution, and a submission that it cannot grade gets a reason instead of points.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result, anyhow, bail};
use catalog::course::{Lab, USUAL_YEAR};
use handout::contents::Handout;
use scripts::lab::Exit;
use scripts::lab::handin::submission::Submission;
use toolbox::backup::Writer;
use toolbox::plural::pluralize;
use toolbox::runner::names;
use toolbox::runner::stop::StopFlag;
use toolbox::runner::workspace::Test;
use toolbox::shared_options::parse_shard;
use toolbox::stdout;

use super::build_workspace::{BuildWorkspace, Builds};
use super::concurrency::{Machine, Permit, Semaphore};
use super::data_loss::{self, Scope};
use super::discovery::{self, Download, Entry, Inventory};
use super::doubts::{self, Doubt, Kind};
use super::gradebook::Gradebook;
use super::isolation::{self, Code};
use super::results::{self, Fault, Grade, Results, TestGrade};
use super::scheme::{PlannedTest, Scheme};
use super::session::{self, Grader, Session};
use super::uploads::{self, Class};
use super::{gradescope, kit_commit, outputs, points, report};
use crate::grader::options::{Options, Rubric, SandboxArgs};
use crate::sandbox::Sandbox;

/// The number of submissions for each core that may wait for their runs in real time.
const MAX_IN_FLIGHT_PER_CORE: usize = 4;

/// Runs `lab check`.
pub(super) fn check(rules: &Rubric, host: &SandboxArgs) -> Result<()> {
    crate::platform::require_sandbox_support()?;
    let kit = super::repo_root()?;
    let scheme = Scheme::new(rules, rules.year.unwrap_or(USUAL_YEAR))?;
    let labs = scheme.handout(&kit, |lab| !lab.is_extra)?;
    let sandbox = isolation::choose(&kit, host, rules.secret.as_deref().as_slice(), Code::Ours)?;
    let (grader, plan) = Grader::new(&kit, scheme, labs, sandbox, host.memory, None)?;
    grader.self_check(&plan)?;
    stdout::print("the grader works on this machine\n")
}

/// Runs `lab grade`.
pub(super) fn run(options: &Options) -> Result<Exit> {
    crate::platform::require_sandbox_support()?;
    let Options { folder, rules, host, files, .. } = options;
    let shard = options.shard.as_deref().map(parse_shard).transpose().map_err(Error::msg)?;
    let kit = super::repo_root()?;
    let gradebook = Gradebook::open(files)?;
    let mut own: Vec<_> = files.paths().chain(&rules.secret).chain(&rules.points).collect();
    own.extend(files.roster.iter().chain(gradebook.as_ref().map(|it| &it.path)));
    let Download { mut entries, export, inventory } = discovery::find(folder, options.all, &own)?;
    let (scheme, labs) = load_scheme(&kit, rules, &entries)?;
    outputs::check_writable(files)?;
    require_labs(options, &scheme, &mut entries)?;
    let saved = match &files.json {
        Some(path) if options.resume => Results::load(path)?.map(|it| Class::new(it, None)),
        _ => None,
    };
    let mut known = saved.as_ref().map_or_default(|it| it.results.upload_names());
    let all = entries.iter().map(|entry| &*entry.name).chain(known.iter().copied());
    let same = uploads::manual_pairs(&files.same, &all.collect())?;
    if let Some(saved) = saved.as_ref().filter(|_| !files.overwrite) {
        saved.reject_unnamed_overwrite(&entries)?;
    }
    let mut in_other_shards = BTreeSet::new();
    if let Some(shard) = shard {
        let mut shards = (1..=shard.count).cycle();
        let others = entries.extract_if(.., |_| shards.next() != Some(shard.index));
        in_other_shards.extend(others.map(|entry| entry.name));
    }
    let names = BTreeSet::from_iter(entries.iter().map(|entry| &*entry.name));
    known.extend(&names);
    data_loss::check_overwrite(files, &known, grading_scope(options))?;
    let mut private = Vec::from_iter(rules.secret.as_deref());
    private.extend(options.all.then_some(&**folder));
    let sandbox = isolation::choose(&kit, host, &private, Code::Students)?;
    let (grader, plan) = Grader::new(&kit, scheme, labs, sandbox, host.memory, options.time_limit)?;
    isolation::check_hidden_tests(&grader.sandbox, &plan, options)?;
    let roster = gradebook.as_ref().map(|it| it.roster.clone());
    let mut class = Class::new(grader.empty_results(&kit, &plan, options), roster);
    class.in_other_shards = in_other_shards;
    if let Some(mut saved) = saved {
        if files.overwrite {
            saved.overwrite(&entries);
        }
        class.resume(saved.results)?;
    }
    class.results.add_manual_pairs(same);
    class.results.add_export(export);
    class.add_entries(&entries);
    class.reject_paired_teams()?;
    for name in class.outdated_entries(&entries) {
        printing::error_line!(
            "warning: this code of {name} does not count: the results have a later upload with \
             the same name"
        );
    }
    grader.self_check(&plan)?;
    let writer = outputs::writer(files);
    let reporter =
        Mutex::new(Reporter { options, class, names, writer, printed_rows: 0, error: None });
    grader.grade_all(&entries, &plan, &reporter);
    let reporter = reporter.into_inner().expect("no report panics");
    reporter.finish(gradebook.as_ref(), &inventory, &grader.stop)
}

fn grading_scope(options: &Options) -> Scope {
    match options.shard {
        Some(_) => Scope::Shard,
        None if options.all => Scope::Class,
        None => Scope::Submission,
    }
}

/// The workspace for grading, and the labs with tests that count.
type LabSet = (Handout, Vec<&'static Lab>);

/// Chooses the year, and checks the names of the command line.
fn load_scheme<'a>(
    kit: &Path,
    rules: &'a Rubric,
    entries: &[Entry],
) -> Result<(Scheme<'a>, LabSet)> {
    let year = rules.year.or_else(|| discovery::most_common_year(entries));
    let scheme = Scheme::new(rules, year.unwrap_or(USUAL_YEAR))?;
    let codes = || entries.iter().flat_map(|entry| &entry.code);
    let is_submitted =
        |lab: &Lab| codes().any(|code| code.labs.contains(&scheme.edition.package(lab)));
    let labs = scheme.handout(kit, is_submitted)?;
    Ok((scheme, labs))
}

/// Marks entries without a lab as ungradable. Returns an error if there is nothing to grade.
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
        (handout, graded): LabSet,
        mut sandbox: Sandbox,
        memory: Option<u64>,
        seconds: Option<u64>,
    ) -> Result<(Self, Vec<PlannedTest>)> {
        let stop = StopFlag::on_signals()?;
        let deadline =
            seconds.and_then(|seconds| Instant::now().checked_add(Duration::from_secs(seconds)));
        if let Some(seconds) = seconds {
            let stop = stop.clone();
            thread::spawn(move || {
                thread::sleep(Duration::from_secs(seconds));
                stop.end_batch();
            });
        }
        printing::error_line!(
            "the labs of {}, with the kit {}",
            scheme.edition.year,
            kit_commit(kit)
        );
        printing::error_line!("building the tests; the first time takes a few minutes");
        let builder = BuildWorkspace::new(kit, handout, &graded, sandbox.clone())?;
        let plan = scheme.plan(&builder.tests)?;
        // A run must not change what the compiler builds next.
        sandbox.user = sandbox.user.map(|id| id + 1);
        Ok((
            Grader { builder, scheme, machine: Machine::new(), sandbox, memory, stop, deadline },
            plan,
        ))
    }

    /// Builds our solution in the sandbox, and runs the first test of each part and the hidden
    /// tests. One run is in real time, if any run of the students is.
    fn self_check(&self, plan: &[PlannedTest]) -> Result<()> {
        let code = &self.builder.solution;
        let mut sample: Vec<PlannedTest> = plan.to_vec();
        sample.retain(|planned| {
            code.labs.contains(&self.builder.package_name(&planned.test.package))
        });
        sample.dedup_by(|PlannedTest { test, .. }, first| {
            (&test.package, test.name_suffix()) == (&first.test.package, first.test.name_suffix())
                && !points::is_hidden(test)
                && !points::is_hidden(&first.test)
        });
        if sample.is_empty() {
            printing::error_line!(
                "warning: the kit has no solution with which to check these tests"
            );
        }
        let first = sample.iter().position(|it| !points::is_hidden(&it.test)).unwrap_or(0);
        for (index, planned) in sample.iter_mut().enumerate() {
            let is_real =
                index == first && planned.real_runs > 0 && !names::starts_processes(&planned.test);
            (planned.seeds, planned.real_runs) = (1, is_real.into());
        }
        let sample: Vec<&PlannedTest> = sample.iter().collect();
        let checked = self.build(code, &sample).map_err(Error::msg).and_then(|builds| {
            if let Some(problem) = builds.hidden.problems.values().next() {
                bail!(problem.lines().take(2).collect::<Vec<_>>().join(" "));
            }
            let cores = Semaphore::new(1);
            let tests = self.run(code, &builds, &sample, false, cores.acquire())?;
            let failed = tests
                .iter()
                .find_map(|test| Some((test.tally.name(), test.tally.failures.first()?)));
            failed.map_or(Ok(()), |(name, failure)| Err(anyhow!("{name}: {}", failure.headline())))
        });
        if self.stop.is_requested() {
            bail!("stopped before the first submission: nothing is graded");
        }
        checked.context("nothing is graded, because the kit's own solution fails here")
    }

    fn build(&self, code: &Submission, plan: &[&PlannedTest]) -> Result<Builds, Fault> {
        let has_tests = |lab: &&Lab| plan.iter().any(|planned| planned.test.package == lab.package);
        let labs: Vec<&Lab> = self.builder.student_labs().filter(has_tests).collect();
        self.machine.run_shared(|| self.builder.build(code, &labs, &self.stop)).0
    }

    /// Runs the public tests, and then the hidden ones. In the opposite order, a run without
    /// isolation could save what it has seen in a file, for a public test to print.
    fn run(
        &self,
        code: &Submission,
        builds: &Builds,
        plan: &[&PlannedTest],
        uses_scheme_seeds: bool,
        cpu_permit: Permit<'_>,
    ) -> Result<Vec<TestGrade>> {
        let (hidden, public): (Vec<&PlannedTest>, _) =
            plan.iter().partition(|planned| points::is_hidden(&planned.test));
        // The hidden tests need some of the time that is left.
        let now = Instant::now();
        let half_time = self.deadline.map(|end| now + end.saturating_duration_since(now) / 2);
        let first = Session::new(self, &builds.public, &public, uses_scheme_seeds);
        first.simulate(half_time.filter(|_| !hidden.is_empty()))?;
        drop(cpu_permit);
        let statics = self.statics(code);
        first.run_real_time(&statics)?;
        builds.hidden.make_readable()?;
        let second = Session::new(self, &builds.hidden, &hidden, uses_scheme_seeds);
        second.simulate(None)?;
        second.run_real_time(&statics)?;
        Ok(first.results().into_iter().chain(second.results()).collect())
    }

    /// Returns a static that can hold state for each lab that has one, or builds on one that has.
    fn statics(&self, code: &Submission) -> BTreeMap<&'static str, String> {
        let mut statics = BTreeMap::new();
        for owner in self.builder.student_labs() {
            let Some(name) = code.static_with_state(&self.builder.package_name(owner.package))
            else {
                continue;
            };
            for lab in self.builder.student_labs() {
                if lab == owner || lab.builds_on.contains(&owner.package) {
                    statics.insert(lab.package, name.clone());
                }
            }
        }
        statics
    }

    fn empty_results(&self, kit: &Path, plan: &[PlannedTest], options: &Options) -> Results {
        let mut code: Vec<_> = self.builder.all_items.iter().collect();
        code.retain(|item| {
            item.path.extension().is_some_and(|end| end == "rs")
                && !item.path.starts_with("scripts")
        });
        code.sort_by_key(|item| &item.path);
        let tests = plan.iter().map(|PlannedTest { test, points, seeds, real_runs, .. }| {
            (&test.path, points, seeds, real_runs)
        });
        let rules = format!(
            "{} {:?} {:?}",
            self.scheme.scoring_fingerprint(),
            self.sandbox.limits,
            Vec::from_iter(tests)
        );
        Results {
            format: results::FORMAT_VERSION,
            year: self.scheme.edition.year,
            seeds: self.scheme.seeds,
            real: options.rules.real,
            isolated: self.sandbox.is_isolated(),
            kit: kit_commit(kit),
            setup: discovery::digest(
                code.iter().map(|item| &*item.contents).chain([rules.as_bytes()]),
            ),
            shard: options.shard.clone(),
            ..Results::default()
        }
    }

    /// Pipelines the submissions: one builds, one is simulated, and earlier ones run in real time.
    fn grade_all(&self, entries: &[Entry], plan: &[PlannedTest], reporter: &Mutex<Reporter<'_>>) {
        let in_flight = Semaphore::new(MAX_IN_FLIGHT_PER_CORE * self.machine.cores);
        let cores = Semaphore::new(1);
        let reporter = || reporter.lock().expect("no report panics");
        let finish = |entry: &Entry, result| {
            // The runs of an interrupted submission are incomplete.
            if !self.stop.interrupted() && !reporter().add(&entry.name, result) {
                self.stop.end_batch();
            }
        };
        reporter().print_ready_rows();
        thread::scope(|scope| {
            for entry in entries {
                let permit = in_flight.acquire();
                if self.stop.interrupted() || reporter().error.is_some() {
                    break;
                }
                let code = match &entry.code {
                    _ if !reporter().class.is_pending(&entry.name) => continue,
                    Ok(code) => code,
                    Err(reason) => {
                        finish(entry, Err(Fault::Packing(format!("it {reason:#}"))));
                        continue;
                    }
                };
                let start = Instant::now();
                // Without TESTS, a lab that was not handed in does not count.
                let is_named = !reporter().options.rules.tests.is_empty();
                let counts = |planned: &&PlannedTest| {
                    is_named
                        || code.labs.contains(&self.builder.package_name(&planned.test.package))
                };
                let plan: Vec<&PlannedTest> = plan.iter().filter(counts).collect();
                let built = match plan[..] {
                    [] => {
                        Err(Fault::Packing("it has none of the labs that give points".to_owned()))
                    }
                    _ => self.build(code, &plan),
                };
                let blocks_next_build = built.as_ref().is_ok_and(|built| built.blocks_next_build);
                let (cpu_permit, finish) = (cores.acquire(), &finish);
                let runs = scope.spawn(move || {
                    let _permit = permit;
                    let grade = built.and_then(|built| {
                        let tests = self.run(code, &built, &plan, true, cpu_permit)?;
                        Ok(self.grade(entry, code, start, tests, &built))
                    });
                    finish(entry, grade);
                });
                if blocks_next_build {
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
        mut tests: Vec<TestGrade>,
        builds: &Builds,
    ) -> Grade {
        self.scheme.score(&mut tests);
        let problems = builds.public.problems.clone();
        let mut hidden_problems = builds.hidden.problems.clone();
        hidden_problems.retain(|lab, _| !problems.contains_key(lab));
        let mut grade = Grade {
            hidden_problems: Some(hidden_problems),
            digest: entry.digest().unwrap_or_default(),
            notes: Vec::from_iter(code.warning()),
            ..Grade::new(&entry.name, start.elapsed(), problems, tests)
        };
        let mut doubts = session::doubts(&grade.tests, self.stop.is_requested());
        doubts.extend(self.doubts_about_code(code, &grade));
        let year = self.scheme.edition.year;
        if let Some(own) = code.year.filter(|own| *own != year) {
            let note = format!("the workspace is of {own}, but was graded as in {year}");
            if grade.points < grade.of && !self.scheme.has_explicit_year() {
                doubts.push(Kind::Year.because(note));
            } else {
                grade.notes.push(note);
            }
        }
        grade.notes.extend(doubts.iter().map(|doubt| doubt.reason.clone()));
        Grade { doubts: Some(doubts), ..grade }
    }

    fn doubts_about_code(&self, code: &Submission, grade: &Grade) -> Vec<Doubt> {
        let mut doubts = Vec::new();
        for lab in self.builder.student_labs() {
            let name = self.builder.package_name(lab.package);
            let is_graded = grade.tests.iter().any(|test| test.tally.package == lab.package);
            if is_graded && self.builder.is_kit_solution(code, &name) {
                let reason = format!("{name} is the solution that the kit hands out");
                doubts.push(Kind::Solution.because(reason));
            }
            if grade.hidden_problems.as_ref().is_some_and(|labs| labs.contains_key(lab.package)) {
                doubts.push(doubts::of_hidden_tests(&name));
            }
        }
        for TestGrade { tally, suspect_static, .. } in &grade.tests {
            // Where processes are the rule, a failure counts. Elsewhere, a harmless counter that
            // numbers the clerks fails with them too.
            if let Some(name) = suspect_static
                && !self.scheme.has_processes(&Test::new(&tally.package, &tally.test))
            {
                doubts.push(Kind::Static.because(format!(
                    "tests fail with processes, perhaps because state survives a crash only in the \
                     static {name}"
                )));
            }
        }
        doubts.dedup();
        let mut problems = grade.problems.values();
        if let Some(solved) = problems.find_map(|text| self.builder.solution_with_error(text)) {
            doubts.push(Kind::Build.because(format!(
                "the instructor must check this result: the solution of {solved} that the grader \
                 has supplied does not compile with this code"
            )));
        }
        doubts
    }
}

/// Saves and prints the results as they come.
struct Reporter<'a> {
    options: &'a Options,
    class: Class,
    /// The submissions of this invocation. The other results come from the resumed file.
    names: BTreeSet<&'a str>,
    writer: Writer,
    printed_rows: usize,
    /// Why the results cannot be written. Nothing changes after that.
    error: Option<Error>,
}

impl Reporter<'_> {
    /// Adds the result of a submission. Returns whether it is saved.
    fn add(&mut self, name: &str, result: Result<Grade, Fault>) -> bool {
        if self.error.is_none() {
            let path = self.options.gradescope.as_deref();
            let kit = &self.class.results.kit;
            let written =
                path.map_or(Ok(()), |path| gradescope::write_results(path, result.as_ref(), kit));
            self.class.set_result(name, result);
            let files = &self.options.files;
            self.error = written
                .and_then(|()| outputs::save(&mut self.writer, files, &self.class.results, name))
                .err();
            self.print_ready_rows();
        }
        self.error.is_none()
    }

    /// Writes the final files. Without a roster, only `names` affect the exit status.
    fn finish(
        self,
        gradebook: Option<&Gradebook>,
        inventory: &Inventory,
        stop: &StopFlag,
    ) -> Result<Exit> {
        let Reporter {
            options: Options { files, all, .. },
            mut class,
            names,
            mut writer,
            error,
            ..
        } = self;
        error.map_or(Ok(()), Err)?;
        outputs::finish(&mut writer, files, &class.results)?;
        let is_current = |name: &str| names.contains(name);
        let is_reconciled =
            outputs::reconcile(&mut writer, &mut class, gradebook, inventory, *all, is_current)?;
        let others = class.results.upload_names().len() - names.len();
        if others > 0 {
            printing::error_line!(
                "the files also keep {}",
                pluralize(others as u64, "earlier result")
            );
        }
        class.results.not_graded.retain(|name, _| names.contains(&**name));
        if stop.interrupted() {
            let left = names.iter().filter(|name| class.is_pending(name)).count();
            let all = names.len();
            let advice = if files.json.is_some() { "; continue with --resume" } else { "" };
            bail!("interrupted: {left} of {all} not graded{advice}");
        }
        Ok(outputs::exit_status(&class.results, is_reconciled))
    }

    /// Prints the next rows, in the order of their names.
    fn print_ready_rows(&mut self) {
        for name in self.names.iter().skip(self.printed_rows) {
            let row = self.class.latest_result(name).expect("each entry has a result");
            if matches!(row, Err(Fault::Pending)) {
                return;
            }
            let written = stdout::print(report::to_text(name, row, self.options.all));
            self.error = self.error.take().or(written.err());
            self.printed_rows += 1;
        }
    }
}
