//! Packs the files of a failure bundle into the compact data that the timeline page embeds.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind};
use std::path::Path;

use record::Finding;
use record::bundle::{FACTS, FAILURE, FORMAT, Facts, LOG, OPERATIONS, SERVERS, STORY, TRACE};
use record::step::{Fault, What, describe_fault};
use record::story::Story;
use record::trace::{CLIENTS_BIT, Call, Calls, Event, Stage, kind_of};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use story::{Length, Progress};

use crate::excerpt::Excerpt;
use crate::states::{self, Fields, States};

/// The maximum number of debug lines on a page.
const MAX_LINES: usize = 20_000;

/// Kinds of events that the page leaves out, because they say little about the
/// servers: how the network is wired, and what threads wait for.
const HIDDEN_EVENT_KINDS: [&str; 6] =
    ["timer", "alive", "make_end", "fault_connect", "fault_enable", "fault_delete_end"];

/// Everything that the page shows.
#[derive(Debug, Default, Serialize)]
pub(crate) struct PageData {
    /// `bundle.json`.
    bundle: Value,
    /// The lines of `servers.txt`.
    servers: Vec<String>,
    /// The servers in `servers.txt`, with their fields.
    last_states: Vec<(u64, Fields)>,
    /// `operations.json`.
    operations: Value,
    /// The lines of `failure.txt`.
    report: Vec<String>,
    /// `story.json`.
    story: Value,
    /// The report on the period without progress, if there is one.
    stretch: Vec<String>,
    /// Whether the run stopped making progress, so that no single step is to blame.
    is_stalled: bool,
    /// The times between which the page has all events.
    whole_from: u64,
    whole_until: Option<u64>,
    /// Each kind of event: its name, followed by the names of its fields.
    kinds: Vec<Vec<String>>,
    /// The names of the threads.
    threads: BTreeMap<u64, String>,
    /// Source locations. One outside the code under test is empty.
    sites: Vec<String>,
    /// The events. Each has its time in nanoseconds, its thread, its server or null,
    /// the indexes of its kind and of its line of code, and the values of its fields.
    events: Vec<Vec<Value>>,
    /// The calls. Of their events, `events` has only `send` and `deliver`, whose field `call` is
    /// an index in this list.
    calls: Vec<Call>,
    /// By call index: the reply flag that seems to signal a rejection.
    refusals: BTreeMap<usize, String>,
    /// The bit of the clients in the events of faults.
    clients_bit: usize,
    /// The debug lines.
    log: Vec<String>,
    /// What is missing on the page, as sentences.
    missing: Vec<String>,
}

impl PageData {
    pub(crate) fn read(folder: &Path) -> io::Result<PageData> {
        let mut data = PageData { clients_bit: CLIENTS_BIT, ..PageData::default() };
        data.bundle = data.read_json(folder, FACTS)?;
        if let Some(format) = data.bundle["format"].as_u64().filter(|&its| its != u64::from(FORMAT))
        {
            data.missing.push(format!("The bundle has format {format}, not {FORMAT}."));
        }
        // Only labs with a checked history have operations.
        if folder.join(OPERATIONS).exists() {
            data.operations = data.read_json(folder, OPERATIONS)?;
        }
        if folder.join(STORY).exists() {
            data.story = data.read_json(folder, STORY)?;
        }
        if let Some(story) = Story::deserialize(&data.story).ok().filter(|it| it.stretch.is_some())
        {
            data.stretch = story::lines(&story, Length::Whole);
        }
        if let Ok(facts) = Facts::deserialize(&data.bundle) {
            data.is_stalled = Progress::explains(&Finding::read(folder, &facts));
        }
        // A MapReduce job has no report.
        if folder.join(FAILURE).exists() {
            data.report = data.read_lines(folder, FAILURE, MAX_LINES, |_| true, |_| true)?;
        }
        data.servers = data.read_lines(folder, SERVERS, usize::MAX, |_| true, |_| false)?;
        data.last_states =
            data.servers.iter().filter_map(|line| states::parse_line(line)).collect();
        let end = data.end_of_interest();
        // The page shows the messages themselves instead of the lines about them.
        let is_shown = |line: &str| !line.contains(" TRCE ");
        let is_late =
            |line: &str| leading_number(line).is_some_and(|tenths| tenths * 100_000 > end);
        data.log = data.read_lines(folder, LOG, MAX_LINES, is_shown, is_late)?;
        // In real time, only MapReduce jobs record events.
        if data.bundle["clock"] == "real" && !folder.join(TRACE).exists() {
            data.missing.push("A run in real time has no trace, so it has no messages.".to_owned());
        } else {
            data.read_trace(folder, end)?;
        }
        Ok(data)
    }

