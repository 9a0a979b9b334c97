//! Tests the lints on small generated packages.

use std::fs;

use super::*;

const ROOT_MANIFEST: &str = "[workspace.dependencies]
labstd.path = 'kit/labstd'
rand = { package = 'labstd-rand', path = 'kit/labstd/rand' }
real-rand = { package = 'rand', version = '0.10' }";

const LIB_RS: &str =
    "//! A lab.\n#[allow(unused_imports)]\n#[macro_use]\nextern crate labstd as std;\n";

/// Lints a package `kv` with these dependencies and files.
fn lint(dependencies: &str, files: &[(&str, &str)]) -> Lints {
    lint_with(lint_package, dependencies, files)
}

fn lint_with<T>(find: fn(&Path, &str) -> T, dependencies: &str, files: &[(&str, &str)]) -> T {
    let folder = tempfile::tempdir().expect("the system can create a folder");
    let root = folder.path().canonicalize().expect("the folder exists");
    let manifest = format!("[dependencies]\n{dependencies}");
    for (name, text) in
        [("../Cargo.toml", ROOT_MANIFEST), ("Cargo.toml", &manifest)].iter().chain(files)
    {
        let file = root.join("kv").join(name);
        fs::create_dir_all(file.parent().expect("it has a folder")).expect("there is room");
        fs::write(file, text).expect("there is room");
    }
    find(&root.join("kv"), "my_tests")
}

/// Returns the line number and the item from each warning about `server.rs`.
fn flagged(dependencies: &str, root: &str, server: &str) -> Vec<String> {
    let found = lint(dependencies, &[("src/lib.rs", root), ("src/server.rs", server)]).of_machine;
    let item = |warning: &String| {
        Some(warning.strip_prefix("kv/src/server.rs:")?.split_once(',')?.0.to_owned())
    };
    found.iter().map(|warning| item(warning).expect(warning)).collect()
}

#[test]
fn a_missing_labstd_import_is_reported_once() {
    let server =
        "use std::{collections::HashMap,\n sync::Mutex};\nfn f() { std::thread::sleep(T); }";
    let files = [("src/lib.rs", "// extern crate labstd as std;"), ("src/a/server.rs", server)];
    let start = "kv/src/a/server.rs:2 uses the real std::sync::Mutex, which the simulator cannot \
                 see\n  add the line `#[macro_use] extern crate labstd as std;` to kv/src/lib.rs";
    assert_eq!(
        lint("labstd.workspace = true", &files).of_machine,
        [format!("{start}, above its modules")]
    );
    assert_eq!(
        lint("", &files).of_machine,
        [format!("{start}, and the dependency labstd to kv/Cargo.toml")]
    );
    assert!(flagged("", LIB_RS, server).is_empty());
    assert!(lint("replica.git = 'kit'", &files).of_machine.is_empty());
}

#[test]
fn an_item_is_found_under_any_name() {
    for (server, expected) in [
        (
            "use std::{thread, time::Duration};\nfn f() { thread::spawn(f) }",
            "2 uses the real std::thread::spawn",
        ),
        (
            "use std::time::{self as clock};\nlog!(\"{}\", clock::Instant::now());",
            "2 uses the real std::time::Instant::now",
        ),
        (
            "struct Server { peers: ::std::collections::HashSet<u8> }",
            "1 uses the real std::collections::HashSet",
        ),
        ("use std::sync::*;", "1 uses the real std::sync::*"),
        ("thread_local!(static A: u8 = 0);", "1 uses the real thread_local"),
    ] {
        assert_eq!(flagged("", "", server), [expected]);
    }
}

#[test]
fn thread_local_needs_macro_use() {
    let server = "use std::sync::Mutex;\nthread_local!(static A: u8 = 0);";
    let root = "#[macro_use] extern crate log;\nextern crate labstd as std;";
    assert_eq!(flagged("", root, server), ["2 uses the real thread_local"]);
}

#[test]
fn code_that_uses_labrt_needs_no_labstd_import() {
    let server = "//! std::sync::Mutex\nuse labrt::{sync::Mutex, thread};\nuse rand::RngExt;\n\
                  use std::sync::{Arc, atomic::AtomicBool};\nlabrt::thread_local!(static A: u8 = 0);\n\
                  fn f() { let _ = \"std::sync::Mutex\"; thread::sleep(std::time::Duration::ZERO) }";
    assert!(flagged("rand = '0.10'", "", server).is_empty());
    assert!(
        flagged("", "", "#![allow(clippy::disallowed_types)]\nuse std::sync::Mutex;").is_empty()
    );
}

