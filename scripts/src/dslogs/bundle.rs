//! Reads the folder that a failed run leaves behind; `docs/formats.md` describes it.

use std::io::{self, BufReader, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use indicatif::HumanDuration;
use printing::escaped_name;
use record::bundle::{FACTS, Facts, LATEST, LOG, POST_RUN_THREAD, SERVERS, TRACE};

use super::input::{Source, read_error};
use super::line::leading_peer;
use super::timestamp::Timestamp;

const MAX_SIBLINGS: usize = 5;

/// The saved log, trace and metadata of a run.
#[derive(Debug)]
pub(crate) struct Bundle {
    folder: PathBuf,
    metadata: Facts,
    /// The sibling bundles, newest first. Empty if the user named this bundle.
    siblings: Vec<DatedFolder>,
}

/// A bundle's folder, and the time when the bundle was written.
type DatedFolder = (SystemTime, PathBuf);

/// What dslogs found at a path from the command line.
#[derive(Debug)]
pub(crate) enum LogSource {
    Log(PathBuf),
    Bundle(Box<Bundle>),
}

/// Finds the log or bundle at a path. In a folder of bundles, finds the newest bundle.
/// The path `latest` also works in the directory where dstest ran. There, each batch
/// has its own folder with its own `latest`. If the directory itself has no `latest`,
/// this function uses the newest `*/latest`.
pub(crate) fn find(path: &Path) -> io::Result<LogSource> {
    let latest = || newest_latest_link().filter(|_| path.as_os_str() == LATEST && !path.exists());
    let path = latest().unwrap_or_else(|| path.to_owned());
    for folder in [path.join(LATEST), path.clone()] {
        let (folder, siblings) = resolve_link(folder);
        if folder.join(FACTS).exists() {
            return Ok(LogSource::Bundle(Box::new(Bundle::open(folder, siblings)?)));
        }
    }
    if !std::fs::metadata(&path)?.is_dir() {
        return Ok(LogSource::Log(path));
    }
    Err(invalid_data("the folder has no bundle: it contains neither bundle.json nor latest"))
}

/// Returns the folder that a link `latest` leads to, and the other bundles there. Returns
/// any other folder unchanged. On Windows, the link is a file with the folder's name.
fn resolve_link(folder: PathBuf) -> (PathBuf, Vec<DatedFolder>) {
    let is_file = folder.ends_with(LATEST) && folder.is_file();
    let written_name = || std::fs::read_to_string(&folder).ok().map(PathBuf::from);
    let target = if is_file { written_name() } else { std::fs::read_link(&folder).ok() };
    let Some(target) = target else { return (folder, Vec::new()) };
    let parent = folder.parent().unwrap_or(Path::new("")).to_owned();
    let shown = parent.join(target);
    let directory = if parent.is_empty() { Path::new(".") } else { &parent };
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let mut siblings: Vec<DatedFolder> = entries
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| parent.join(entry.file_name()))
        .filter(|other| *other != shown)
        .filter_map(|other| Some((modified_time(&other)?, other)))
        .collect();
    siblings.sort_by(|one, other| other.cmp(one));
    (shown, siblings)
}

/// Returns when a bundle was written, or `None` if the folder is not a bundle.
fn modified_time(folder: &Path) -> Option<SystemTime> {
    std::fs::metadata(folder.join(FACTS)).and_then(|data| data.modified()).ok()
}

fn newest_latest_link() -> Option<PathBuf> {
    let links = std::fs::read_dir(".").ok()?.flatten().map(|entry| {
        let name = PathBuf::from(entry.file_name());
        name.join(LATEST)
    });
    let dated = links.filter_map(|link| {
        let made = std::fs::symlink_metadata(&link).and_then(|data| data.modified()).ok()?;
        Some((made, link))
    });
    dated.max_by_key(|(made, _): &(SystemTime, PathBuf)| *made).map(|(_, link)| link)
}

impl Bundle {
    fn open(folder: PathBuf, siblings: Vec<DatedFolder>) -> io::Result<Bundle> {
        let text = std::fs::read(folder.join(FACTS))
            .map_err(|error| io::Error::new(error.kind(), format!("{FACTS}: {error}")))?;
        Ok(Bundle { folder, metadata: Facts::parse(&text)?, siblings })
    }

    pub(crate) fn log_path(&self) -> PathBuf {
        self.folder.join(LOG)
    }

