//! The tests of the student's applications: word count and inverted index.

use std::collections::BTreeMap;
use std::fs;
use std::sync::atomic::{AtomicU64, Ordering};

use mapreduce_library::{JobSpec, KeyValue, MapFunction, Master, ReduceFunction};
use tester::{Context, ensure_eq, fail, ms};

/// Map and Reduce.
type Application = (MapFunction, ReduceFunction);

/// The texts of a job, by the names of their files.
type Texts = BTreeMap<String, String>;

/// The number of texts.
const TEXTS: usize = 8;

/// The separators between words.
const GAPS: [&str; 6] = [" ", ", ", ".\n", "-", "'", " 42 "];

/// Returns the crate's word count and inverted index. A missing one must not stop the other tests
/// from compiling.
#[allow(dead_code, unused_imports, reason = "either the constants or the import are used")]
fn applications() -> [Option<Application>; 2] {
    const WORD_COUNT: Option<Application> = None;
    const INVERTED_INDEX: Option<Application> = None;
    {
        // The crate's constants, if it has them, hide those above.
        use ::mapreduce_library::*;
        [WORD_COUNT, INVERTED_INDEX].map(Option::from)
    }
}

/// Runs a job on these texts, and returns its output.
fn run_job(texts: &Texts, (map, reduce): Application, n_reduce: usize) -> String {
    let folder = crate::harness::job_folder();
    let path = folder.path();
    texts.iter().for_each(|(file, text)| fs::write(path.join(file), text).expect("there is room"));
    let files = texts.keys().cloned().collect();
    let job = JobSpec { name: "texts".to_owned(), folder: path.to_owned(), files, n_reduce };
    Master::sequential(job, map, reduce).wait();
    fs::read_to_string(path.join("mrtmp.texts")).unwrap_or_else(|error| {
        fail!(WrongResult { key: "mrtmp.texts" }, "the job has written no output: {error}")
    })
}

/// Runs a job on these texts. Its output must have exactly the lines `expected`.
fn check_job(texts: &Texts, app: Application, expected: &[String]) {
    let output = run_job(texts, app, 3);
    for (at, (line, expected)) in output.lines().zip(expected).enumerate() {
        ensure_eq!(line, *expected, WrongResult, "line {} of the output", at + 1);
    }
    ensure_eq!(output.lines().count(), expected.len(), WrongResult, "the number of output lines");
}

/// Returns the name of a text's file.
fn file(text: usize) -> String {
    format!("text-{text}.txt")
}

/// Generates random texts, and checks the application's output. `expected` computes a word's result
/// from its number of occurrences in each text.
fn check_application(ctx: &Context, app: Option<Application>, expected: fn(&[usize]) -> String) {
    let Some(app) = app else {
        fail!(
            WrongResult,
            "src/lib.rs lacks WORD_COUNT or INVERTED_INDEX: copy both constants, and the modules \
             wc and ii if they are missing, from the skeleton in a new workspace"
        )
    };
    ctx.progress().add_unseen_work(ms(100));
    let mut rng = labrt::rng();
    let mut times = BTreeMap::<String, [usize; TEXTS]>::new();
    let mut texts = Texts::new();
    for text in 0..TEXTS {
        let contents = texts.entry(file(text)).or_default();
        for _ in 0..4000 {
            let word = random_word();
            contents.extend([&word, GAPS[rng.below(GAPS.len() as u64) as usize]]);
            times.entry(word).or_default()[text] += 1;
        }
    }
    let line = |(word, times): (&String, &[usize; TEXTS])| format!("{word}: {}", expected(times));
    check_job(&texts, app, &Vec::from_iter(times.iter().map(line)));
}

/// Returns a word of one to three letters. Short words are more frequent.
fn random_word() -> String {
    let mut rng = labrt::rng();
    let length = [1, 1, 2, 3][rng.below(4) as usize];
    let mut letter = || match rng.below(28) {
        26 => 'A',
        27 => 'é',
        small => char::from(b'a' + small as u8),
    };
    (0..length).map(|_| letter()).collect()
}

/// Checks that Map gets the name and the contents of each file, and Reduce all values of a
/// key, including equal ones.
fn check_tasks() {
    let map: MapFunction = |file, contents| {
        let pair = |key: char| KeyValue { key: key.into(), value: format!("{file}={contents}") };
        ('a'..='z').chain('a'..='z').map(pair).collect()
    };
    let reduce: ReduceFunction = |_, values| {
        let mut values = values.to_vec();
        values.sort_unstable();
        values.concat()
    };
    let texts: Texts = (0..TEXTS).map(|text| (file(text), text.to_string())).collect();
    let all: String = texts.iter().map(|(file, text)| format!("{file}={text}").repeat(2)).collect();
    let expected = Vec::from_iter(('a'..='z').map(|key| format!("{key}: {all}")));
    check_job(&texts, (map, reduce), &expected);
}

/// Checks that a reduce task calls Reduce in ascending order of the keys.
fn check_order() {
    static CALLS: AtomicU64 = AtomicU64::new(0);
    let reduce: ReduceFunction = |_, _| format!("{:020}", CALLS.fetch_add(1, Ordering::Relaxed));
    let texts = Texts::from([(file(0), "q w e r t y u i o p".to_owned())]);
    let output = run_job(&texts, (crate::harness::map, reduce), 1);
    let mut calls = Vec::from_iter(output.lines().filter_map(|line| line.split_once(": ")));
    calls.sort_by_key(|&(_, number)| number);
    let keys: String = calls.into_iter().map(|(key, _)| key).collect();
    ensure_eq!(
        keys,
        "eiopqrtuwy",
        WrongResult,
        "the keys, in the order of the calls of Reduce (rule 2)"
    );
}

#[test]
fn word_count_1B() {
    tester::test("Test (1B): word count", |ctx| {
        check_application(ctx, applications()[0], |times| times.iter().sum::<usize>().to_string());
    });
}

#[test]
fn inverted_index_1E() {
    tester::test("Test (1E): inverted index", |ctx| {
        check_application(ctx, applications()[1], |times| {
            let files = Vec::from_iter((0..TEXTS).filter(|&text| times[text] > 0).map(file));
            format!("{} {}", files.len(), files.join(","))
        });
    });
}

#[test]
fn values_reach_their_keys_X() {
    tester::test("Test: Reduce gets all values of its key", |ctx| {
        ctx.checks_rules("mapreduce-library:1,2");
        check_tasks();
        check_order();
    });
}