#[test]
fn a_real_crate_is_reported_but_its_facade_is_not() {
    let server = "fn f() { rand::random_range(1..7); }";
    assert!(flagged("rand.workspace = true", LIB_RS, server).is_empty());
    assert!(flagged("rand = { package = 'labstd-rand', git = 'kit' }", LIB_RS, server).is_empty());
    assert_eq!(flagged("rand = '0.9'", LIB_RS, server), ["1 uses the real rand::random_range"]);
    let renamed = "use real_rand::prelude::*;";
    assert_eq!(
        flagged("real-rand.workspace = true", LIB_RS, renamed),
        ["1 uses the real real_rand::prelude::*"]
    );
}

#[test]
fn each_real_crate_has_its_remedy() {
    let root = format!("{LIB_RS}use crossbeam_channel::bounded;\nuse tokio::spawn;");
    let found = lint("crossbeam-channel = '0.5'\ntokio = '1'", &[("src/lib.rs", &root)]).of_machine;
    let [channel, tokio] = &found[..] else { panic!("{found:?}") };
    assert!(
        channel.contains("in kv/Cargo.toml, write `crossbeam-channel.workspace = true`"),
        "{channel}"
    );
    assert!(tokio.ends_with("use std::thread instead of tokio"), "{tokio}");
}

#[test]
fn only_the_clock_of_chrono_is_flagged() {
    let clock = flagged("chrono = '0.4'", LIB_RS, "fn f() { chrono::Utc::now(); }");
    assert_eq!(clock, ["1 uses the real chrono::Utc::now"]);
    assert!(flagged("chrono = '0.4'", LIB_RS, "use chrono::Duration;").is_empty());
}

#[test]
fn only_the_running_binary_needs_the_labstd_import() {
    let sleeps = "fn f() { std::thread::sleep(T) }";
    let others = [
        ("src/lib.rs", ""),
        ("src/bin/a.rs", sleeps),
        ("src/main.rs", sleeps),
        ("tests/other.rs", sleeps),
    ];
    assert!(lint("", &others).of_machine.is_empty());
    for root in ["tests/my_tests.rs", "tests/my-tests/main.rs"] {
        let found = lint("", &[("src/lib.rs", LIB_RS), (root, sleeps)]).of_machine.concat();
        assert!(found.contains(&format!("as std;` to kv/{root}")), "{found}");
    }
}

#[test]
fn executors_are_reported_but_channels_of_futures_are_not() {
    let crates = "futures = '0.3'\nfutures-timer = '3'\nsmol = '2'";
    for (server, expected) in [
        ("use futures::{channel::mpsc, executor::LocalPool};", "futures::executor::LocalPool"),
        ("use futures::*; fn f() { executor::block_on(g()) }", "futures::executor::block_on"),
        ("use futures_timer::Delay as Sleep;", "futures_timer::Delay"),
        ("fn f() -> impl Send + use<> { ::smol::spawn(g()) }", "smol::spawn"),
    ] {
        assert_eq!(flagged(crates, LIB_RS, server), [format!("1 uses the real {expected}")]);
    }
    let channels =
        "use futures::{channel::oneshot, prelude::*}; fn f(futures: u8, executor: u8) {}";
    assert!(flagged(crates, LIB_RS, channels).is_empty());
}

#[test]
fn a_hint_for_mine_rs_leaves_the_root_of_the_tests_alone() {
    let mine = "use std::{thread::sleep, time::Instant};\nuse tokio::spawn;";
    let files = [("tests/my_tests/main.rs", "mod mine;"), ("tests/my_tests/mine.rs", mine)];
    let found = lint("tokio = '1'", &files).of_machine;
    let [std, tokio] = &found[..] else { panic!("{found:?}") };
    assert!(std.contains("\n  use labstd::thread::sleep: ") && !std.contains("main.rs"), "{std}");
    assert!(tokio.ends_with("use labstd::thread instead of tokio"), "{tokio}");
}

