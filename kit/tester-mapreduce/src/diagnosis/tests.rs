//! Produces each diagnosis that `course/bugs/reports/mapreduce.txt` does not have.

use std::collections::BTreeMap;

use super::lost_data::DROPPED_FILE_HINT;
use crate::checks::Check;
use crate::journal::{Actor, Call, Ending, Event, File, FileOp, Journal, Step};
use crate::tasks::Tasks;

/// Each row is `> CHECK: RUN => RULE: TEXT`. Rule 5.3 is the third sentence of rule 5.
///
/// A run lists, for the seconds 1, 2 and so on, a process and its events (see [`Run::add`]). It
/// omits events that do not matter, such as most requests for tasks. `c` is the coordinator, and
/// `old` is a worker of the earlier job. `MAP` and `REDUCE` are the events of correct code.
/// In the text, `/` is a line break that follows no punctuation.
const ROWS: &str = r#"
> Lines: 1 begin task-0 5 => no rule:
  at 1.000, worker 1 called Map with the name "task-0", which is not that of an input
> Lines: 1 begin ./in.txt 5 => no rule:
  at 1.000, worker 1 called Map with the name "./in.txt", and not "in.txt"
> Lines: 1 begin in.txt 4 => no rule: at 1.000, worker 1 called Map with 4 of the 5 bytes of in.txt
> Lines: 1 MAP; 2 reduce a: 1 1 => perhaps rule 10.2: at 2.000, worker 2 called Reduce for the key
  "a:", which Map has not emitted / Map has emitted "a"
> Lines: 1 MAP; 2 reduce a 1] 1 => perhaps rule 10.2: at 2.000, worker 2 called Reduce for the key
  "a" with the value "1]", which Map has not emitted for it / Map has emitted "1"
> Lines: 1 map a a b, save mr-0-0, Finish; 2 read mr-0-0, reduce a 1, reduce b 1 => perhaps rule 1.1:
  at 2.000, worker 2 called Reduce for the key "a" with 1 value, but Map has emitted 2 /
  in one task, it reduced keys that `ihash` gives to the tasks 0-1 /
  the job has 1 map task, and this worker tried to read 1 file: mr-0-0
> Lines: 1 map a a b, save x, save y, Finish; 2 read x, read y, reduce a 1, reduce b 1 =>
  the task may have read the files of other reduce tasks:
  at 2.000, worker 2 called Reduce for the key "a" with 1 value, but Map has emitted 2 /
  in one task, it reduced keys that `ihash` gives to the tasks 0-1 /
  the job has 1 map task, and this worker tried to read 2 files: x, y; map in.txt wrote 2 of them
> Lines: 1 MAP; 2 REDUCE, save tmp, create tmp, rename tmp mr-out-0, Finish; c done => no rule:
  no output line begins with the key "a" and a space: at 2.000, worker 2 called Reduce for it /
  at 2.000, worker 2 wrote tmp / at 2.000, worker 2 created tmp again, which emptied it
> Lines: 1 map a a, save .tmp1, remove .tmp1, Finish; c done => DROPPED: map in.txt has left no file:
  at 1.000, worker 1 created .tmp1 / at 1.000, worker 1 removed .tmp1
> Missing: 1 MAP; 2 REDUCE, save .tmp1, remove .tmp1, Finish; c done => DROPPED: at 3.000, `done`
  returned true, but mr-out-0 did not exist, although worker 2 had computed it:
  at 2.000, worker 2 created .tmp1 / at 2.000, worker 2 removed .tmp1
> Panic: 1 MAP; 2 REDUCE, save .tmp1, remove .tmp1, Finish?; c miss .tmp1, panic => DROPPED:
  at 3.000, the coordinator did not find .tmp1: at 2.000, worker 2 removed .tmp1
> Lines: 1 MAP; 2 reduce a 1, reduce a 1 => no rule: at 2.000, worker 2 called Reduce for the key
  "a" with 1 value, but Map has emitted 2 / it called Reduce 2 times for this key
> Lines: 1 MAP; 2 read mr-0-0, miss mr-1-0, reduce a 1 => no rule:
  at 2.000, worker 2 called Reduce for the key "a" with 1 value, but Map has emitted 2 /
  the job has 1 map task, and this worker tried to read 2 files: mr-0-0, mr-1-0 (not found)
