use std::fs;

use super::*;

const ROOT: &str = "[workspace.dependencies]
labstd.path = 'kit/labstd'
rand = { package = 'labstd-rand', path = 'kit/labstd/rand' }
real-rand = { package = 'rand', version = '0.10' }";

const LINE: &str =
    "//! A lab.\n#[allow(unused_imports)]\n#[macro_use]\nextern crate labstd as std;\n";

/// Searches the package `kv`, which has these dependencies and files.
fn slips(dependencies: &str, files: &[(&str, &str)]) -> Slips {
    let folder = tempfile::tempdir().expect("the system can create a folder");
    let root = folder.path().canonicalize().expect("the folder exists");
    let manifest = format!("[dependencies]\n{dependencies}");
    for (name, text) in [("../Cargo.toml", ROOT), ("Cargo.toml", &manifest)].iter().chain(files) {
        let file = root.join("kv").join(name);
        fs::create_dir_all(file.parent().expect("it has a folder")).expect("there is room");
        fs::write(file, text).expect("there is room");
    }
    find_in(&root.join("kv"), "my_tests")
}

/// Returns the first line of each slip in a server's file, without the file and the verdict.
fn uses(dependencies: &str, root: &str, server: &str) -> Vec<String> {
    let slips = slips(dependencies, &[("src/lib.rs", root), ("src/server.rs", server)]).of_machine;
    let item =
        |slip: &String| Some(slip.strip_prefix("kv/src/server.rs:")?.split_once(',')?.0.to_owned());
    slips.iter().map(|slip| item(slip).expect(slip)).collect()
}

#[test]
fn a_missing_line_is_reported_once_with_its_remedy() {
    let server =
        "use std::{collections::HashMap,\n sync::Mutex};\nfn f() { std::thread::sleep(T); }";
    let files = [("src/lib.rs", "// extern crate labstd as std;"), ("src/a/server.rs", server)];
    let start = "kv/src/a/server.rs:2 uses the real std::sync::Mutex, which the simulator cannot \
                 see\n  add the line `#[macro_use] extern crate labstd as std;` to kv/src/lib.rs";
    assert_eq!(
        slips("labstd.workspace = true", &files).of_machine,
        [format!("{start}, above its modules")]
    );
    assert_eq!(
        slips("", &files).of_machine,
        [format!("{start}, and the dependency labstd to kv/Cargo.toml")]
    );
    assert!(uses("", LINE, server).is_empty());
    assert!(slips("replica.git = 'kit'", &files).of_machine.is_empty());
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
        assert_eq!(uses("", "", server), [expected]);
    }
}

#[test]
fn the_macro_for_locals_needs_the_whole_line() {
    let server = "use std::sync::Mutex;\nthread_local!(static A: u8 = 0);";
    let root = "#[macro_use] extern crate log;\nextern crate labstd as std;";
    assert_eq!(uses("", root, server), ["2 uses the real thread_local"]);
}

#[test]
fn code_that_names_labrt_needs_no_line() {
    let server = "//! std::sync::Mutex\nuse labrt::{sync::Mutex, thread};\nuse rand::RngExt;\n\
                  use std::sync::{Arc, atomic::AtomicBool};\nlabrt::thread_local!(static A: u8 = 0);\n\
                  fn f() { let _ = \"std::sync::Mutex\"; thread::sleep(std::time::Duration::ZERO) }";
    assert!(uses("rand = '0.10'", "", server).is_empty());
    assert!(uses("", "", "#![allow(clippy::disallowed_types)]\nuse std::sync::Mutex;").is_empty());
}

#[test]
fn a_real_crate_is_told_from_its_replacement() {
    let server = "fn f() { rand::random_range(1..7); }";
    assert!(uses("rand.workspace = true", LINE, server).is_empty());
    assert!(uses("rand = { package = 'labstd-rand', git = 'kit' }", LINE, server).is_empty());
    assert_eq!(uses("rand = '0.9'", LINE, server), ["1 uses the real rand::random_range"]);
    let renamed = "use real_rand::prelude::*;";
    assert_eq!(
        uses("real-rand.workspace = true", LINE, renamed),
        ["1 uses the real real_rand::prelude::*"]
    );
}

