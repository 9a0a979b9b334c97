//! Tests `lab play --web` and `--record` on a fake lab. `../browser.py` tests the page itself.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

use serde_json::{Value, json};

use crate::common::{CommandExt, Folder};

/// A script of `lab search`, with a comment of the student.
const FOUND_SCRIPT: &str = "# left: secret value
servers 3 # a <b>caption
allow refusals # correct code may be unable to follow the lines
";

fn fake_lab() -> Folder {
    Folder::new(&[
        ("Cargo.toml", "[package]\nname = \"raft\"\nedition = \"2024\"\n[workspace]\n"),
        ("tests/raft.rs", include_str!("web/player.rs")),
        ("a.scenario", FOUND_SCRIPT),
    ])
}

fn play(lab: &Folder, arguments: &str) -> Command {
    let mut command = lab.lab(&format!("play raft {arguments}"));
    command.env("TMPDIR", &lab.root);
    command
}

struct Server {
    child: Child,
    address: String,
    path: String,
}

impl Server {
    fn start(lab: &Folder) -> Self {
        let mut command = play(lab, "--web");
        let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let mut line = String::new();
        BufReader::new(child.stdout.as_mut().unwrap()).read_line(&mut line).unwrap();
        let (address, path) =
            line.trim().strip_prefix("Open http://").unwrap().split_once('/').unwrap();
        Server { child, address: address.to_owned(), path: format!("/{path}") }
    }

    fn send(&self, request: &str) -> TcpStream {
        let mut stream = TcpStream::connect(&self.address).unwrap();
        stream.write_all(request.replace("PATH", &self.path).as_bytes()).unwrap();
        stream
    }

    fn post(&self, request: Value) -> TcpStream {
        let length = request.to_string().len();
        let head = "POST PATH HTTP/1.1\r\nHost: localhost";
        self.send(&format!("{head}\r\nContent-Length: {length}\r\n\r\n{request}"))
    }

    fn ask(&self, request: Value) -> Value {
        let response = read(self.post(request));
        serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap()
    }