> Lines: 1 map a c, Finish; 2 reduce a 1, Finish => no rule:
  at 2.000, worker 2 had finished reduce 0 without a call of Reduce for "c",
  which is key 2 of its 2 in sorted order / the tests cannot see here which files it read

> Lines: old Finish; 1 map a a, Finish; 2 read mr-0-0 => rule 9.2:
  at 3.000, worker 2 read mr-0-0 (4 bytes), which this job had not written
> Lines: 1 MAP, save tmp; old rename tmp mr-0-0; 2 read mr-0-0 => rule 9.2:
  at 3.000, worker 2 read mr-0-0 (4 bytes), a file of the earlier job:
  at 2.000, a worker of the earlier job renamed tmp to mr-0-0
> Panic: 1 MAP; old remove mr-0-0; 2 miss mr-0-0, panic => rule 9.2:
  at 3.000, worker 2 did not find mr-0-0: at 2.000, a worker of the earlier job removed mr-0-0
> Panic: 1 MAP; 2 map a a, create mr-0-0, write mr-0-0; 3 read mr-0-0, panic => rule 6.1:
  at 3.000, worker 3 read mr-0-0 (4 bytes) while it was incomplete; its writer was still at work:
  at 2.000, worker 2 created mr-0-0
> Panic: 1 MAP; 2 map a a, append mr-0-0; 3 read mr-0-0, panic => perhaps rule 5.2:
  at 3.000, worker 3 read mr-0-0 (4 bytes), which has two writers:
  at 1.000, worker 1 created mr-0-0: at 2.000, worker 2 added to mr-0-0
> Panic: 1 MAP; 2 REDUCE, remove mr-0-0, crash; 3 miss mr-0-0, panic => rule 5.3:
  at 3.000, worker 3 did not find mr-0-0: at 2.000, worker 2 removed mr-0-0
> Panic: 1 map a a, save tmp; 2 map a a, save tmp, rename tmp mr-0-0; 1 miss tmp, panic =>
  perhaps rule 5.3: at 3.000, worker 1 did not find tmp: at 2.000, worker 2 renamed tmp to mr-0-0
> Panic: 1 MAP; 2 REDUCE, save tmp, Finish; c rename tmp mr-out-0; 2 Finish?; c miss tmp, panic =>
  perhaps rule 5.2: at 5.000, the coordinator did not find tmp:
  at 3.000, the coordinator renamed tmp to mr-out-0
> Panic: 1 begin in.txt 5; 2 miss mr-0-0, panic => perhaps rule 2.1:
  at 2.000, worker 2 did not find mr-0-0, but map in.txt was not finished:
  worker 1 began it at 1.000, and no report of it had arrived
> Status: 1 map a a, save tmp, Finish; 2 miss mr-0-0, exit 1; 1 rename tmp mr-0-0 => perhaps rule
  2.1: at 2.000, worker 2 did not find mr-0-0: at 3.000, worker 1 renamed tmp to mr-0-0
> Panic: 1 MAP; 2 miss mr-0-1, panic => no rule: at 2.000, worker 2 did not find mr-0-1,
  which no process had made yet; the most similar file is mr-0-0
> Lines: 1 map a a, save tmp, Finish; 2 save mr-out-0, Finish; 1 rename tmp mr-0-0; c done =>
  perhaps rule 2.1: at 1.000, worker 1 reported map in.txt before its files were ready:
  at 3.000, worker 1 renamed tmp to mr-0-0 / at 4.000, `done` returned true and mr-out-0 existed,
  but no attempt had called Reduce and reported: no worker had called Reduce for it
> Changed: 1 MAP; 2 REDUCE, save mr-out-0, Finish; 3 REDUCE, save mr-out-0, rewrote mr-out-0 =>
  rule 6.1: worker 3 rewrote mr-out-0 in place, after another attempt had finished it:
  at 3.000, worker 3 wrote mr-out-0
> Changed: 1 MAP; 2 REDUCE, save mr-out-0, Finish; c done; 3 remove mr-out-0 => rule 11.2:
  at 3.000, `done` returned true, but: at 4.000, worker 3 removed mr-out-0