#[test]
fn each_real_crate_has_its_remedy() {
    let root = format!("{LINE}use crossbeam_channel::bounded;\nuse tokio::spawn;");
    let found =
        slips("crossbeam-channel = '0.5'\ntokio = '1'", &[("src/lib.rs", &root)]).of_machine;
    let [channel, tokio] = &found[..] else { panic!("{found:?}") };
    assert!(
        channel.contains("in kv/Cargo.toml, write `crossbeam-channel.workspace = true`"),
        "{channel}"
    );
    assert!(tokio.ends_with("use std::thread instead of tokio"), "{tokio}");
}

#[test]
fn the_running_test_program_needs_the_line_but_no_other_program() {
    let sleeps = "fn f() { std::thread::sleep(T) }";
    let others = [
        ("src/lib.rs", ""),
        ("src/bin/a.rs", sleeps),
        ("src/main.rs", sleeps),
        ("tests/other.rs", sleeps),
    ];
    assert!(slips("", &others).of_machine.is_empty());
    for root in ["tests/my_tests.rs", "tests/my-tests/main.rs"] {
        let found = slips("", &[("src/lib.rs", LINE), (root, sleeps)]).of_machine.concat();
        assert!(found.contains(&format!("as std;` to kv/{root}")), "{found}");
    }
}

fn habits(source: &str) -> String {
    slips("", &[("src/lib.rs", source)]).of_habit.join("\n")
}

#[test]
fn a_static_that_can_change_is_named() {
    for source in [
        "pub static IDS: AtomicU64 = AtomicU64::new(0);",
        "fn id() -> &'static u64 { static mut IDS: u64 = 0; }",
        "static IDS: std::sync::OnceLock<Instant> = OnceLock::new();",
        "static IDS: Table = Table::new(); type Table = [Row; 4]; struct Row { id: Mutex<u8> }",
    ] {
        let start =
            "kv/src/lib.rs:2: the static IDS can change, but all servers and all runs share it";
        assert!(habits(&format!("\n{source}")).starts_with(start), "{source}");
    }
    for source in [
        "lazy_static! { static ref NAME: String = f(); static ref IDS: Mutex<u8> = g(); }",
        "static IDS: LazyLock<RwLock<u8>> = LazyLock::new(|| { f() });",
    ] {
        let start = "kv/src/lib.rs:1: the static IDS can change, but all servers share it, and";
        assert!(habits(source).starts_with(start), "{source}");
    }
}

#[test]
fn constants_and_locals_are_not_named() {
    let source = "static NAMES: &[&'static str] = &[]; static START: LazyLock<Instant> = f(Mutex);
        thread_local! { static OWN: Mutex<u8> = f(); } static INIT: Once = Once::new();
        fn f<T: 'static>(x: &'static Mutex<T>) {}";
    assert_eq!(habits(source), "");
}

#[test]
fn a_guard_that_is_dropped_at_once_is_named() {
    for call in ["lock()", "lock().unwrap()", "lock().expect(\"a\")"] {
        assert_eq!(
            habits(&format!("fn f() {{\n let _ = self.state.{call}; }}")),
            "kv/src/lib.rs:2: `let _ = ...lock()` releases the lock at once: write `let _guard =`"
        );
    }
    let others = "fn f() { let _guard = a.lock(); let _ = a.lock().pop(); let _ = file.write(b); }";
    assert_eq!(habits(others), "");
}

#[test]
fn only_a_compiled_static_is_named() {
    let item = "static IDS: Mutex<u8> = f();";
    for (root, count) in [
        ("mod worker;", 1),
        ("#[path = \"worker.rs\"] pub mod other;", 1),
        ("", 0),
        ("#[cfg(test)] mod worker;", 0),
        (&format!("#[cfg(test)] mod tests {{ {item} }}"), 0),
    ] {
        let files = [("src/lib.rs", root), ("src/worker.rs", item), ("src/worker copy.rs", item)];
        assert_eq!(slips("", &files).of_habit.len(), count, "{root}");
    }
}