    /// Returns the time in nanoseconds after which the run no longer matters: a second after the
    /// trace summary ends, or else after the first non-linearizable operation, or else never.
    fn end_of_interest(&self) -> u64 {
        let operations = self.operations.as_array().into_iter().flatten();
        let illegal = operations.filter(|operation| operation["verdict"] == "misfit");
        let first = illegal.filter_map(|operation| operation["ret"].as_u64()).min();
        let end = self.story["end"].as_u64().or(first);
        end.map_or(u64::MAX, |end| end.saturating_add(1_000_000_000))
    }

    fn read_json(&mut self, folder: &Path, name: &str) -> io::Result<Value> {
        let Some(file) = self.open(folder, name)? else { return Ok(Value::Null) };
        match serde_json::from_reader(file) {
            Ok(value) => Ok(value),
            Err(error) if error.is_io() => Err(read_error(folder, name, &error.into())),
            Err(error) => {
                self.missing.push(format!("{name} is damaged: {error}."));
                Ok(Value::Null)
            }
        }
    }

    /// Opens a file. Returns `None` if it is missing.
    fn open(&mut self, folder: &Path, name: &str) -> io::Result<Option<BufReader<File>>> {
        match File::open(folder.join(name)) {
            Ok(file) => Ok(Some(BufReader::new(file))),
            Err(error) if error.kind() == ErrorKind::NotFound => {
                self.missing.push(format!("{name} is missing."));
                Ok(None)
            }
            Err(error) => Err(read_error(folder, name, &error)),
        }
    }

    /// Reads the lines of a file that `wanted` accepts. If there are more than `limit`,
    /// leaves out the lines that are late, and then the first lines.
    fn read_lines(
        &mut self,
        folder: &Path,
        name: &str,
        limit: usize,
        wanted: impl Fn(&str) -> bool,
        is_late: impl Fn(&str) -> bool,
    ) -> io::Result<Vec<String>> {
        let Some(file) = self.open(folder, name)? else { return Ok(Vec::new()) };
        let (mut kept, mut total) = (VecDeque::new(), 0);
        for line in lines_of(file) {
            let line = line.map_err(|error| read_error(folder, name, &error))?;
            if !wanted(&line) {
                continue;
            }
            total += 1;
            if kept.len() < limit {
                kept.push_back(line);
            } else if !is_late(&line) {
                kept.pop_front();
                kept.push_back(line);
            }
        }
        if total > limit {
            self.missing.push(format!("The page has {limit} of {total} lines of {name}."));
        }
        Ok(kept.into())
    }

