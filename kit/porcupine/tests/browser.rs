//! Opens a page in Chromium, and checks what it shows first. Cargo runs this test only on
//! request: `cargo test -p porcupine --test browser`.

mod support;

use std::io::{self, Write};
use std::path::Path;
use std::process::Command;

use porcupine::kv::KvModel;
use porcupine::{Limits, Page, check_operations_verbose, explain};
use support::{Plan, Service, history};

/// Returns a page's DOM after its script has run, or `None` if there is no browser.
fn rendered_dom(page: &Path) -> Option<String> {
    let arguments = ["--headless=new", "--no-sandbox", "--disable-gpu", "--window-size=1400,900"];
    let output = Command::new("chromium")
        .args(arguments)
        // The page is a file, so the browser needs no network.
        .args(["--disable-background-networking", "--host-resolver-rules=MAP * ~NOTFOUND"])
        .args(["--virtual-time-budget=2000", "--dump-dom"])
        .arg(page)
        .output();
    match output {
        Ok(output) => Some(String::from_utf8(output.stdout).expect("the page is UTF-8")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        Err(error) => panic!("chromium does not start: {error}"),
    }
}

#[test]
fn page_begins_with_the_operation_that_cannot_be_placed() {
    let service = Service::StaleGet;
    let history =
        history(Plan { seed: 3, clients: 5, operations: 30, keys: 3, pause: 50, service });
    let report = check_operations_verbose(&KvModel, &history, Limits::NONE);
    let reason = explain(&KvModel, &history, &report).expect("the history is not linearizable");
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("page.html");
    Page::new(&KvModel, &history, &report).save(&file).expect("the folder is writable");
    let Some(page) = rendered_dom(&file) else {
        let problem = "the page needs the program chromium (apt install chromium)";
        assert!(std::env::var_os("CI").is_none(), "{problem}");
        writeln!(io::stderr(), "warning: not tested: {problem}")
            .expect("the standard error is open");
        return;
    };
    let (_, body) = page.split_once("<body>").expect("the page has a body");
    let (shown, _) = body.split_once("<script>").expect("the page has a script");
    // The browser escapes some characters of a text.
    let reason = reason.replace('>', "&gt;");
    assert!(shown.contains(&reason), "{reason:?} is missing");
    assert_eq!(shown.matches("class=\"box culprit").count(), 1);
    assert_eq!(shown.matches("<i class=\"Illegal\">").count(), 1, "one key of three is wrong");
    assert_eq!(shown.matches("<i class=\"Ok\">").count(), 2);
    assert!(shown.contains("class=\"tick\""), "the page has a time axis");
}
