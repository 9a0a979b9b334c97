//! Tests that a server survives clients that stall the handshake, and resource exhaustion.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

use super::*;

/// Returns whether the other side has closed the connection.
fn is_closed(socket: &Socket) -> bool {
    socket.set_read_timeout(Some(TIMEOUT)).expect("the socket is open");
    let mut hello = Vec::new();
    let mut socket = socket;
    socket.read_to_end(&mut hello).is_ok()
}

/// Returns whether the connection is open. If it is closed, the stream ends
/// after the server's handshake.
fn is_open(socket: &Socket) -> bool {
    socket.set_read_timeout(Some(Duration::from_millis(30))).expect("the socket is open");
    let mut socket = socket;
    socket.read_to_end(&mut Vec::new()).is_err()
}

fn connect_raw(serving: &Serving) -> Socket {
    connect(serving.address(), TIMEOUT).expect("a server listens")
}

#[test]
fn a_lack_of_threads_ends_neither_the_listener_nor_a_call() {
    static FAIL_SPAWN: AtomicBool = AtomicBool::new(false);
    let failing_spawn = |limits: &mut Limits| {
        limits.spawn = |job| match FAIL_SPAWN.load(SeqCst) {
            true => Err(io::ErrorKind::WouldBlock.into()),
            false => thread::try_go("test", job),
        }
    };
    let (serving, _closes) = serve_with_limits(&any_port(), Options::default(), failing_spawn);
    let end = dial(serving.address(), Options::default()).expect("the server is running");
    FAIL_SPAWN.store(true, SeqCst);
    for _ in 0..3 {
        assert!(is_closed(&connect_raw(&serving)));
    }
    // A call waits until the system can start a thread.
    let waiting = end.clone();
    let waiter = thread::spawn(move || echo(&waiting, "a"));
    thread::sleep(Duration::from_millis(50));
    FAIL_SPAWN.store(false, SeqCst);
    assert_eq!(waiter.join().expect("the thread does not panic"), Some("a".into()));
    let other = dial(serving.address(), Options::default()).expect("the server is still running");
    assert_eq!(echo(&other, "b"), Some("b".into()));
}

#[test]
fn a_call_that_gets_no_thread_ends_without_a_reply() {
    static FAIL_SPAWN: AtomicBool = AtomicBool::new(false);
    let failing_spawn = |limits: &mut Limits| {
        limits.spawn = |job| match FAIL_SPAWN.load(SeqCst) {
            true => Err(io::ErrorKind::WouldBlock.into()),
            false => thread::try_go("test", job),
        }
    };
    let (serving, closes) = serve_with_limits(&any_port(), tight_options(), failing_spawn);
    let end = dial(serving.address(), tight_options()).expect("the server is running");
    FAIL_SPAWN.store(true, SeqCst);
    assert_eq!(echo(&end, "a"), None);
    FAIL_SPAWN.store(false, SeqCst);
    assert_eq!(echo(&end, "b"), Some("b".into()));
    assert!(closes.is_empty(), "the connection stays");
}

#[test]
fn the_handshake_has_one_deadline() {
    let options = Options { handshake_timeout: Duration::from_millis(300), ..Options::default() };
    let (serving, _closes) = serve(options);
    let mut slow = connect_raw(&serving);
    slow.set_read_timeout(Some(Duration::from_millis(100))).expect("the socket is open");
    let mut hello = [0; 40];
    slow.read_exact(&mut hello).expect("the server greets first");
    // Send the handshake byte by byte. Each byte arrives well within the limit, but the
    // whole handshake would take 7 s.
    let started = Instant::now();
    let mut greeting = b"labrpc/2".iter().chain(&[0; 64]);
    while slow.read(&mut hello).is_err() {
        let byte = greeting.next().expect("the connection ends before the greeting");
        // The server may have closed the connection already.
        let _ = slow.write_all(&[*byte]);
    }
    let time = started.elapsed();
    assert!(time < Duration::from_secs(3), "the connection lived for {time:?}");
}

#[test]
fn dial_times_out_without_a_server_handshake() {
    let bound = bind::bind(&any_port(), &tight_options()).expect("the system has a free port");
    let options = Options { handshake_timeout: Duration::from_millis(50), ..Options::default() };
    let address = &bound.address;
    let error = dial(address, options).expect_err("the server does not greet").to_string();
    assert_eq!(error, format!("{address}: it does not greet in time"));
}

#[test]
fn the_oldest_pending_connection_is_closed_for_a_new_one() {
    let (serving, _closes) =
        serve_with_limits(&any_port(), Options::default(), |limits| limits.max_pending = 4);
    let strangers: Vec<Socket> = (0..4).map(|_| connect_raw(&serving)).collect();
    let end = dial(serving.address(), Options::default()).expect("the service has room");
    assert_eq!(echo(&end, "a"), Some("a".into()));
    assert!(is_closed(&strangers[0]));
    assert!(strangers[1..].iter().all(is_open));
    // Open many more connections than the limit allows.
    let flood: Vec<Socket> = (0..200).map(|_| connect_raw(&serving)).collect();
    let end = dial(serving.address(), Options::default()).expect("the service has room");
    assert_eq!(echo(&end, "b"), Some("b".into()));
    drop(flood);
}

#[test]
fn a_full_service_refuses_clients() {
    let (serving, _closes) =
        serve_with_limits(&any_port(), Options::default(), |limits| limits.max_connections = 2);
    let first = dial(serving.address(), Options::default()).expect("the service has room");
    let _second = dial(serving.address(), Options::default()).expect("the service has room");
    let error = dial(serving.address(), Options::default()).expect_err("the service is full");
    let text = format!("{}: it has reached its connection limit", serving.address());
    assert_eq!(error.to_string(), text);
    drop(first);
    let started = Instant::now();
    while dial(serving.address(), Options::default()).is_err() {
        assert!(started.elapsed() < TIMEOUT, "the slot of the first connection was not freed");
    }
}

#[test]
fn every_byte_of_a_token_counts() {
    let tokens = [None, Some(""), Some("\0"), Some("a"), Some("a\0"), Some("a\0\0"), Some("b")];
    let with = |token: Option<&str>| Options { token: token.map(str::to_owned), ..tight_options() };
    for token in tokens {
        let (serving, _closes) = serve(with(token));
        for other in tokens {
            let dialled = dial(serving.address(), with(other));
            assert_eq!(dialled.is_ok(), token == other, "{token:?} {other:?}");
        }
    }
}