> Missing: 1 MAP; 2 REDUCE, save tmp, Finish; c done; 2 rename tmp mr-out-0 => rule 11.1:
  at 3.000, `done` returned true, but mr-out-0 did not exist:
  at 4.000, worker 2 renamed tmp to mr-out-0
> Missing: 1 MAP; 2 REDUCE, save out-0, Finish; c done => rule 7.1: at 3.000, `done` returned true,
  but mr-out-0 did not exist, although worker 2 had computed it: at 2.000, worker 2 created out-0
> Stray: 1 MAP; 2 REDUCE, save mr-out-tmp => rule 8.1:
  mr-out-tmp begins with mr-out, but is not mr-out-N: at 2.000, worker 2 created mr-out-tmp

> Panic: old Finish?; c panic => perhaps rule 9.2:
  at 2.000, the coordinator panicked while it handled a call of the earlier job
> Missing: 1 MAP; old Finish!; c done => perhaps rule 9.2:
  at 2.000, a call of the earlier job changed the coordinator's state / at 3.000, `done` returned
  true, but reduce 0 had no reported call of Reduce: no worker had called Reduce for it
> Missing: 1 MAP; c exit 0 => an attempt may have found no pairs in its files, or perhaps rule 11.1:
  at 2.000, the coordinator ended, but reduce 0 had no reported call of Reduce:
  no worker had called Reduce for it
> Lines: 1 MAP; 2 save mr-out-0, Finish; c done =>
  an attempt may have found no pairs in its files, or the job may have ended too early:
  at 3.000, `done` returned true and mr-out-0 existed, but no attempt had called Reduce and
  reported: no worker had called Reduce for it
> Status: c exit 1 => rule 8.2: at 1.000, the coordinator exited with status 1 (main.rs:9)
> Repeats: 1 begin in.txt 5; 2 begin in.txt 5 => rule 4.2:
  at 2.000, worker 2 began map in.txt 1.0 s after worker 1, which was still working on it
> Repeats: 1 MAP; 2 begin in.txt 5 => rule 4.2:
  at 2.000, worker 2 began map in.txt 1.0 s after worker 1, which had reported it at 1.000
> Parallel: 1 return => rule 3.2:
  at 1.000, worker 1 returned, but map in.txt was not finished: no worker had called Map for it
> EarlyEnd: 1 MAP; 2 REDUCE, save tmp, Finish; 1 return => perhaps rule 3.2:
  at 3.000, worker 1 returned, but the outputs were not complete
> NoEnd: => no rule: `Coordinator::make` has not returned
> NoEnd: c poll; 1 Next?; c done? => no rule:
  the coordinator has answered nothing since worker 1 called Next at 2.000, not even `done`
> NoEnd: 1 MAP; 1 MAP; 1 MAP; 1 MAP => no rule: workers have finished map in.txt 4 times
> NoEnd: 1 MAP; 1 Next => no rule: 1 of 1 maps are finished, but no worker has called Reduce
> NoEnd: 1 Next!, map a a; 1 Finish= =>
  the worker may not report its task, or the handler may not record it:
  worker 1 finished map in.txt and called Finish, but the coordinator's state did not change
> NoEnd: 1 Next!, map a a; 1 Finish=; 1 Finish! => no rule:
  1 of 1 maps are finished, but no worker has called Reduce
> NoEnd: 2 Next!; 1 Next, map a a; 1 Finish= => no rule:
  1 of 1 maps are finished, but no worker has called Reduce
> NoEnd: 1 map a a, Finish= => no rule: 1 of 1 maps are finished, but no worker has called Reduce
> NoEnd: 1 MAP; 2 REDUCE, save mr-out-0, Finish => no rule:
  workers have finished all tasks, but `done` has not returned true
> NoEnd: 1 map b, Finish; 2 reduce b 1, save mr-out-1, Finish; 2 Next!; 2 Next => perhaps rule 7.1:
  `done` has not returned true, and the outputs without keys do not exist: mr-out-0 /
  worker 2 called Next at 3.000, and its next call was Next too
> NoEnd: 1 map b, Finish; 2 reduce b 1, save mr-out-0, save mr-out-1, Finish => no rule:
  workers have finished all tasks with keys, but `done` has not returned true
> NoEnd: 1 MAP; 2 REDUCE, save mr-out-0, Finish; c done; c return => rule 12.3:
  the coordinator ended at 4.000, but worker 1 has not