    fn save(&self, name: &str, line: &str, replace: bool) -> Value {
        let lines = ["seed 3", "Servers 3", line];
        self.ask(
            json!({ "save": { "lines": lines, "seed": "7", "name": name, "replace": replace } }),
        )
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

fn read(mut stream: TcpStream) -> String {
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}

fn click(line: &str) -> Value {
    json!({ "play": { "lines": ["servers 3", line], "from": 2 } })
}

#[test]
fn the_server_answers_only_local_requests_within_its_limits() {
    let lab = fake_lab();
    let server = Server::start(&lab);
    assert!(server.address.starts_with("127.0.0.1:"), "{}", server.address);
    for (start, headers, status) in [
        ("GET PATH", "Host: localhost:9999", 200),
        ("GET PATH?a", "host: [::1]:80", 200),
        ("GET PATH", "Host: localhost.example", 403),
        ("GET PATH", "Host: localhost\r\nHost: other.example", 400),
        ("GET PATH", "Accept: */*", 400),
        ("GET /", "Host: localhost", 404),
        ("POST PATH0", "Host: localhost", 404),
        ("PUT PATH", "Host: localhost", 405),
        ("POST PATH", "Host: localhost", 411),
        ("POST PATH", "Host: localhost\r\nContent-Length: 5000000", 413),
        ("GET PATH", &format!("Cookie: {}", "a".repeat(70_000)), 431),
        ("GET PATH", &"A: b\r\n".repeat(100), 431),
        ("GET PATH", "no colon", 400),
    ] {
        let response = read(server.send(&format!("{start} HTTP/1.1\r\n{headers}\r\n\r\n")));
        assert_eq!(response[9..12], status.to_string(), "{start} {headers:.80}");
    }

    let second = Server::start(&lab);
    assert_ne!(second.path, server.path);
    let mut idle = Vec::from_iter((0..32).map(|_| second.send("")));
    let response = read(second.send("GET PATH HTTP/1.1\r\nHost: localhost\r\n\r\n"));
    assert!(response.starts_with("HTTP/1.1 200"), "{response:.80}");
    assert_eq!(read(idle.remove(0)), "", "the oldest idle connection makes room");
}

#[test]
fn a_click_gets_the_compile_errors_and_after_a_rebuild_its_frames() {
    let lab = fake_lab();
    let code = lab.read("tests/raft.rs");
    lab.write("tests/raft.rs", format!("{code}const A: u8 = missing;"));
    let server = Server::start(&lab);
    for request in [click("show"), json!("rebuild")] {
        let errors = server.ask(request)["compile_errors"].to_string();
        assert!(errors.contains("cannot find value `missing`"), "{errors}");
    }

    lab.write("tests/raft.rs", &code);
    assert_eq!(server.ask(json!("rebuild")), json!({ "compile_errors": "" }));
    let answer = server.ask(click("show"));
    let frame = json!({ "field": "secret field", "value": "</script><!--" });
    assert_eq!(answer["run"]["steps"], json!([{ "line": 2, "events": ["secret print 2", frame] }]));
    assert_eq!(answer["details"]["seed"], u64::MAX.to_string());
    assert_eq!(server.ask(click("typo"))["error"], "Line 2: not a command");

    lab.write("tests/raft.rs", code + "}");
    server.ask(json!("rebuild"));
    assert!(server.ask(click("show"))["compile_errors"].is_string(), "the old code has run");
}

#[test]
fn a_save_stays_in_its_folder_and_asks_before_it_replaces() {
    let lab = fake_lab();
    let server = Server::start(&lab);
    for name in ["", "../a", "a/b", "a\\b", ".a", "C:a", &"a".repeat(101)] {
        let answer = server.save(name, "show", true);
        assert!(answer["error"].to_string().contains("only letters"), "{name}: {answer}");
    }
    let file = lab.path("scenarios/mine/a.scenario");
    server.save("a", "crash S0", false);
    assert!(server.save("a.scenario", "crash S1", false)["exists"].is_string());
    let seed = "seed 7 # the numbers of the messages may depend on it";
    let expected = format!("{seed}\nServers 3\nallow refusals\ncrash S0\n");
    assert_eq!(fs::read_to_string(&file).unwrap(), expected);
    server.save("a", "crash S1", true);
    assert_eq!(fs::read_to_string(&file).unwrap(), expected.replace("S0", "S1"));

    #[cfg(unix)]
    {
        std::os::unix::fs::symlink("../../outside", file.with_file_name("b.scenario")).unwrap();
        assert!(server.save("b", "show", true)["error"].is_string());
        assert!(!lab.has("outside"));
    }
}

#[test]
#[cfg(unix)]
fn ctrl_c_ends_a_player_that_hangs() {
    let lab = fake_lab();
    let mut server = Server::start(&lab);
    let _request = server.post(click("hang"));
    let id = || fs::read_to_string(lab.path("pid")).unwrap_or_default().parse();
    crate::common::wait_until("the player", || id().is_ok());
    // SAFETY: the call accesses no memory.
    unsafe { libc::kill(server.child.id().cast_signed(), libc::SIGINT) };
    assert!(server.child.wait().unwrap().success());
    // SAFETY: signal 0 only checks whether the process exists.
    assert_eq!(unsafe { libc::kill(id().unwrap(), 0) }, -1);
}

#[test]
fn a_recording_has_nothing_private_and_replaces_no_scenario() {
    let lab = fake_lab();
    for (page, status) in [("a.scenario", 2), ("b.scenario", 2), (".", 1), ("b.html", 1)] {
        play(&lab, &format!("a.scenario --record {page}")).exits(status);
    }
    let page = lab.read("a.html");
    assert_eq!(page, lab.read("b.html"));
    assert!(page.contains("a \\u003cb>caption") && page.contains("\\u003c/script>\\u003c!--"));
    for absent in ["secret", "fetch(", "http:", "\nimport "] {
        assert!(!page.contains(absent), "{absent}");
    }
}

#[test]
fn a_scenario_of_the_lab_is_found_by_its_name() {
    let lab = fake_lab();
    lab.write("scenarios/figure-8.scenario", "servers 5");
    lab.write("scenarios/mine/late.scenario", "servers 3");
    for (name, page) in [("figure-8", "figure-8.html"), ("late.scenario", "late.html")] {
        let output = play(&lab, &format!("{name} --record .")).run();
        assert!(lab.has(page), "{output:?}");
    }
    assert!(play(&lab, "figure-9").run().stderr.ends_with("raft has figure-8, mine/late\n"));

    let menu = Server::start(&lab).ask(json!("read_scenarios"));
    assert_eq!(menu["scenarios"][1], json!({ "name": "mine/late", "lines": ["servers 3"] }));
}
