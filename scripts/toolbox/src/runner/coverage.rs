//! Formats `--coverage`: the percentage of runs in which each kind of fault and situation occurred.

use std::collections::BTreeMap;

use comfy_table::{CellAlignment, Table, presets};
use printing::escaped;

use super::results::Tally;

/// Returns the two tables, and a line about what never happened.
pub fn format_tables(tests: &[Tally]) -> String {
    let (mut parts, mut missed) = (Vec::new(), Vec::new());
    for (part, title) in ["Fault", "Situation"].into_iter().enumerate() {
        let mut rows = BTreeMap::<&str, Vec<(&Tally, u64)>>::new();
        for tally in tests.iter().filter(|tally| tally.runs > 0) {
            for (name, &runs) in tally.coverage.parts()[part] {
                rows.entry(name).or_default().push((tally, runs));
            }
        }
        let mut table = Table::new();
        table.load_style(presets::UTF8_FULL_CONDENSED);
        table.set_header([title, "Runs %", "Tests", "Most often in"]);
        for (&name, tests) in &rows {
            table.add_row(row(name, tests));
            missed.extend(tests.iter().all(|&(_, runs)| runs == 0).then(|| escaped(name)));
        }
        let numbers = table.column_iter_mut().skip(1).take(2);
        numbers.for_each(|column| column.set_cell_alignment(CellAlignment::Right));
        parts.extend((!rows.is_empty()).then(|| table.to_string()));
    }
    if parts.is_empty() {
        return "no coverage: these tests inject no faults".to_owned();
    }
    parts.extend((!missed.is_empty()).then(|| format!("never happened: {}", missed.join("; "))));
    parts.join("\n")
}

/// Returns the row of a fault or situation. Its percentage counts only the tests that track it.
fn row(name: &str, tests: &[(&Tally, u64)]) -> [String; 4] {
    let share = |tests: &[(&Tally, u64)]| {
        let happened: f64 = tests.iter().map(|&(_, runs)| runs as f64).sum();
        100.0 * happened / tests.iter().map(|(tally, _)| tally.runs as f64).sum::<f64>()
    };
    let best = tests.iter().filter(|(_, runs)| *runs > 0).map(|&test| (test.0, share(&[test])));
    let best = best.max_by(|one, other| one.1.total_cmp(&other.1)).map(|(tally, share)| {
        format!("{}:{} ({share:.0} %)", escaped(&tally.package), escaped(tally.name()))
    });
    let name = escaped(name).into_owned();
    [name, format!("{:.1}", share(tests)), tests.len().to_string(), best.unwrap_or("-".into())]
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the results of a test with a run for each line of JSON.
    fn tally(test: &str, runs: &[&str]) -> Tally {
        let (package, test) = ("raft".to_owned(), test.to_owned());
        let mut tally = Tally { package, test, runs: runs.len() as u64, ..Tally::default() };
        for run in runs {
            tally.coverage.add(&serde_json::from_str::<record::line::Coverage<bool>>(run).unwrap());
        }
        tally
    }

    #[test]
    fn percentages_count_only_tests_that_track_the_fault() {
        let [crash, none] = [true, false].map(|b| format!(r#"{{"faults":{{"crash":{b}}}}}"#));
        let missed = r#"{"situations":{"two \u001b leaders":false}}"#;
        let text = format_tables(&[
            tally("a::often_X", &[&crash, &crash]),
            tally("a::seldom_X", &[&crash, &none, &none, missed]),
            tally("a::calm_2A", &["{}"]),
        ]);
        let cells = |name| {
            let line = text.lines().find(|line| line.contains(name)).expect(&text);
            Vec::from_iter(line.split(['│', '┆']).map(str::trim).filter(|cell| !cell.is_empty()))
        };
        assert_eq!(cells("crash"), ["crash", "50.0", "2", "raft:often_X (100 %)"]);
        assert_eq!(cells("leaders")[1..], ["0.0", "1", "-"]);
        assert!(text.ends_with("\nnever happened: two \\x1b leaders"), "{text}");
    }

    #[test]
    fn tests_without_faults_get_one_line() {
        assert_eq!(
            format_tables(&[tally("a::calm_2A", &["{}"])]),
            "no coverage: these tests inject no faults"
        );
    }
}