"#;

/// A job with the input `in.txt`. It has one reduce task, or two if Map emits the key `b`.
struct Run {
    journal: Journal,
    inodes: BTreeMap<String, u64>,
    at: f64,
    who: Actor,
}

impl Run {
    fn parse(script: &str) -> Journal {
        let inputs = vec![("in.txt".to_owned(), 5)];
        let journal = Journal { inputs, reduces: 1, lines: Some(Vec::new()), ..Journal::default() };
        let mut run = Run { journal, inodes: BTreeMap::new(), at: 0.0, who: Actor::Test };
        let script = script.replace("MAP", "map a a, save mr-0-0, Finish");
        for second in script.replace("REDUCE", "read mr-0-0, reduce a 1 1").split_terminator(';') {
            let (who, events) = second.trim().split_once(' ').unwrap();
            run.at += 1.0;
            run.who = match who {
                "c" => Actor::Coordinator,
                "old" => Actor::EarlierJob,
                number => Actor::Worker(number.parse().unwrap()),
            };
            run.journal.workers = run.journal.workers.max(run.who.number());
            for event in events.split(", ") {
                run.add(&Vec::from_iter(event.split(' ')));
            }
        }
        run.journal
    }

    /// Adds an event. A call with `?` has not returned. One with `!` changes the coordinator, and
    /// one with `=` does not.
    fn add(&mut self, words: &[&str]) {
        let next = self.journal.steps.len();
        let call = |method: &str, reply, states| {
            let method = method.trim_end_matches(['?', '!', '=']).to_owned();
            Event::Call(Call { method, argument: String::new(), sent: self.at, reply, states })
        };
        let reply = Some((self.at, String::new()));
        let events = match *words {
            ["begin", name, bytes] => vec![Event::Maps(name.into(), bytes.parse().unwrap())],
            ["map", ref keys @ ..] => {
                self.journal.reduces = 1 + usize::from(keys.contains(&"b"));
                let pairs = keys.iter().map(|&key| (key.to_owned(), "1".to_owned())).collect();
                vec![Event::Maps("in.txt".into(), 5), Event::Mapped("in.txt".into(), pairs)]
            }
            ["reduce", key, ref values @ ..] => {
                let values = values.iter().map(|&value| value.to_owned()).collect();
                vec![Event::Reduces(key.into(), values), Event::Reduced(key.into())]
            }
            [method @ ("Next" | "Finish")] => vec![call(method, reply, None)],
            [method @ ("Next?" | "Finish?")] => vec![call(method, None, None)],
            [method @ "Finish="] => vec![call(method, reply, Some((0, 0)))],
            [method @ ("Next!" | "Finish!")] => vec![
                Event::State("Idle".into()),
                call(method, reply, Some((next, next + 2))),
                Event::State("Done".into()),
            ],
            ["lose", method] => vec![Event::Unanswered(method.into())],
            ["done"] => vec![Event::Done(None), Event::Done(Some(true))],
            ["poll"] => vec![Event::Done(None), Event::Done(Some(false))],
            ["done?"] => vec![Event::Done(None)],
            ["return"] => vec![Event::Ends(Ending::Returned)],
            ["panic"] => vec![Event::Ends(Ending::Panicked)],
            ["crash"] => vec![Event::Ends(Ending::Crashed("while it ran a task".into()))],
            ["exit", code] => {
                vec![Event::Ends(Ending::Exited(code.parse().ok(), "main.rs:9".into()))]
            }
            ["rewrote", name] => {
                self.journal.detected_rewrite = Some((next, name.into()));
                vec![Event::Fault(format!("had rewritten {name}"))]
            }
            ["rename", old, new] => {
                let inode = self.inodes.remove(old).unwrap();
                self.inodes.insert(new.into(), inode);
                vec![Event::File(FileOp::Renames(old.into()), File { name: new.into(), inode })]
            }
            [verb, name] => {
                let verbs = match verb {
                    "save" => vec![FileOp::Creates, FileOp::Writes, FileOp::Closes],
                    "append" => vec![FileOp::Extends, FileOp::Writes, FileOp::Closes],
                    "create" => vec![FileOp::Creates],
                    "write" => vec![FileOp::Writes],
                    "read" => vec![FileOp::Reads(4)],
                    "miss" => vec![FileOp::Misses],
                    "remove" => vec![FileOp::Removes],
                    _ => panic!("unknown event {words:?}"),
                };
                let inode = *self.inodes.entry(name.into()).or_insert(next as u64);
                if let Some(number) = name.strip_prefix("mr-out-").and_then(|it| it.parse().ok()) {
                    self.journal.outputs.push(number);
                }
                let file = File { name: name.into(), inode };
                verbs.into_iter().map(|verb| Event::File(verb, file.clone())).collect()
            }
            _ => panic!("unknown event {words:?}"),
        };
        for what in events {
            let who = if matches!(what, Event::State(_)) { Actor::Coordinator } else { self.who };
            self.journal.steps.push(Step { at: self.at, who, what, backtrace: None });
        }
    }
}

