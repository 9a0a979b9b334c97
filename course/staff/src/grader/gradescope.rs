//! Writes the autograder archive for Gradescope, and the file `results.json`.
//!
//! Both follow <https://gradescope-autograders.readthedocs.io/en/latest/specs/>.

use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result, bail};
use catalog::course::USUAL_YEAR;
use handout::class::HIDDEN;
use handout::contents::Item;
use handout::{checkout, git};
use scripts::lab::handin::archive;
use serde_json::{Value, json};
use toolbox::backup::Writer;
use toolbox::files::error_context;
use toolbox::stdout;

use super::results::{Fault, Row, TestGrade};
use super::scheme::Scheme;
use super::{COMMIT_FILE, kit_commit, outputs, report, student_view};
use crate::grader::options::Gradescope;

/// The part of a container's timeout that is reserved for starting it and writing the results.
const RESERVED_SECS: u64 = 45;

/// The part of a container's memory that is reserved for the grader itself.
const RESERVED_MIB: u64 = 256;

/// Runs `lab gradescope`.
pub(super) fn run(options: &Gradescope) -> Result<()> {
    let Gradescope { file, rules, minutes, memory } = options;
    let kit = super::repo_root()?;
    if rules.tests.is_empty() {
        bail!("name the tests of the assignment, such as raft or 2A");
    }
    // A student must not choose the year.
    let year = rules.year.unwrap_or(USUAL_YEAR);
    Scheme::new(rules, year)?.handout(&kit, |_| true)?;
    let mut items = Vec::new();
    let mut add = |path: PathBuf, contents: Vec<u8>| {
        items.push(Item {
            is_program: contents.starts_with(b"#!/"),
            path,
            contents,
            is_students: false,
        });
    };
    let read = |path: &Path| fs::read(path).with_context(|| error_context("read", path));
    let mut words = rules.to_args(year);
    words.push(format!("--memory={}", memory - RESERVED_MIB));
    for (name, path) in [("points", &rules.points), ("secret", &rules.secret)] {
        if let Some(path) = path {
            add(name.into(), read(path)?);
            words.push(format!("--{name}=../{name}"));
        }
    }
    let words: Vec<_> =
        words.iter().map(|word| printing::Shell::Posix.quoted(word.as_bytes())).collect();
    let settings =
        format!("options+=({})\nseconds={}\n", words.join(" "), minutes * 60 - RESERVED_SECS);
    for (name, text) in [
        ("common.sh", include_str!("gradescope/common.sh").to_owned() + &settings),
        ("setup.sh", include_str!("gradescope/setup.sh").to_owned()),
        ("run_autograder", include_str!("gradescope/run_autograder").to_owned()),
    ] {
        add(name.into(), text.replace("\r\n", "\n").into_bytes());
    }
    add(Path::new("kit").join(COMMIT_FILE), kit_commit(&kit).into_bytes());
    for name in kit_files(&kit, file)? {
        add(Path::new("kit").join(&name), read(&kit.join(name))?);
    }
    checkout::write(file, &archive::zip(&items), false).map_err(Error::msg)?;
    let file = printing::escaped_name(file);
    stdout::print(format!(
        "upload {file} as the autograder; it has the solutions, so keep it private\n"
    ))
}

/// Returns the files of the kit, with the hidden tests even if Git ignores them.
fn kit_files(kit: &Path, archive: &Path) -> Result<Vec<PathBuf>> {
    let mut names = git::files(kit).map_err(Error::msg)?;
    for lab in fs::read_dir(kit.join(HIDDEN)).into_iter().flatten().flatten() {
        let tests = fs::read_dir(lab.path()).into_iter().flatten().flatten();
        names.extend(
            tests.map(|test| Path::new(HIDDEN).join(lab.file_name()).join(test.file_name())),
        );
    }
    names.sort();
    names.dedup();
    let is_archive =
        |name: &Path| same_file::is_same_file(kit.join(name), archive).unwrap_or(false);
    names.retain(|name| {
        kit.join(name).is_file() && !is_archive(name) && name != Path::new(COMMIT_FILE)
    });
    Ok(names)
}

