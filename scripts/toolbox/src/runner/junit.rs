//! Writes the results as JUnit XML, which CI systems read. Each test is one case.
//!
//! The crate `quick-junit` would add an eighth to the time of dstest's build.

use std::io;

use quick_xml::events::{BytesDecl, BytesText, Event};

use super::results::{FailureRecord, Results, Tally, describe_undecided};

type Writer = quick_xml::Writer<Vec<u8>>;

/// The tests of a batch, or of a submission.
pub struct Suite<'a> {
    pub name: &'a str,
    pub seconds: f64,
    pub properties: Vec<(&'a str, String)>,
    pub cases: Vec<Case<'a>>,
}

/// A test, and the reason if it fails because it could not run.
pub type Case<'a> = (&'a Tally, Option<String>);

pub fn to_xml(results: &Results) -> String {
    let cases = results.tests.iter().filter(|it| it.runs > 0).map(|it| (it, None)).collect();
    let suite = Suite { name: "dstest", seconds: results.wall_s, properties: Vec::new(), cases };
    suites_to_xml("dstest", &[suite])
}

pub fn suites_to_xml(name: &str, suites: &[Suite<'_>]) -> String {
    let mut xml = Writer::new_with_indent(Vec::new(), ' ', 4);
    let written = xml.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)));
    let written = written.and_then(|()| {
        write_group(&mut xml, "testsuites", name, suites, |xml| {
            for suite in suites {
                write_group(xml, "testsuite", suite.name, std::slice::from_ref(suite), |xml| {
                    write_properties(xml, &suite.properties)?;
                    suite.cases.iter().try_for_each(|case| write_case(xml, case))
                })?;
            }
            Ok(())
        })
    });
    written.expect("the file is in memory");
    String::from_utf8(xml.into_inner()).expect("all parts are text") + "\n"
}

/// Writes an element that has the totals of these suites.
fn write_group(
    xml: &mut Writer,
    tag: &str,
    name: &str,
    suites: &[Suite<'_>],
    contents: impl FnOnce(&mut Writer) -> io::Result<()>,
) -> io::Result<()> {
    let cases = suites.iter().flat_map(|suite| &suite.cases);
    let failed = cases.clone().filter(|(tally, reason)| tally.failed > 0 || reason.is_some());
    let seconds = suites.iter().fold(0.0, |sum, suite| sum + suite.seconds);
    let element = xml.create_element(tag).with_attributes([
        ("name", &*escape(name)),
        ("tests", &cases.count().to_string()),
        ("skipped", "0"),
        ("errors", "0"),
        ("failures", &failed.count().to_string()),
        ("time", &format!("{seconds:.3}")),
    ]);
    element.write_inner_content(contents).map(drop)
}

fn write_case(xml: &mut Writer, (tally, reason): &Case<'_>) -> io::Result<()> {
    let mut properties = Vec::new();
    for (name, count) in [("unknown", tally.unknown), ("warnings", tally.warned_runs())] {
        properties.extend((count > 0).then(|| (name, count.to_string())));
    }
    let element = xml.create_element("testcase").with_attributes([
        ("name", &*escape(&tally.test)),
        ("classname", &escape(&tally.package)),
        ("time", &format!("{:.3}", tally.processes.real_s)),
    ]);
    if properties.is_empty() && reason.is_none() && tally.failed == 0 {
        return element.write_empty().map(drop);
    }
    let contents = |xml: &mut Writer| {
        write_properties(xml, &properties)?;
        if let Some(reason) = reason {
            xml.create_element("failure")
                .with_attribute(("message", &*escape(reason)))
                .write_empty()?;
        } else if tally.failed > 0 {
            write_failures(xml, tally)?;
        }
        if let Some(note) = describe_undecided([*tally]) {
            xml.create_element("system-out").write_text_content(BytesText::new(&note))?;
        }
        Ok(())
    };
    element.write_inner_content(contents).map(drop)
}

fn write_failures(xml: &mut Writer, tally: &Tally) -> io::Result<()> {
    let first = tally.failures.iter().min_by_key(|failed| failed.seed);
    let headline = first.map_or_default(FailureRecord::headline);
    let message = format!("{} of {} runs failed: {headline}", tally.failed, tally.runs);
    let mut text = String::new();
    for FailureRecord { seed, message, replay, .. } in &tally.failures {
        text += &format!("seed {seed:#x}: {message}\n    {replay}\n");
    }
    let element = xml.create_element("failure").with_attribute(("message", &*escape(&message)));
    element.write_text_content(BytesText::new(&escape(&text))).map(drop)
}

fn write_properties(xml: &mut Writer, properties: &[(&str, String)]) -> io::Result<()> {
    if !properties.is_empty() {
        xml.create_element("properties").write_inner_content(|xml| {
            for (name, value) in properties {
                let attributes = [("name", *name), ("value", &escape(value))];
                xml.create_element("property").with_attributes(attributes).write_empty()?;
            }
            Ok(())
        })?;
    }
    Ok(())
}

/// Replaces the characters that XML forbids.
fn escape(text: &str) -> String {
    printing::escaped_lines(text).replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runner::workspace::Test;
    use crate::runner::{Clock, Failure, Run};

    #[test]
    fn each_test_that_ran_has_a_case() {
        let tests = ["a::x_2A", "a::y_2A", "a::z_2A"].map(|path| Test::new("raft", path));
        let mut results = Results::new(Clock::Virtual, &tests);
        let passed = Run { seed: 1, seconds: Some(0.5), metrics: None, failure: None };
        results.tests[0].add_run(&passed);
        let failure = Failure {
            finding: Default::default(),
            message: "1 < 2 \u{1b}[0m\u{ffff}".to_owned(),
            place: None,
        };
        let failed = Run { seed: 42, failure: Some(failure), ..passed };
        results.tests[1].add_run(&failed);
        results.tests[1].add_failure(FailureRecord::new(failed, "again".to_owned()));
        let xml = to_xml(&results);
        let lines: Vec<&str> = xml.lines().map(str::trim).collect();
        let counts = r#"name="dstest" tests="2" skipped="0""#;
        let message = "1 &lt; 2 \\x1b[0m\u{fffd}";
        let expected = [
            r#"<?xml version="1.0" encoding="UTF-8"?>"#,
            &format!(r#"<testsuites {counts} errors="0" failures="1" time="0.000">"#),
            &format!(r#"<testsuite {counts} errors="0" failures="1" time="0.000">"#),
            r#"<testcase name="a::x_2A" classname="raft" time="0.000"/>"#,
            r#"<testcase name="a::y_2A" classname="raft" time="0.000">"#,
            &format!(r#"<failure message="1 of 1 runs failed: {message}">seed 0x2a: {message}"#),
            "again",
            "</failure>",
            "</testcase>",
            "</testsuite>",
            "</testsuites>",
        ];
        assert_eq!(lines, expected);
    }
}