/// Diagnoses a run in which this check has failed, and formats the result as in [`ROWS`].
fn diagnose(check: &str, journal: &Journal) -> Option<String> {
    let ended = journal.steps.iter().find(|step| matches!(step.what, Event::Ends(_)));
    let check = match check {
        "Panic" => None,
        "Lines" => Some(Check::Lines),
        "Changed" => Some(Check::Changed),
        "Missing" => Some(Check::Missing(vec![0])),
        "Stray" => Some(Check::Stray("mr-out-tmp".into())),
        "Repeats" => Some(Check::Repeats),
        "Parallel" => Some(Check::Parallel),
        "EarlyEnd" => Some(Check::EarlyEnd(ended?.who)),
        "Status" => Some(Check::Status(ended?.who)),
        "NoEnd" => Some(Check::NoEnd),
        _ => panic!("unknown check {check}"),
    };
    let mut tasks = Tasks::new(journal);
    // A run without file operations stands for a platform that cannot watch them.
    tasks.are_files_known = journal.steps.iter().any(|step| step.file().is_some());
    let error = tasks.diagnose(check.as_ref())?;
    let first_line = error.text.lines().next()?;
    let is_verdict = error.rule.is_none() || error.hint.is_some();
    assert!(!(is_verdict && first_line.ends_with([',', ';'])), "unfinished: {first_line}");
    let verdict = match error.rule {
        None => error.hint.unwrap_or_else(|| "no rule".to_owned()),
        Some(rule) => {
            let name = format!("{}.{}", rule.name().replace("mapreduce:", "rule "), rule.1 + 1);
            let hint =
                error.hint.map(|hint| hint.replace(&rule.hint(), &format!("perhaps {name}")));
            hint.unwrap_or(name)
        }
    };
    let text = error.text.replace(":\n", ": ").replace(";\n", "; ").replace(",\n", ", ");
    Some(format!("{verdict}: {}", text.replace('\n', " / ")))
}

#[test]
fn an_early_reduce_names_the_map_task_that_still_runs() {
    let mut journal = Run::parse("1 map a a, lose Finish, begin b.txt 5; 2 reduce a 1");
    journal.inputs.push(("b.txt".to_owned(), 5));
    let text = Tasks::new(&journal).find_early_reduce().unwrap().text;
    assert!(text.contains("but map b.txt was not finished"), "{text}");
}

#[test]
fn a_read_before_a_panic_is_of_the_current_task() {
    let describe = |script| Tasks::new(&Run::parse(script)).describe_read_before_panic();
    assert_eq!(describe("1 read in.txt, MAP; 1 Next, panic"), None);
    assert!(describe("1 Next, read in.txt, panic").unwrap().contains("read in.txt"));
}

#[test]
fn each_run_gets_its_diagnosis() {
    let mut differences = String::new();
    for row in ROWS.split("\n> ").skip(1) {
        let row = Vec::from_iter(row.split_whitespace()).join(" ");
        let (run, expected) = row.split_once(" => ").unwrap();
        let expected = expected.replace("DROPPED", DROPPED_FILE_HINT);
        let (check, script) = run.split_once(':').unwrap();
        let found = diagnose(check, &Run::parse(script)).unwrap_or_default();
        if found != expected {
            differences += &format!("\n{run}\n  expected: {expected}\n  found:    {found}");
        }
    }
    assert!(differences.is_empty(), "{differences}");
}
