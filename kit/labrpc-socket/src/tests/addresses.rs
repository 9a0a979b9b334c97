//! Tests that only one server can bind a Unix socket's path, and that `bind` and `dial` never hang.

use super::*;
use std::assert_matches;

fn short_handshake_timeout() -> Options {
    Options { handshake_timeout: Duration::from_millis(100), ..Options::default() }
}

#[test]
fn one_of_several_servers_that_start_together_binds() {
    let folder = tempfile::tempdir().expect("the system has a temporary directory");
    for round in 0..60 {
        let path = folder.path().join(format!("s{round}"));
        if round % 2 == 0 {
            // Leave the file of a server that was killed.
            drop(std::os::unix::net::UnixListener::bind(&path).expect("the system has sockets"));
        }
        let starting: Vec<_> = (0..4)
            .map(|_| {
                let address = Address::Unix(path.clone());
                thread::spawn(move || Listener::bind(&address, Options::default()))
            })
            .collect();
        let bound: Vec<_> = starting
            .into_iter()
            .map(|server| server.join().expect("the thread does not panic"))
            .collect();
        let living = bound.iter().filter(|bound| bound.is_ok()).count();
        assert_eq!(living, 1, "round {round}: {bound:?}");
        for error in bound.iter().filter_map(|bound| bound.as_ref().err()) {
            assert_matches!(error, BindError::InUse(_));
        }
    }
    assert_eq!(
        fs::read_dir(&folder).expect("the folder is readable").count(),
        0,
        "nothing is left"
    );
}

#[test]
fn a_closing_server_does_not_remove_the_socket_of_the_next_one() {
    let folder = tempfile::tempdir().expect("the system has a temporary directory");
    let address = Address::Unix(folder.path().join("s"));
    let mut server = Some(Listener::bind(&address, Options::default()).expect("the path is free"));
    for _ in 0..50 {
        let old = server.take();
        let ending = thread::spawn(move || drop(old));
        let next = loop {
            match Listener::bind(&address, Options::default()) {
                Ok(next) => break next,
                Err(error) => assert_matches!(error, BindError::InUse(_)),
            }
        };
        ending.join().expect("the thread does not panic");
        connect(&address, TIMEOUT).expect("the next server listens");
        server = Some(next);
    }
}

#[test]
fn a_path_too_long_for_clients_is_refused() {
    let folder = tempfile::tempdir().expect("the system has a temporary directory");
    let path = |length: usize, name: usize| {
        let root = folder.path().as_os_str().len();
        let inner = folder.path().join("f".repeat(length - root - name - 2));
        fs::create_dir_all(&inner).expect("the folder is writable");
        inner.join("s".repeat(name))
    };
    for name in [1, 20] {
        let address = Address::Unix(path(107, name));
        let (_serving, _closes) = serve_at(&address, Options::default());
        let end = dial(&address, Options::default()).expect("the server is reachable");
        assert_eq!(echo(&end, "a"), Some("a".into()));
    }
    let address = Address::Unix(path(108, 1));
    let reason = "the path has 108 bytes: a Unix socket allows at most 107";
    let error = Listener::bind(&address, Options::default()).expect_err("the path is too long");
    assert_eq!(error.to_string(), format!("cannot listen at {address}: {reason}"));
    let error = dial(&address, Options::default()).expect_err("the path is too long");
    assert_eq!(error.to_string(), format!("cannot reach {address}: {reason}"));
}

#[test]
fn a_full_backlog_blocks_neither_clients_nor_servers() {
    let folder = tempfile::tempdir().expect("the system has a temporary directory");
    let address = Address::Unix(folder.path().join("s"));
    let (domain, sock_addr) = address.to_sock_addr().expect("the path is short");
    let stopped = Socket::new(domain, socket2::Type::STREAM, None).expect("the system has sockets");
    stopped.bind(&sock_addr).expect("the path is free");
    stopped.listen(0).expect("the socket is bound");
    let queued: Vec<_> =
        std::iter::from_fn(|| connect(&address, Duration::from_millis(10)).ok()).collect();
    assert!(!queued.is_empty());
    let started = Instant::now();
    let error =
        dial(&address, short_handshake_timeout()).expect_err("no server accepts").to_string();
    assert_eq!(error, format!("cannot reach {address}: timed out"));
    let error = Listener::bind(&address, Options::default()).expect_err("a server runs there");
    assert_matches!(error, BindError::InUse(_));
    assert!(started.elapsed() < TIMEOUT / 2);
}