#[test]
fn only_the_provided_tests_of_a_workspace_are_skipped() {
    let record = r#"{"kit": {"kv/tests/my_tests/election.rs": "1", "kv/tests/my_tests/main.rs": "2"},
        "skeletons": {"kv/tests/my_tests/mine.rs": "3"}}"#;
    for (name, count) in [("election", 0), ("main", 1), ("mine", 1), ("mine/a", 1), ("added", 1)] {
        let path = format!("tests/my_tests/{name}.rs");
        let root = ("tests/my_tests/main.rs", "");
        let files = [("../.handout.json", record), root, (&path, "use std::thread::sleep;")];
        assert_eq!(lint("", &files).of_machine.len(), count, "{name}");
    }
}

#[test]
fn the_record_of_a_workspace_is_read_as_json() {
    for (record, count) in [
        (r#"{"kit": {"kv\/tests\/my_tests\/a.rs": "1"}}"#, 0),
        (r#"{"kit": {}, "skeletons": {"kv/tests/my_tests/a.rs": "1"}}"#, 1),
        (r#"{"kit": {"kv/tests/my_tests/a.rs": "#, 1),
        ("[]", 1),
    ] {
        let root = ("tests/my_tests/main.rs", "");
        let test = ("tests/my_tests/a.rs", "use std::thread::sleep;");
        let found = lint("", &[("../.handout.json", record), root, test]).of_machine;
        assert_eq!(found.len(), count, "{record}");
    }
}

const WITH_ATOMICS: &str = "labstd = { workspace = true, features = ['atomics'] }";

#[test]
fn an_atomic_type_of_core_is_found_under_any_name() {
    for (server, line) in [
        ("use core::{fmt, sync::{atomic::{Ordering,\nAtomicU8 as Id}}};\nstruct A(Id);", Some(2)),
        ("fn f() { ::core::sync::atomic::AtomicU8::new(0); }", Some(1)),
        ("struct A(atomic::AtomicU8);\nuse core::sync::atomic;", Some(1)),
        ("use atomic::AtomicU8;\nuse core::sync::atomic;", Some(1)),
        ("use core::sync::atomic::*;\nstruct A(AtomicU8);", Some(2)),
        ("use core::sync::atomic::*; use std::sync::atomic::AtomicU8; struct A(AtomicU8);", None),
        ("use core::sync::atomic::{Ordering, compiler_fence, fence}; struct AtomicLog;", None),
        (
            "use std::sync::atomic; fn f() { use core::sync::atomic; } type A = atomic::AtomicU8;",
            None,
        ),
        (
            "/// core::sync::atomic::AtomicU8\nconst A: &str = \"core::sync::atomic::AtomicU8\";",
            None,
        ),
        ("#![allow(clippy::disallowed_types)] use core::sync::atomic::AtomicU8;", None),
    ] {
        let files = [("src/lib.rs", LIB_RS), ("src/a.rs", server)];
        let expected =
            line.map(|line| format!("kv/src/a.rs:{line}: use std::sync::atomic::AtomicU8 instead"));
        assert_eq!(lint_with(atomics::find, WITH_ATOMICS, &files), expected.as_slice(), "{server}");
    }
}

#[test]
fn the_right_atomic_depends_on_the_feature_and_the_crate() {
    let files = [("tests/my_tests.rs", "use core::sync::atomic::AtomicBool;")];
    assert_eq!(
        lint_with(atomics::find, WITH_ATOMICS, &files),
        ["kv/tests/my_tests.rs:1: use labstd::sync::atomic::AtomicBool instead"]
    );
    assert!(lint_with(atomics::find, "labstd.workspace = true", &files).is_empty());
}

fn lint_library(source: &str) -> String {
    lint("", &[("src/lib.rs", source)]).of_habit.join("\n")
}

#[test]
fn a_mutable_static_is_reported() {
    for source in [
        "pub static IDS: AtomicU64 = AtomicU64::new(0);",
        "fn id() -> &'static u64 { static mut IDS: u64 = 0; }",
        "static IDS: std::sync::OnceLock<Instant> = OnceLock::new();",
        "static IDS: Table = Table::new(); type Table = [Row; 4]; struct Row { id: Mutex<u8> }",
    ] {
        let start =
            "kv/src/lib.rs:2: the static IDS can change, but all servers and all runs share it";
        assert!(lint_library(&format!("\n{source}")).starts_with(start), "{source}");
    }
    for source in [
        "lazy_static! { static ref NAME: String = f(); static ref IDS: Mutex<u8> = g(); }",
        "static IDS: LazyLock<RwLock<u8>> = LazyLock::new(|| { f() });",
    ] {
        let start = "kv/src/lib.rs:1: the static IDS can change, but all servers share it, and";
        assert!(lint_library(source).starts_with(start), "{source}");
    }
}

#[test]
fn only_a_static_with_room_for_more_than_one_scalar_has_state() {
    let types = "use parking_lot::{Mutex as Lock}; type Id = u64; struct Ring(Box<Ring>, AtomicU8);
        struct Counter { #[doc = \"a\"] pub(crate) next: Mutex<Id> } struct Vote(Id, Id);
        enum Mode { #[default] Quiet, Loud = 2 } enum Saved { No, Log(Vec<u8>) }";
    let find = |kind: &str| {
        static_with_state(vec![("lib.rs".into(), format!("static A: {kind} = f(); {types}"))])
    };
    for kind in [
        "std::sync::atomic::AtomicU64",
        "LazyLock<Arc<parking_lot::Mutex<i64>>>",
        "OnceLock<Instant>",
        "RwLock<Option<bool>>",
        "Mutex<()>",
        "Lock<Id>",
        "Counter",
        "LazyLock<Vec<String>>",
        "Mutex<NonZeroU64>",
        "Mutex<std::num::NonZero<u8>>",
        "Mutex<Saturating<u64>>",
        "Mutex<Mode>",
    ] {
        assert_eq!(find(kind), None, "{kind}");
    }
    for kind in [
        "[AtomicU64; 3]",
        "Mutex<(u64, u64)>",
        "LazyLock<Mutex<BTreeMap<usize, Bytes>>>",
        "Mutex<Option<ShardConfig>>",
        "Lock<Vec<u8>>",
        "Mutex<Vote>",
        "Ring",
        "Mutex<Saved>",
        "Mutex<(Mode, u64)>",
        "LazyLock<Persister>",
    ] {
        assert_eq!(find(kind).as_deref(), Some("A (lib.rs:1)"), "{kind}");
    }
}

#[test]
fn a_file_that_is_too_deep_to_check_may_have_state() {
    let text = format!("const A: u8 = {}1{};", "(".repeat(50_000), ")".repeat(50_000));
    let found = static_with_state(vec![("lib.rs".into(), text)]);
    assert_eq!(found.as_deref(), Some("in lib.rs (nested too deeply to check)"));
}

#[test]
fn constants_and_thread_locals_are_not_reported() {
    let source = "static NAMES: &[&'static str] = &[]; static START: LazyLock<Instant> = f(Mutex);
        thread_local! { static OWN: Mutex<u8> = f(); } static INIT: Once = Once::new();
        fn f<T: 'static>(x: &'static Mutex<T>) {}";
    assert_eq!(lint_library(source), "");
}

#[test]
fn an_immediately_dropped_guard_is_reported() {
    for call in ["lock()", "lock().unwrap()", "lock().expect(\"a\")"] {
        assert_eq!(
            lint_library(&format!("fn f() {{\n let _ = self.state.{call}; }}")),
            "kv/src/lib.rs:2: `let _ = ...lock()` releases the lock at once: write `let _guard =`"
        );
    }
    let others = "fn f() { let _guard = a.lock(); let _ = a.lock().pop(); let _ = file.write(b); }";
    assert_eq!(lint_library(others), "");
}

#[test]
fn only_compiled_statics_are_reported() {
    let item = "static IDS: Mutex<u8> = f();";
    for (root, count) in [
        ("mod worker;", 1),
        ("#[path = \"worker.rs\"] pub mod other;", 1),
        ("", 0),
        ("#[cfg(test)] mod worker;", 0),
        (&format!("#[cfg(test)] mod tests {{ {item} }}"), 0),
    ] {
        let files = [("src/lib.rs", root), ("src/worker.rs", item), ("src/worker copy.rs", item)];
        assert_eq!(lint("", &files).of_habit.len(), count, "{root}");
    }
}
