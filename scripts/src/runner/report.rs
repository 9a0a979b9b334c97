//! The lines of `LAB_REPORT`: what the tester reports to tools about each run.

use std::fs::File;
use std::hash::{BuildHasher, Hasher, RandomState};
use std::io::{self, Read};
use std::path::Path;

use serde::Deserialize;

use super::coverage::Coverage;

/// The first word of the line with a report's key.
const KEY: &str = "key ";

/// One run.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub(crate) struct Entry {
    /// The path of the test in its binary.
    pub(crate) test: String,
    /// The seed, in hexadecimal.
    pub(crate) seed: String,
    /// `passed` or `failed`.
    pub(crate) verdict: String,
    /// Lab time in seconds.
    pub(crate) virtual_s: f64,
    /// CPU time in seconds.
    pub(crate) cpu_s: f64,
    /// Requests sent.
    pub(crate) rpcs: u64,
    /// Faults of servers.
    #[serde(default)]
    pub(crate) faults: u64,
    /// Checks without a result.
    #[serde(default)]
    pub(crate) unknown: u64,
    /// The message of the failure, if the run failed.
    pub(crate) panic: Option<String>,
    /// The file, line and column of the failure, if the run failed.
    pub(crate) place: Option<String>,
    /// The hash of the trace.
    pub(crate) hash: String,
    /// Which faults and situations have happened.
    #[serde(default)]
    pub(crate) coverage: Coverage<bool>,
    /// The key that the runner has put into the report. It shows that the tester wrote
    /// this line.
    pub(crate) key: Option<String>,
}

impl Entry {
    /// Returns whether the run passed.
    pub(crate) fn passed(&self) -> bool {
        self.verdict == "passed"
    }
}

/// Creates a report that contains only a new key, and returns the key. The tester adds the
/// key to each of its lines, see `tester/src/report.rs`. The code under test cannot
/// read the key.
pub(crate) fn create_with_key(path: &Path) -> io::Result<String> {
    // Std's hash maps have random keys, so hashes of an empty input are random numbers.
    let random = || RandomState::new().build_hasher().finish();
    let key = format!("{:016x}{:016x}", random(), random());
    std::fs::write(path, format!("{KEY}{key}\n"))?;
    Ok(key)
}

/// Reads the runs of a report. Returns no runs if the report does not exist, because the
/// process may have ended before its first run did. Ignores half a line at the end, which
/// a killed process may leave.
///
/// A test can write anything into its report. If a line is not a run, if it does not have
/// the report's key, or if the report is not a file, the last item is a message about that.
pub(crate) fn read(path: &Path, key: Option<&str>) -> Vec<Result<Entry, String>> {
    let text = match contents(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Vec::new(),
        Err(error) => return vec![Err(format!("cannot read the run's report: {error}"))],
        Ok(text) => text,
    };
    let whole = text.rfind('\n').map_or("", |end| &text[..end]);
    let mut runs = Vec::new();
    // The tester removes the line with the key, unless the process ends before that.
    for line in whole.lines().filter(|line| key.is_none() || !line.starts_with(KEY)) {
        let entry = parse(line, key);
        let is_run = entry.is_ok();
        runs.push(entry);
        if !is_run {
            break;
        }
    }
    runs
}

fn parse(line: &str, key: Option<&str>) -> Result<Entry, String> {
    let entry: Entry = serde_json::from_str(line)
        .map_err(|error| format!("the run's report is malformed: {error}"))?;
    if entry.key.as_deref() != key {
        return Err("the run's report is forged: the tester has not written it".to_owned());
    }
    Ok(entry)
}

/// Returns what a file contains now. A process that still writes to the file cannot
/// delay this function.
fn contents(path: &Path) -> io::Result<String> {
    let metadata = path.metadata()?;
    if !metadata.is_file() {
        // Opening a named pipe would wait for a writer.
        return Err(io::Error::other("it is not a file"));
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(metadata.len()).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: &str = r#"{"test":"a::b_2A","seed":"0x2a","verdict":"failed","virtual_s":3.5,
        "cpu_s":0.01,"rpcs":12,"bytes":99,"ops":0,"panic":"no leader","place":"a.rs:1:2",
        "hash":"0x00"}"#;

    #[test]
    fn half_a_line_is_ignored() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("report");
        assert_eq!(read(&path, None), []);
        let line = LINE.replace('\n', "");
        std::fs::write(&path, format!("{line}\n{line}\n{}", &line[..40])).unwrap();
        let entries = read(&path, None);
        assert_eq!(entries.len(), 2);
        let last = entries[1].as_ref().unwrap();
        assert!(!last.passed());
        assert_eq!(last.panic.as_deref(), Some("no leader"));
    }

    #[test]
    fn a_line_without_the_key_is_forged() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("report");
        let key = create_with_key(&path).unwrap();
        assert_eq!(read(&path, Some(&key)), [], "the process ended before the test began");
        let line = LINE.replace('\n', "");
        let real = line.replace("\"hash\"", &format!("\"key\":\"{key}\",\"hash\""));
        std::fs::write(&path, format!("{real}\n{line}\n{real}\n")).unwrap();
        let entries = read(&path, Some(&key));
        assert_eq!((entries.len(), entries[0].is_ok()), (2, true));
        let message = entries[1].as_ref().unwrap_err();
        assert_eq!(message, "the run's report is forged: the tester has not written it");
    }

    #[test]
    fn a_malformed_line_ends_the_report() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("report");
        let line = LINE.replace('\n', "");
        std::fs::write(&path, format!("{line}\nsomething else\n{line}\n")).unwrap();
        let entries = read(&path, None);
        assert_eq!(entries.len(), 2);
        let message = entries[1].as_ref().unwrap_err();
        assert!(message.starts_with("the run's report is malformed: expected"), "{message}");
        let message = read(folder.path(), None)[0].clone().unwrap_err();
        assert_eq!(message, "cannot read the run's report: it is not a file");
    }
}