    /// Opens the trace. Returns `None` if there is none, because the test ran in real time.
    pub(crate) fn open_trace(&self) -> io::Result<Option<BufReader<Source>>> {
        match Source::open(&self.folder.join(TRACE)) {
            Ok(file) => Ok(Some(BufReader::with_capacity(1 << 16, file))),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Returns the test and its seed.
    pub(crate) fn title(&self) -> String {
        let Facts { test, seed, .. } = &self.metadata;
        seed.as_ref().map_or(test.clone(), |seed| format!("{test} {seed}"))
    }

    pub(crate) fn failure_message(&self) -> &str {
        self.metadata.message.as_deref().unwrap_or_default()
    }

    /// Returns whether this is the record of a MapReduce job that has succeeded.
    pub(crate) fn has_passed(&self) -> bool {
        self.metadata.verdict.as_deref() == Some("passed")
    }

    /// Estimates the run's start in Unix nanoseconds, assuming that it ended when the bundle was
    /// written and took at least `length` nanoseconds.
    pub(crate) fn start_nanos(&self, length: u64) -> u64 {
        let ended = modified_time(&self.folder).unwrap_or_else(SystemTime::now);
        let ended = ended.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        let whole = self.metadata.virtual_s.map_or(0, |seconds| (seconds * 1e9) as u64);
        (ended.as_nanos() as u64).saturating_sub(whole.max(length))
    }

    pub(crate) fn server_count(&self) -> usize {
        self.metadata.servers.unwrap_or(0).min(super::groups::MAX_SERVERS)
    }

    /// Reads the names of the servers from `servers.txt`, skipping unnamed servers.
    pub(crate) fn server_names(&self) -> io::Result<Vec<(usize, String)>> {
        let path = self.folder.join(SERVERS);
        let text = match std::fs::read(&path) {
            Ok(text) => String::from_utf8_lossy_owned(text),
            Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
            Err(error) => return Err(read_error(&path, &error)),
        };
        let names = text.lines().filter_map(|line| {
            let (_, rest) = line.split_once(" name=")?;
            Some((leading_peer(line.as_bytes())?, rest.split(' ').next()?.to_owned()))
        });
        Ok(names.collect())
    }

    /// Returns the lines that say which bundle is shown, and which others there are.
    pub(crate) fn folder_listing(&self) -> Vec<String> {
        let age = |time: SystemTime| HumanDuration(time.elapsed().unwrap_or_default());
        let line =
            |(time, folder): &DatedFolder| format!("{}, {} old", escaped_name(folder), age(*time));
        let shown = modified_time(&self.folder).map(|time| line(&(time, self.folder.clone())));
        let mut lines = Vec::from_iter(shown);
        if !self.siblings.is_empty() {
            lines.push("other bundles:".to_owned());
            lines.extend(
                self.siblings.iter().take(MAX_SIBLINGS).map(|one| format!("    {}", line(one))),
            );
        }
        if self.siblings.len() > MAX_SIBLINGS {
            lines.push(format!("    and {} older ones", self.siblings.len() - MAX_SIBLINGS));
        }
        lines
    }

    /// Returns the time and the message of the failure, for the end of the log. A recorded
    /// MapReduce job may have succeeded.
    pub(crate) fn failure_line(&self) -> Option<(Timestamp, String)> {
        let tenths = self.metadata.time_s? * 10_000.0;
        let text =
            truncate_middle(self.failure_message().lines().next().unwrap_or("without a message"));
        Some((Timestamp(tenths.round() as u64), format!("the test fails: {text}")))
    }

    /// Returns the lines above the log: what failed, and how to replay it.
    pub(crate) fn header(&self) -> Vec<String> {
        let Facts { test, seed, clock, place, thread, time_s, replay, warning, .. } =
            &self.metadata;
        let seed = seed.as_ref().map_or_default(|seed| format!(", seed {seed}"));
        let mut failed = format!("{test}{seed} ({clock} clock)");
        if let Some(time) = time_s {
            failed.push_str(&format!(": failed at {time:.4} s"));
        }
        let thread = thread.as_deref().filter(|&thread| thread != POST_RUN_THREAD);
        failed.extend(thread.map(|thread| format!(" in thread {thread}")));
        let mut lines = vec![failed];
        lines.extend(
            self.failure_message().lines().map(|line| format!("    {}", truncate_middle(line))),
        );
        lines.extend(place.iter().map(|place| format!("    at {place}")));
        lines.extend(warning.iter().map(|warning| format!("    warning: {warning}")));
        lines.extend(replay.iter().map(|replay| format!("    {replay}")));
        lines
    }
}

/// Truncates the middle of a long line. The values of a key/value lab can have thousands of
/// characters, and `failure.txt` has them in full.
fn truncate_middle(line: &str) -> String {
    const HEAD_TAIL_CHARS: usize = 100;
    let length = line.chars().count();
    if length <= 3 * HEAD_TAIL_CHARS {
        return line.to_owned();
    }
    let start = printing::prefix(line, HEAD_TAIL_CHARS);
    let end: String = line.chars().skip(length - HEAD_TAIL_CHARS).collect();
    format!("{start} ... {} characters ... {end}", length - 2 * HEAD_TAIL_CHARS)
}

fn invalid_data(text: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, text)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn write_bundle(json: &str) -> (tempfile::TempDir, PathBuf) {
        let temp = tempfile::tempdir().expect("the system can create a folder");
        let folder = temp.path().join("x_2A-0x2a");
        std::fs::create_dir(&folder).expect("the folder can be created");
        std::fs::write(folder.join("bundle.json"), json).expect("the write succeeds");
        (temp, folder)
    }

    const BUNDLE_JSON: &str = r#"{"format":1,"package":"raft","test":"election::x_2A","title":null,
        "seed":"0x2a","clock":"virtual","verdict":"failed","message":"no\nleader",
        "place":"a.rs:1:2","thread":"'main' #0","time_s":1.5,"virtual_s":1.5,"hash":"0x1",
        "servers":3,"warning":"another trace","replay":"LAB_SEED=0x2a cargo test",
        "files":["log.txt"]}"#;

