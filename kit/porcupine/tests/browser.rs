//! Opens a page in Chromium, and checks what it shows. Cargo runs these tests only on
//! request: `cargo test -p porcupine --test browser`.

mod support;

use std::io::{self, Write};
use std::path::Path;
use std::process::Command;

use porcupine::kv::KvModel;
use porcupine::versioned::{VersionedInput, VersionedModel, VersionedOutput};
use porcupine::{Limits, Operation, Page, check_operations_verbose, explain};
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
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let problem = "the page needs the program chromium (apt install chromium)";
            assert!(std::env::var_os("CI").is_none(), "{problem}");
            writeln!(io::stderr(), "warning: not tested: {problem}")
                .expect("the standard error is open");
            None
        }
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
    let Some(page) = rendered_dom(&file) else { return };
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

/// Asserts what a script returns on the page of this history:
///
/// | key | operations |
/// |---|---|
/// | a | client 1 puts a long value, and reads it; client 0 reads it; client 2 then finds no key |
/// | b | client 3 finds no key |
fn assert_script_returns(name: &str, script: &str, expected: &str) {
    let value = "long ".repeat(30);
    let put = VersionedInput::Put { key: "a".into(), value: value.as_str().into(), version: 0 };
    let get = |key: &str| VersionedInput::Get { key: key.into() };
    let found = VersionedOutput::Value(value.as_str().into(), 1);
    let history = [
        (1, put, 0, VersionedOutput::Written, 10),
        (1, get("a"), 20, found.clone(), 30),
        (0, get("a"), 25, found, 35),
        (2, get("a"), 40, VersionedOutput::NoKey, 50),
        (3, get("b"), 0, VersionedOutput::NoKey, 10),
    ];
    let history = history.map(|(client, input, call, output, ret)| Operation {
        client,
        input,
        call,
        output,
        ret,
    });
    let report = check_operations_verbose(&VersionedModel, &history, Limits::NONE);
    let mut page = Vec::new();
    Page::new(&VersionedModel, &history, &report).write(&mut page).expect("it is in memory");
    write!(
        page,
        r#"<script>
        const all = (selector) => [...document.querySelectorAll(selector)];
        const click = (text) => all('#side span, #failure a').find((it) => it.textContent.endsWith(text)).click();
        const lanesShown = () => all('.name').map((it) => it.textContent);
        document.title = (() => {{ {script} }})();
        </script>"#
    )
    .expect("it is in memory");
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name).with_extension("html");
    std::fs::write(&file, page).expect("the folder is writable");
    let Some(page) = rendered_dom(&file) else { return };
    let (_, title) = page.split_once("<title>").expect("the page has a title");
    assert_eq!(title.split("</title>").next(), Some(expected));
}

#[test]
fn key_is_shown_although_the_chosen_client_has_not_used_it() {
    let script = "click('client 1'); all('#keys button')[1].click(); return lanesShown()";
    assert_script_returns("other-key", script, "client 3");
}

#[test]
fn link_shows_the_failing_operation_of_a_different_client() {
    let script =
        "click('client 1'); click('show it'); return [all('.culprit').length, lanesShown()]";
    assert_script_returns("show-it", script, "1,client 1,client 2");
}

#[test]
fn no_line_is_drawn_over_a_text() {
    let script = "strokes.style.pointerEvents = 'auto';
        const labels = all('.label').filter((it) => it.getBoundingClientRect().left < innerWidth);
        const isOpaque = (it) => getComputedStyle(it).backgroundColor.startsWith('rgb(');
        return labels.map((label) => {
            const { left, top, height } = label.getBoundingClientRect();
            return isOpaque(label) && label.contains(document.elementFromPoint(left + 5, top + height / 2));
        })";
    assert_script_returns("lines", script, "true,true,true,true");
}

#[test]
fn long_put_shows_its_result() {
    let script = "const box = all('.box').find((it) => it.textContent.startsWith('put'));
        const texts = document.createTreeWalker(box, NodeFilter.SHOW_TEXT);
        const last = texts.lastChild();
        const range = new Range();
        range.setStart(last, last.length - 2);
        range.setEnd(last, last.length);
        return [range, range.getBoundingClientRect().right < box.getBoundingClientRect().right]";
    assert_script_returns("long-put", script, "ok,true");
}
