//! Checks that an update logs in as `git fetch` does, and keeps tokens out of arguments.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::{env, fs, thread};

use super::fixture::{Folder, class_and_student};

/// `me@school:s3cret/` and `s3cret:`, in Base64.
const LOGINS: [&str; 2] = ["bWVAc2Nob29sOnMzY3JldC8=", "czNjcmV0Og=="];

/// `other:x`, an account that may not read the repository.
const OTHER: &str = "b3RoZXI6eA==";

/// Serves a class's repository to each request with exactly one of the [`LOGINS`]. Returns the host.
fn serve(class: &Folder) -> String {
    class.git("update-server-info");
    let files = class.path(".git");
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let host = listener.local_addr().unwrap().to_string();
    thread::spawn(move || {
        for mut stream in listener.incoming().map(Result::unwrap) {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let request = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
            let Some((_, path)) = request.first().and_then(|it| it.split_once("/class/")) else {
                continue;
            };
            let file = fs::read(files.join(path.split(['?', ' ']).next().unwrap()));
            let logins = request.iter().filter_map(|it| it.strip_prefix("Authorization: Basic "));
            let is_known = matches!(Vec::from_iter(logins)[..], [one] if LOGINS.contains(&one));
            let (status, body) = match file {
                _ if request.iter().any(|it| it.ends_with(OTHER)) => ("403 Forbidden", Vec::new()),
                _ if !is_known => ("401 Unauthorized\r\nWWW-Authenticate: Basic", Vec::new()),
                Ok(body) => ("200 OK", body),
                Err(_) => ("404 Not Found", Vec::new()),
            };
            let length = body.len();
            let head = format!("HTTP/1.0 {status}\r\nContent-Length: {length}\r\n\r\n");
            // Git may drop a request that it no longer needs.
            let _ = stream.write_all(&[head.as_bytes(), &body].concat());
        }
    });
    host
}

/// Returns settings that forget the earlier credential helpers, and add one with this answer.
fn helper(answer: &str) -> String {
    format!("[credential]\nhelper =\nhelper = \"!f() {{ {answer}; }}; f\"\n")
}

#[test]
fn an_update_logs_in_like_a_fetch_and_no_argument_has_the_token() {
    let (top, class, student) = class_and_student();
    let host = serve(&class);
    student.git("init --object-format=sha1");
    let repository_settings = student.read(".git/config");
    let trace = top.path("trace");

    let stranger = helper("echo username=stranger; echo password=x");
    let right = helper(r#"echo username=me@school; echo \"password=$(git config my.token)\""#);
    let by_name = helper("grep -q username=me@school && echo password=$(git config my.token)");
    let header = format!("[http]\nextraHeader = Authorization: Basic {}\n", LOGINS[0]);
    let header_again = header.replace("[http]", "[http]\nextraHeader =");
    let rewrite = format!("[url \"http://s3cret@{host}/\"]\ninsteadOf = http://{host}/\n");
    let by_url = right.replace("credential", &format!("credential \"http://me%40school@{host}\""));
    let netrc = "machine 127.0.0.1 login other password x\n";
    student.write("../stranger", &stranger);
    let by_remote =
        format!("{right}[includeIf \"hasconfig:remote.*.url:http://**\"]\npath=stranger");
    let search_path = env::var("PATH").unwrap();
    #[cfg_attr(not(unix), expect(unused_mut, reason = "only Unix has the script"))]
    let mut search_paths = vec![search_path.clone()];
    #[cfg(unix)]
    {
        // This Git ignores the variable, as those before 2.32 do.
        let script = format!("#!/bin/sh\nunset GIT_CONFIG_GLOBAL\nPATH='{search_path}' git \"$@\"");
        student.write("../old/git", &script);
        let mode = std::os::unix::fs::PermissionsExt::from_mode(0o755);
        fs::set_permissions(top.path("old/git"), mode).unwrap();
        search_paths.push(format!("{}/old:{search_path}", top.root.display()));
    }
    for (login, global, local) in [
        ("", &*stranger, &*right),
        ("", &header, ""),
        ("", &header, &header_again),
        ("", "", &rewrite),
        ("", &by_remote, ""),
        ("me%40school:s3cret%2F@", &stranger, ""),
        ("s3cret@", "", ""),
        ("me%40school@", &by_name, ""),
        ("me%40school@", &by_url, ""),
    ] {
        student.write("../gitconfig", global);
        student.write("../.gitconfig", global);
        student.write("../.netrc", if login.starts_with("me") { netrc } else { "" });
        student.write(".git/config", format!("{repository_settings}{local}[my]\ntoken=s3cret/"));
        let address = format!("http://{login}{host}/class");
        let mut fetch = student.command("git");
        fetch.args(["fetch", "--dry-run", &address]);
        let mut update = student.update_command(&address);
        update.env("GIT_TRACE", &trace);
        for command in [&mut fetch, &mut update] {
            for path in &search_paths {
                let output = command.env("HOME", &top.root).env("PATH", path).output().unwrap();
                assert!(output.status.success(), "{address}\n{path}\n{global}{local}{output:?}");
            }
        }
    }
    let commands = fs::read_to_string(trace).unwrap();
    assert!(commands.contains("remote-http"), "{commands}");
    assert!(!commands.contains("s3cret") && !commands.contains(LOGINS[0]), "{commands}");
}

#[test]
fn a_wrong_token_is_refused_without_being_shown() {
    let (_top, class, student) = class_and_student();
    let host = serve(&class);
    for login in ["me:wr0ng", "wr0ng"] {
        let text = student.refuses(&format!("http://{login}@{host}/class"), "cannot fetch");
        assert!(!text.contains("wr0ng"), "{text}");
    }
}

#[cfg(unix)]
#[test]
fn an_interrupted_update_keeps_its_token_private_until_the_next_one_removes_it() {
    use std::os::unix::fs::PermissionsExt;

    let (top, _class, student) = class_and_student();
    let state = student.path(".lab-update");
    let mode = || state.metadata().unwrap().permissions().mode() & 0o777;
    student.git("init");
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://me:s3cret@{}/class", server.local_addr().unwrap());
    let mut update = student.update_command(&address).env("TMPDIR", &top.root).spawn().unwrap();
    let connection = server.accept().unwrap();
    update.kill().unwrap();
    update.wait().unwrap();
    let mut left = Folder::at(&top.root).files("");
    left.retain(|_, text| text.contains("s3cret"));
    assert!(!left.is_empty() && left.keys().all(|name| name.starts_with("student/.lab-update/")));
    assert_eq!(mode(), 0o700);
    assert!(!student.git("status --porcelain").contains(".lab-update"));

    student.update("../class");
    assert!(student.files("").values().all(|text| !text.contains("s3cret")));
    drop(connection);
    // Earlier releases have left the folder open.
    fs::set_permissions(&state, PermissionsExt::from_mode(0o755)).unwrap();
    student.refuses("../typo", "does not exist");
    assert_eq!(mode(), 0o700);
}