    #[test]
    fn the_header_says_what_failed() {
        let (_temp, folder) = write_bundle(BUNDLE_JSON);
        let LogSource::Bundle(bundle) = find(&folder).expect("the path has a bundle") else {
            panic!("no bundle")
        };
        assert_eq!(
            bundle.header(),
            [
                "election::x_2A, seed 0x2a (virtual clock): failed at 1.5000 s in thread 'main' #0",
                "    no",
                "    leader",
                "    at a.rs:1:2",
                "    warning: another trace",
                "    LAB_SEED=0x2a cargo test",
            ]
        );
        assert_eq!(
            (bundle.server_count(), bundle.open_trace().expect("the trace opens").is_none()),
            (3, true)
        );
    }

    #[test]
    fn latest_may_be_a_file_with_the_name_of_the_bundle() {
        let (temp, _) = write_bundle(BUNDLE_JSON);
        std::fs::write(temp.path().join(LATEST), "x_2A-0x2a").expect("there is room");
        for path in [temp.path(), &temp.path().join(LATEST)] {
            assert_matches!(find(path), Ok(LogSource::Bundle(_)), "{path:?}");
        }
    }

    #[cfg(unix)]
    #[test]
    fn a_folder_of_bundles_means_its_latest() {
        let (temp, folder) = write_bundle(BUNDLE_JSON);
        assert!(find(temp.path()).is_err());
        std::os::unix::fs::symlink("x_2A-0x2a", temp.path().join(LATEST))
            .expect("the link can be created");
        for path in [temp.path(), &temp.path().join(LATEST), &folder] {
            assert_matches!(find(path), Ok(LogSource::Bundle(_)), "{path:?}");
        }
        assert_matches!(find(&folder.join("bundle.json")), Ok(LogSource::Log(_)));
    }

    #[cfg(unix)]
    #[test]
    fn the_other_bundles_are_listed_newest_first() {
        let (temp, folder) = write_bundle(BUNDLE_JSON);
        std::os::unix::fs::symlink("x_2A-0x2a", temp.path().join(LATEST))
            .expect("the link can be created");
        for minutes in 1..=7 {
            let other = temp.path().join(format!("x_2A-0x{minutes}"));
            std::fs::create_dir(&other).expect("the folder can be created");
            let file = std::fs::File::create(other.join(FACTS)).expect("the file can be created");
            let time = SystemTime::now() - std::time::Duration::from_secs(60 * minutes + 5);
            file.set_modified(time).expect("the time can be set");
        }
        let listing = |path: &Path| match find(path).expect("the path has a bundle") {
            LogSource::Bundle(bundle) => bundle.folder_listing(),
            LogSource::Log(_) => panic!("no bundle"),
        };
        let lines = listing(temp.path());
        assert!(lines[0].contains("/x_2A-0x2a, 0 seconds old"), "{lines:?}");
        assert!(lines[2].ends_with("/x_2A-0x1, 65 seconds old"), "{lines:?}");
        assert!(lines[6].ends_with("/x_2A-0x5, 5 minutes old"), "{lines:?}");
        assert_eq!(lines[7..], ["    and 2 older ones"]);
        assert_eq!(listing(&folder).len(), 1, "the user named the bundle");
    }

    #[test]
    fn long_messages_are_shortened() {
        assert_eq!(truncate_middle(&"é".repeat(300)), "é".repeat(300));
        let (start, end) = ("a".repeat(100), "b".repeat(100));
        let long = format!("{start}{}{end}", "é".repeat(101));
        assert_eq!(truncate_middle(&long), format!("{start} ... 101 characters ... {end}"));
    }

    #[test]
    fn other_formats_are_rejected() {
        for (json, expected) in [
            (r#"{"format":2}"#.to_owned(), "the bundle has format 2, not 1"),
            (r#"{"format":1}"#.to_owned(), "cannot parse bundle.json: missing field"),
        ] {
            let (_temp, folder) = write_bundle(&json);
            let error = find(&folder).expect_err("the format is rejected").to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
