//! Tests the parsing of history files.

use porcupine::log::{self, History, LogError};
use porcupine::register::{RegisterInput, RegisterOutput};
use porcupine::{InOrder, Limits, Model, Operation, Verdict, check_operations};

use crate::support::Random;

fn verdict(text: &str) -> Result<Verdict, LogError> {
    let history = History::parse(text)?;
    if history.is_kv() {
        return Ok(check(&porcupine::kv::KvModel, &history.kv()?));
    }
    let (model, operations) = history.registers("nil")?;
    Ok(check(&model, &operations))
}

fn check<M: Model>(model: &M, history: &[Operation<M::Input, M::Output>]) -> Verdict {
    match InOrder::if_needed(model, history) {
        Some(model) => check_operations(&model, &model.operations(), Limits::REPLAYABLE).verdict,
        None => check_operations(model, history, Limits::REPLAYABLE).verdict,
    }
}

/// Writes EDN for operations such as `write 1` and `read nil -> 1`, one after the other. More
/// fields may follow a value.
fn edn(operations: &str) -> String {
    let events = operations.split("; ").map(|operation| {
        let (f, values) = operation.split_once(' ').expect("an operation has a value");
        let (call, result) = values.split_once(" -> ").unwrap_or((values, values));
        format!(
            "{{:process 0, :type :invoke, :f :{f}, :value {call}}}\n\
             {{:process 0, :type :ok, :f :{f}, :value {result}}}\n"
        )
    });
    events.collect()
}