    /// Reads the events of the trace up to the time `end`, or more if there is room.
    fn read_trace(&mut self, folder: &Path, end: u64) -> io::Result<()> {
        let Some(file) = self.open(folder, TRACE)? else { return Ok(()) };
        let mut excerpt = Excerpt::default();
        for line in lines_of(file) {
            let line = line.map_err(|error| read_error(folder, TRACE, &error))?;
            if kind_of(&line).is_none_or(|kind| !HIDDEN_EVENT_KINDS.contains(&kind)) {
                excerpt.add(line, end);
            }
        }
        self.missing.extend(excerpt.omission_notes());
        self.whole_from = excerpt.complete_from;
        self.whole_until = excerpt.until;
        let (mut kinds, mut sites) = (Interner::default(), Interner::default());
        let mut calls = Calls::default();
        let mut states = States::default();
        let mut damaged = 0;
        for line in excerpt.lines().filter(|line| !line.is_empty()) {
            match serde_json::from_str::<Event>(line) {
                Ok(mut event) => {
                    match calls.add(&event) {
                        Some((index, Stage::Sent | Stage::Delivered)) => {
                            event.fields["call"] = index.into();
                        }
                        _ if Calls::knows(&event.kind) => continue,
                        _ if event.kind == "state" => states.replace_with_diff(&mut event),
                        _ => {}
                    }
                    if let Some(Value::String(text)) = event.fields.get_mut("text") {
                        *text = story::plain(text);
                    }
                    if let Some(What::Fault(
                        Fault::Begin { kind, servers, others }
                        | Fault::End { kind, servers, others },
                    )) = event.step().map(|step| step.what)
                    {
                        let text = describe_fault(kind, servers, others);
                        event.fields.insert("text".to_owned(), text.into());
                    }
                    let row = self.event_row(event, &mut kinds, &mut sites);
                    self.events.push(row);
                }
                Err(_) => damaged += 1,
            }
        }
        if damaged > 0 {
            let what = if damaged == 1 { "line is not an event" } else { "lines are not events" };
            self.missing.push(format!("{TRACE} is damaged: {damaged} {what}."));
        }
        self.calls = calls.all().to_vec();
        for (index, call) in self.calls.iter_mut().enumerate() {
            let (method, request) = record::variant::named(&call.method, &call.request);
            (call.method, call.request) = (method.into_owned(), story::message(&request));
            call.reply = story::message(&call.reply);
            call.site = under_test(&call.site);
            self.refusals
                .extend(story::rejection(&call.reply).map(|flag| (index, flag.to_owned())));
        }
        self.kinds = kinds.into_list();
        self.sites = sites.into_list();
        Ok(())
    }

    fn event_row(
        &mut self,
        event: Event,
        kinds: &mut Interner<Vec<String>>,
        sites: &mut Interner<String>,
    ) -> Vec<Value> {
        let Event { t, thread, name, server, kind, site, fields } = event;
        if !name.is_empty() {
            self.threads.entry(thread).or_insert(name);
        }
        let (names, values): (Vec<String>, Vec<Value>) = fields.into_iter().unzip();
        let kind = kinds.intern([vec![kind], names].concat());
        let mut row = vec![json!(t), json!(thread), json!(server), json!(kind)];
        row.push(json!(sites.intern(under_test(&site))));
        row.extend(values);
        row
    }
}

/// Returns a source location, or an empty string if it belongs to a test, the kit or a library.
fn under_test(site: &str) -> String {
    let is_kit = ["kit/", "labrpc/", "tester/"].iter().any(|folder| site.starts_with(folder));
    let is_test = site.split('/').any(|folder| folder == "tests");
    // Only a file outside the workspace has an absolute path, which on Windows begins with `C:/`.
    let is_library = site.starts_with('/') || site.contains(":/");
    if is_kit || is_test || is_library { String::new() } else { site.to_owned() }
}

fn lines_of(file: impl BufRead) -> impl Iterator<Item = io::Result<String>> {
    file.split(b'\n').map(|line| Ok(String::from_utf8_lossy_owned(line?)))
}

fn read_error(folder: &Path, name: &str, error: &io::Error) -> io::Error {
    let path = folder.join(name);
    io::Error::new(error.kind(), format!("{}: cannot be read: {error}", path.display()))
}

fn leading_number(text: &str) -> Option<u64> {
    let end = text.find(|character: char| !character.is_ascii_digit()).unwrap_or(text.len());
    text[..end].parse().ok()
}

/// Gives each distinct value a number, from 0 in the order of first use.
struct Interner<T>(BTreeMap<T, usize>);

impl<T: Ord> Default for Interner<T> {
    fn default() -> Self {
        Interner(BTreeMap::new())
    }
}

impl<T: Ord> Interner<T> {
    fn intern(&mut self, value: T) -> usize {
        let next = self.0.len();
        *self.0.entry(value).or_insert(next)
    }

    /// Returns the values in the order of their numbers.
    fn into_list(self) -> Vec<T> {
        let mut numbered: Vec<_> = self.0.into_iter().collect();
        numbered.sort_by_key(|&(_, number)| number);
        numbered.into_iter().map(|(value, _)| value).collect()
    }
}