/// Writes `results.json`. The format needs a score, so a fault of the machine writes nothing.
pub(super) fn write_results(path: &Path, row: Row<'_>, kit: &str) -> Result<()> {
    let Some(results) = results_json(row, kit) else { return Ok(()) };
    let has_same_score = |old: &str, new: &str| {
        let [old, new] = [old, new].map(serde_json::from_str::<Value>);
        (old.ok()?["score"] == new.ok()?["score"]).then(Vec::new)
    };
    Writer::new(outputs::write_file, true).write(
        path,
        format!("{results:#}\n").into(),
        has_same_score,
    )
}

fn results_json(row: Row<'_>, kit: &str) -> Option<Value> {
    let mut grade = match student_view::redact(row) {
        Ok(grade) => grade,
        Err(Fault::Packing(reason)) => {
            let output = format!(
                "Your submission was not graded: {reason}\n\
                 Write an archive with `scripts/lab submit`, and hand that in."
            );
            return Some(json!({ "score": 0, "output": output, "output_format": "text" }));
        }
        Err(_) => return None,
    };
    let mut output = String::new();
    for doubt in grade.doubts.iter().flatten() {
        let _ = writeln!(output, "This score is in doubt: {}", printing::escaped(&doubt.reason));
        grade.notes.retain(|note| *note != doubt.reason);
    }
    let grade = &grade;
    let test = |test: &TestGrade| {
        json!({
            "name": format!("{}: {}", test.part, test.tally.name()),
            "score": test.points,
            "max_score": test.of,
            "output": format!("{}\n{}", report::score_reason(grade, test), report::failure_details(test)),
            "visibility": if test.hidden { "after_published" } else { "visible" },
        })
    };
    Some(json!({
        "score": grade.points,
        "execution_time": grade.wall_s.ceil() as u64,
        "output": format!("{output}{}Graded with the kit {kit}.", report::remarks(grade)),
        // The default of this field shows a student's text as HTML.
        "output_format": "text",
        // The standard output has the instructor's table.
        "stdout_visibility": "hidden",
        "tests": grade.tests.iter().map(test).collect::<Vec<_>>(),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_have_the_fields_of_the_specification() {
        let mut grade = report::tests::sample_grade();
        grade.tests[2].hidden = true;
        let found = results_json(Ok(&grade), "abc").unwrap();
        assert_eq!((&found["score"], &found["output_format"]), (&json!(4.0), &json!("text")));
        let failed = &found["tests"][1];
        assert_eq!((&failed["score"], &failed["max_score"]), (&json!(0.0), &json!(4.0)));
        assert!(failed["output"].as_str().unwrap().contains("LAB_SEED=0x3 cargo test"));
        assert_eq!(found["tests"][2]["visibility"], "after_published");
        assert_eq!(results_json(Err(&Fault::Machine("the disk is full".into())), ""), None);
    }

    #[test]
    fn a_doubt_stands_beside_the_score() {
        let mut grade = report::tests::sample_grade();
        grade.doubts = Some(vec![crate::grader::doubts::Kind::TimeLimit.because("too slow")]);
        grade.notes.push("too slow".into());
        let found = results_json(Ok(&grade), "abc").unwrap();
        assert_eq!(found["score"], 4.0);
        assert_eq!(found.to_string().matches("too slow").count(), 1);
        assert!(
            found["output"].as_str().unwrap().starts_with("This score is in doubt: too slow\n")
        );
    }

    #[test]
    fn results_have_no_text_of_a_hidden_test() {
        let found = results_json(Ok(&report::tests::grade_with_secrets()), "abc").unwrap();
        assert!(!found.to_string().contains("SECRET"), "{found:#}");
        assert_eq!(found["tests"][3]["name"], "raft 2A: hidden test 1");
        assert_eq!(found["stdout_visibility"], "hidden");
    }
}