/// In each history, the last read may find the first of two values, but not the second.
#[test]
fn keys_and_values_are_understood() {
    for (operations, legal, illegal) in [
        ("write 4 :key \"left\"; read nil :key \"right\" -> ? :key \"right\"", "nil", "4"),
        ("write 4 :key 1; read nil :key 1 -> ?", "4", "nil"),
        ("write [7 1]; read nil -> ?", "[7 1]", "[7 2]"),
        ("write [7 1]; write [8 2]; read [7 nil] -> [7 ?]", "1", "2"),
        ("read nil -> nil; write [1 2]; write [3 4]; read nil -> ?", "[3 4]", "[1 2]"),
        ("cas [nil [1 2]]; cas [[1 2] [3 4]]; read nil -> ?", "[3 4]", "[1 2]"),
        ("cas [:door [nil \"shut\"]]; read [:door nil] -> [:door ?]", "\"shut\"", ":shut"),
        ("cas [nil 1]; read nil -> ?", "1", "nil"),
        ("write 12N; read nil -> ?", "12", "\"12\""),
        ("write 0.250; read nil -> ?", "0.25", "0.26"),
        ("write 18446744073709551616N; read nil -> ?", "18446744073709551616", "0"),
        (r#"write "\u00e9\ud83d\ude00"; read nil -> ?"#, "\"é😀\"", "\"é\""),
        ("write {:a #{1 2} :b (3)}; read nil -> ?", "{:b [3], :a #{2 1}}", "{:a #{1} :b [3]}"),
        ("write 1 :error [#object[a.B 0x1f \"}\"] #_ x \\} #\"\\d\"]; read nil -> ?", "1", "2"),
        ("put 1 :key 5; get nil :key 5 -> ?", "1", "\"1\""),
        ("append \"a\" :key 1 :index 0; get nil :key 2 -> ?", "nil", "\"a\""),
    ] {
        for (found, expected) in [(legal, Verdict::Ok), (illegal, Verdict::Illegal)] {
            let text = edn(&operations.replace('?', found));
            assert_eq!(verdict(&text), Ok(expected), "{text}");
        }
    }
}

#[test]
fn a_client_may_have_a_name() {
    let last = edn("read nil -> 6").replace(":process 0", ":process :final");
    assert_eq!(verdict(&(edn("write 1") + &last)), Ok(Verdict::Illegal));
    let error = verdict(&last.replace(":ok", ":invoke")).expect_err("the process is busy");
    assert_eq!(error.what, "process :final invokes again before its operation returns");
}

#[test]
fn errors_name_their_line() {
    let start = edn("write 1");
    for (line, what) in [
        ("{:process 0, :type :invoke, :f :add, :value 1}", "unknown operation :add: expected"),
        ("{:process :c, :type :invoke, :f :add}", "unknown operation :add: expected"),
        ("{:process :c, :type :info, :f :write}", "process :c returns from an operation that"),
        ("{:type :invoke, :f :read}", "the event has no :process"),
        ("{:process 1, :type :invoke, :f :cas, :value 1}", "a :cas needs [old new], found 1"),
        ("{:process 1, :type :invoke, :f :read", "a `{` has no closing `}`"),
        ("{:process 1, :type :invoke, :f}", "a map ends with :f, which has no value"),
        ("{:process 1, :type :invoke, :f :write, :value \"a}", "a string has no closing quote"),
        (&format!("{{:value {}", "[".repeat(100_000)), "values are nested more than 100 deep"),
    ] {
        let maps = format!("{start}{line}\n{}", edn("write \"b\""));
        for text in [format!("[{maps}]"), maps] {
            let error = verdict(&text).expect_err(what);
            assert!(error.line == 3 && error.what.starts_with(what), "{what}: {error}");
        }
    }
    for line in ["0\t:invok\t:read\tnil", "0\t:invoke\t:read", "c :invoke :write 1 2", "0 :invoke"]
    {
        let error = verdict(&format!("started\n{line}\n")).expect_err(line);
        assert_eq!(error.line, 2, "{error}");
    }
}

#[test]
fn data_that_is_not_understood_is_an_error() {
    let write = "0 :invoke :write 1\n0 :ok :write 1\n";
    for (text, what) in [
        (edn("write 1").replace(":value", ":v"), "this :write has no :value"),
        (edn("get nil -> \"a\"").replace(":value", ":vlaue"), "this :get has no :value"),
        (edn("write 1 :k 1; read nil :k 2 -> 1"), "the field :k may"),
        (edn("read nil -> nil :result 1"), "the field :result may"),
        (edn("cas [nil 1] -> [nil 1] :swapped false"), "the field :swapped may"),
        (edn("write 2 :old 1"), "the field :old may"),
        (edn("append \"a\" -> \"a\" :before \"b\""), "the field :before may"),
        (edn("write 1 :time \"9ms\""), "the :time \"9ms\" is not a number or a date"),
        (edn("write 1 :time \"2024-01-02\"; write 2 :time \"2024-01-01\""), "the :time goes back"),
        (edn("write 1 :index 2; write 2 :index 0"), "the :index goes backwards"),
        (edn("write 1 :time 5; write 2 :time 4"), "process 0 invokes at 4, before its return at 5"),
        ("0\t:invoke\t:write\tkey\t1".to_owned(), "unexpected `1` after the value key"),
        (format!("{write}1 INVOKE read nil\n1 OK read 2"), "the line looks like an event"),
        (format!("{write}{}", edn("read nil -> 2")), "the line looks like an event"),
        ("{:process :nemesis, :type :info, :f :start}".to_owned(), "no line is an operation"),
    ] {
        let error = verdict(&text).expect_err(what);
        assert!(error.what.starts_with(what), "{what}: {error}");
    }
    let joined = "INFO jepsen.util - 0 :invoke :read nil\n0 :ok :read 2";
    assert_eq!(verdict(joined), Ok(Verdict::Illegal));
}

#[test]
fn the_usual_fields_of_jepsen_do_not_matter() {
    let failed = "{:process 1 :type :invoke :f :write :value 2}\
                  {:process 1 :type :fail :f :write :cause :refused :exception {}}";
    let text = edn("write 1 :index 0 :node \"n1\" :error :slow :other nil; read nil -> 1") + failed;
    assert_eq!(verdict(&text), Ok(Verdict::Ok));
}

#[test]
fn only_the_operations_of_one_client_keep_their_order_at_equal_times() {
    for (write, read) in [("write", "read"), ("put", "get")] {
        let operations = |found| {
            let operations = format!(
                "{write} \"a\" T; {write} \"b\" T; {write} \"c\" T; {read} nil T -> {found} T"
            );
            edn(&operations.replace('T', ":time 7"))
        };
        let other = edn(&format!("{read} nil :time 7 -> nil :time 7")).replace("ss 0", "ss 1");
        assert_eq!(verdict(&(operations("\"c\"") + &other)), Ok(Verdict::Ok));
        for stale in ["nil", "\"a\"", "\"b\""] {
            assert_eq!(verdict(&operations(stale)), Ok(Verdict::Illegal), "{stale}");
        }
        let later = operations("\"c\"") + &other.replace(":time 7", ":time 8");
        assert_eq!(verdict(&later), Ok(Verdict::Illegal));
    }
}

/// Only in Jepsen's 2014 logs does a failed compare-and-set imply a different value.
#[test]
fn a_failed_operation_never_happened() {
    for (prefix, error, expected) in [
        ("", "", Verdict::Ok),
        ("INFO  jepsen.util - ", "\t:no-leader", Verdict::Ok),
        ("INFO  jepsen.util - ", "", Verdict::Illegal),
    ] {
        let text =
            format!("{prefix}0\t:invoke\t:cas\t[nil 1]\n{prefix}0\t:fail\t:cas\t[nil 1]{error}\n");
        assert_eq!(verdict(&text), Ok(expected), "{text}");
    }
}

#[test]
fn jepsen_reader_preserves_integer_values() {
    let (operations, _) = log::jepsen::read(&edn("read nil; cas [7 0]; read nil -> 0")).unwrap();
    let found = operations.iter().map(|operation| (operation.input, operation.output));
    assert!(found.eq([
        (RegisterInput::Read, RegisterOutput::Value(None)),
        (RegisterInput::Cas(7, 0), RegisterOutput::Swapped(true)),
        (RegisterInput::Read, RegisterOutput::Value(Some(0))),
    ]));
    assert_eq!(log::jepsen::read(&edn("write :a")).unwrap_err().what, "`:a` is not a number");
    log::jepsen::read(&edn("write 1 :key 2")).expect_err("it would ignore the key");
}

/// The start of a file, an event with its process, type, function and value, and the end.
const FILE_FORMATS: [[&str; 3]; 8] = [
    ["", "{:process $p, :type :$t, :f :$f, :value $v}\n", ""],
    ["; a test\n(", "#jepsen.history.Op{:index 1N :value $v\n :f :$f :type :$t :process $p} ", ")"],
    ["[", r#"{"process":$p,"type":"$t","f":"$f","value":$v,"debug":{"a":0.5}},"#, "]"],
    ["", "{ \"type\": \"$t\", \"f\": \"$f\", \"value\": $v, \"process\": \"c$p\" }\r\n", ""],
    [":nemesis\t:info\t:start\t<cut>\n", "$p\t:$t\t:$f\t$v\n", ""],
    ["[main] up\n", "INFO [1:02,3] jepsen worker 1 - jepsen.util $p\t:$t\t:$f\t$v\n", ""],
    ["1{GMT} {:type :ok :f :x}\n", "1:02\tINFO\t[w 1] jepsen.print: $p\t:$t\t:$f\t$v$e\n", ""],
    ["", "INFO jepsen.util - $p   :$t :$f    $v\n", "Prefix was:\n0\t:ok\t:read\t1\n"],
];

/// Returns a random history of three clients in a notation, and the descriptions of its
/// operations.
fn random_file(random: &mut Random, [start, event, end]: [&str; 3]) -> (String, Vec<String>) {
    let is_json = event.contains("\"process\"");
    let values = ["1", "-20", "0.5", "true", r#""a \"b\" ]; é""#];
    let (mut text, mut descriptions) = (start.to_owned(), Vec::new());
    let mut open: [Option<(&str, String)>; 3] = [None, None, None];
    for step in 0..40 {
        let process = if step < 37 { random.below(3) as usize } else { step - 37 };
        let (kind, f, value) = match open[process].take() {
            Some((f, value)) => ("ok", f, value),
            None if step >= 37 => continue,
            None => {
                let (key, a, b) = (random.below(2), random.pick(&values), random.pick(&values));
                let (f, value, description) = match random.below(3) {
                    0 => ("read", a.to_string(), format!("read() -> {a}")),
                    1 => ("write", a.to_string(), format!("write({a})")),
                    _ => ("cas", format!("[{a}, {b}]"), format!("cas({a}, {b}) -> ok")),
                };
                descriptions.push(format!("{key}: {description}"));
                open[process] = Some((f, format!("[{key}, {value}]")));
                let nil = if is_json { "null" } else { "nil" };
                ("invoke", f, format!("[{key}, {}]", if f == "read" { nil } else { &value }))
            }
        };
        let line = event.replace("$p", &process.to_string()).replace("$t", kind);
        let line = line.replace("$e", if kind == "ok" { "\tno: \"{" } else { "" });
        text += &line.replace("$f", f).replace("$v", &value);
    }
    (text + end, descriptions)
}

#[test]
fn every_notation_gives_the_operations_that_were_written() {
    for seed in 0..400 {
        let (text, expected) = random_file(&mut Random::new(seed), FILE_FORMATS[seed as usize % 8]);
        let read = History::parse(&text).and_then(|history| history.registers("nil"));
        let (model, operations) = read.unwrap_or_else(|error| panic!("{error}:\n{text}"));
        let found = operations.iter().map(|it| model.describe_operation(&it.input, &it.output));
        assert_eq!(Vec::from_iter(found), expected, "seed {seed}:\n{text}");
    }
}

#[test]
fn a_damaged_file_has_a_verdict_or_an_error_in_one_of_its_lines() {
    let mut errors = 0;
    for seed in 0..4000 {
        let mut random = Random::new(seed);
        let (text, _) = random_file(&mut random, FILE_FORMATS[seed as usize % 8]);
        let damaged = random.damage(text.as_bytes(), 1 + seed / 1000);
        let text = String::from_utf8_lossy(&damaged);
        if let Err(error) = verdict(&text) {
            assert!((1..=text.split('\n').count()).contains(&error.line), "seed {seed}: {error}");
            errors += 1;
        }
    }
    assert!((1000..3900).contains(&errors), "{errors} errors: the damage tests too little");
}
