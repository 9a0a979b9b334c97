//! Tests of sockets whose peers crash, stall, or send malformed data.
//!
//! These tests always run in real time and ignore `LAB_CLOCK`. They wait only
//! for events, and for short limits that the tests set themselves.

use std::assert_matches;
use std::fs;
use std::io::{Read, Write};
use std::net::Shutdown;
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;

use labrpc::{ClientEnd, Server, Service};
use labrt::channel::{self, Receiver};
use labrt::thread;
use labrt::time::{Duration, Instant};
use socket2::Socket;

use super::*;
use crate::connect::connect;
use crate::frame::{Answer, Frame};
use crate::limits::Limits;

mod addresses;
mod admission;
mod load;

/// Long enough for a busy machine. Only a failing test reaches it.
const TIMEOUT: Duration = Duration::from_secs(20);

/// A small frame limit, and an idle timeout that is short enough to wait for.
fn tight_options() -> Options {
    Options { max_frame: 1000, idle_timeout: Duration::from_millis(200), ..Options::default() }
}

fn any_port() -> Address {
    "tcp:127.0.0.1:0".parse().expect("the address is valid")
}

/// Serves at a free port. When a connection ends, the channel receives the
/// reason.
fn serve(options: Options) -> (Serving, Receiver<String>) {
    serve_at(&any_port(), options)
}

fn serve_at(address: &Address, options: Options) -> (Serving, Receiver<String>) {
    serve_with_limits(address, options, |_| {})
}

fn serve_with_limits(
    address: &Address,
    options: Options,
    limits: impl FnOnce(&mut Limits),
) -> (Serving, Receiver<String>) {
    let (ended, closes) = channel::unbounded();
    let (release, gate) = channel::unbounded();
    let listener = Listener::bind(address, options).expect("the address is free");
    let serving = listener.with_limits(limits).serve(move |peer| {
        let ended = ended.clone();
        peer.at_close(move |broken| ended.send(broken.to_string()).expect("the test listens"));
        let (release, gate) = (release.clone(), gate.clone());
        let service = Service::new("Echo")
            .method("Echo", |text: String| text)
            .method("Twice", |text: String| text.repeat(2))
            .method("Panic", |(): ()| -> u64 { panic!("on purpose") })
            .method("Wait", move |(): ()| gate.recv_timeout(TIMEOUT).is_ok())
            .method("Release", move |(): ()| release.send(()).is_ok());
        Server::new().with_service(service)
    });
    (serving.expect("the system can start a thread"), closes)
}

fn echo(end: &ClientEnd, text: &str) -> Option<String> {
    end.call("Echo.Echo", text)
}

/// Returns a connection after its handshake, for tests that send their own bytes.
fn handshaken_socket(address: &Address, options: &Options) -> Socket {
    let socket = connect(address, TIMEOUT).expect("a server listens");
    handshake::run_client(&socket, options).expect("the greeting succeeds");
    socket
}

fn panic_message(call: impl FnOnce() + Send + 'static) -> String {
    let payload = std::panic::catch_unwind(std::panic::AssertUnwindSafe(call));
    *payload.expect_err("the call panics").downcast::<String>().expect("the panic has a text")
}

#[test]
fn a_waiting_call_does_not_block_others_on_its_connection() {
    let (serving, _closes) = serve(Options::default());
    let end = dial(serving.address(), Options::default()).expect("the server is running");
    let waiting = end.clone();
    let waiter = thread::spawn(move || waiting.call::<_, bool>("Echo.Wait", &()));
    for number in 0..100 {
        let text = number.to_string();
        assert_eq!(echo(&end, &text), Some(text));
    }
    let large = "x".repeat(1 << 20);
    assert_eq!(echo(&end, &large).as_ref(), Some(&large));
    assert_eq!(end.call("Echo.Release", &()), Some(true));
    assert_eq!(waiter.join().expect("the thread does not panic"), Some(true));
}

#[test]
fn calls_of_a_crashed_server_fail_immediately_and_later_calls_reach_its_successor() {
    let folder = tempfile::tempdir().expect("the system has a temporary directory");
    let address = Address::Unix(folder.path().join("s"));
    let (serving, _closes) = serve_at(&address, Options::default());
    let end = dial(&address, Options::default()).expect("the server is running");
    let waiting = end.clone();
    let waiter = thread::spawn(move || waiting.call::<_, bool>("Echo.Wait", &()));
    assert_eq!(echo(&end, "a"), Some("a".into()));
    let started = Instant::now();
    drop(serving);
    assert_eq!(waiter.join().expect("the thread does not panic"), None);
    assert_eq!(echo(&end, "b"), None);
    assert!(started.elapsed() < TIMEOUT / 2, "the call waited for the silence limit");
    let (_serving, _closes) = serve_at(&address, Options::default());
    assert_eq!(echo(&end, "c"), Some("c".into()));
}

#[test]
fn a_call_timeout_leaves_the_connection_open() {
    let (serving, closes) = serve(Options::default());
    // The other calls must return within this limit, also on a busy machine.
    let options = Options { call_limit: Some(Duration::from_millis(500)), ..Options::default() };
    let end = dial(serving.address(), options).expect("the server is running");
    assert_eq!(end.call::<_, bool>("Echo.Wait", &()), None);
    assert_eq!(end.call("Echo.Release", &()), Some(true));
    assert_eq!(echo(&end, "a"), Some("a".into()));
    assert!(closes.is_empty());
}

#[test]
fn close_waits_for_calls_in_flight() {
    let (serving, _closes) = serve(Options::default());
    let end = dial(serving.address(), Options::default()).expect("the server is running");
    let other = end.clone();
    let waiter = thread::spawn(move || other.call::<_, bool>("Echo.Wait", &()));
    // The server reads requests in order. So when it has answered the call of
    // `echo`, it has also received the waiting call.
    thread::sleep(Duration::from_millis(20));
    assert_eq!(echo(&end, "a"), Some("a".into()));
    let closer = thread::spawn(move || serving.close(TIMEOUT));
    thread::sleep(Duration::from_millis(20));
    assert_eq!(end.call("Echo.Release", &()), Some(true));
    assert_eq!(waiter.join().expect("the thread does not panic"), Some(true));
    closer.join().expect("the thread does not panic");
}

#[test]
fn invalid_calls_panic_in_the_caller_and_a_panicking_handler_returns_none() {
    let (serving, _closes) = serve(Options::default());
    let end = dial(serving.address(), Options::default()).expect("the server is running");
    assert_eq!(end.call::<_, u64>("Echo.Panic", &()), None);
    let unknown = end.clone();
    let text = panic_message(move || _ = unknown.call::<_, ()>("Echo.Sing", &()));
    assert!(text.contains("unknown method Sing; expecting one of [\"Echo\""), "{text}");
    let wrong = end.clone();
    let text = panic_message(move || _ = wrong.call::<_, String>("Echo.Echo", &7_u8));
    assert!(text.contains("too few for alloc::string::String"), "{text}");
    assert_eq!(echo(&end, "a"), Some("a".into()));
}

#[test]
fn a_message_over_the_limit_fails_only_its_call() {
    let (serving, closes) = serve(tight_options());
    let end = dial(serving.address(), tight_options()).expect("the server is running");
    let long = end.clone();
    let text = panic_message(move || _ = echo(&long, &"x".repeat(2000)));
    assert!(text.contains("a request of 2028 bytes is longer than the limit of 1000"), "{text}");
    // The frame of a reply contains a few bytes in addition to the reply.
    let doubled = end.clone();
    let text = panic_message(move || _ = doubled.call::<_, String>("Echo.Twice", &"x".repeat(600)));
    assert!(text.contains("a reply of 1217 bytes is longer than the limit of 1000"), "{text}");
    assert_eq!(echo(&end, "a"), Some("a".into()));
    assert!(closes.is_empty(), "the connection has ended");
}

#[test]
fn a_malformed_frame_ends_only_its_connection() {
    let (serving, closes) = serve(tight_options());
    let good = dial(serving.address(), tight_options()).expect("the server is running");
    let ending = |bytes: &[u8]| {
        let mut socket = handshaken_socket(serving.address(), &tight_options());
        socket.write_all(bytes).expect("the connection is open");
        let ending = closes.recv_timeout(TIMEOUT).expect("the connection ends");
        // The server also closes its side of the connection.
        assert_eq!(socket.read(&mut [0; 9]).unwrap_or(0), 0);
        ending
    };
    assert_eq!(ending(&[0xff; 4]), "a frame of 4294967295 bytes is longer than the limit of 1000");
    assert_eq!(ending(&[9, 0, 0, 0, 77, 0, 0, 0, 0, 0, 0, 0, 0]), "a frame was malformed");
    assert_eq!(ending(&[0, 0, 0, 0]), "a frame was malformed");
    assert_eq!(ending(&Frame::Pong.encode()), "a frame was malformed");
    assert_eq!(ending(&Frame::Ping.encode()[..7]), "no data arrived for 0.2 s");
    assert_eq!(echo(&good, "a"), Some("a".into()));
}

#[test]
fn a_close_in_a_frame_differs_from_a_close_between_frames() {
    let (serving, closes) = serve(tight_options());
    let frame = Frame::Ping.encode();
    for (sent, ending) in [
        (0, "the other side closed the connection"),
        (7, "the connection ended in the middle of a frame"),
    ] {
        let mut socket = handshaken_socket(serving.address(), &tight_options());
        socket.write_all(&frame[..sent]).expect("the connection is open");
        socket.shutdown(Shutdown::Write).expect("the socket is open");
        assert_eq!(closes.recv_timeout(TIMEOUT).as_deref(), Ok(ending));
    }
}

#[test]
fn random_bytes_do_not_stop_the_service() {
    let (serving, closes) = serve(tight_options());
    let mut rng = labrt::Generator::from_seed(11);
    for round in 0..200 {
        let greeted = round % 2 == 0;
        let mut socket = if greeted {
            handshaken_socket(serving.address(), &tight_options())
        } else {
            connect(serving.address(), TIMEOUT).expect("a server listens")
        };
        let bytes: Vec<u8> = (0..rng.below(200)).map(|_| rng.below(256) as u8).collect();
        // The server may close the connection before it has all bytes.
        let _ = socket.write_all(&bytes);
        drop(socket);
        if greeted {
            closes.recv_timeout(TIMEOUT).expect("the connection ends");
        }
    }
    let end = dial(serving.address(), tight_options()).expect("the server is still running");
    assert_eq!(echo(&end, "a"), Some("a".into()));
}

#[test]
fn an_idle_connection_stays_open_and_a_silent_server_times_out() {
    let (serving, closes) = serve(tight_options());
    let end = dial(serving.address(), tight_options()).expect("the server is running");
    thread::sleep(tight_options().idle_timeout * 3);
    assert_eq!(echo(&end, "a"), Some("a".into()));
    assert!(closes.is_empty(), "the idle connection has ended");

    let bound = bind::bind(&any_port(), &tight_options()).expect("the system has a free port");
    let address = bound.address;
    let server = thread::spawn(move || {
        let (socket, _) = bound.socket.accept().expect("a client connects");
        handshake::run_server(&socket, &tight_options(), || true).expect("the greeting succeeds");
        socket
    });
    let end = dial(&address, tight_options()).expect("the server greets");
    let started = Instant::now();
    assert_eq!(echo(&end, "a"), None);
    assert!(started.elapsed() < TIMEOUT);
    drop(server.join());
}

#[test]
fn a_unix_socket_is_private_and_removed_with_its_server() {
    let folder = tempfile::tempdir().expect("the system has a temporary directory");
    let path = folder.path().join("s");
    let address = Address::Unix(path.clone());
    let (serving, _closes) = serve_at(&address, Options::default());
    let mode = fs::metadata(&path).expect("the socket exists").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    assert_eq!(
        fs::read_dir(&folder).expect("the folder is readable").count(),
        1,
        "nothing else is left"
    );
    let error = Listener::bind(&address, Options::default()).expect_err("the address is in use");
    assert_matches!(error, BindError::InUse(_));
    drop(serving);
    assert!(!path.exists());

    // A server that was killed leaves its file.
    drop(std::os::unix::net::UnixListener::bind(&path).expect("the system has sockets"));
    assert!(path.exists());
    let (_serving, _closes) = serve_at(&address, Options::default());
    let end = dial(&address, Options::default()).expect("the server is running");
    assert_eq!(echo(&end, "a"), Some("a".into()));

    let letter = folder.path().join("letter");
    fs::write(&letter, "dear").expect("the folder is writable");
    let error = Listener::bind(&Address::Unix(letter.clone()), Options::default());
    assert!(
        error
            .expect_err("the file is not a socket")
            .to_string()
            .ends_with("a file that is not a socket")
    );
    assert!(letter.exists());
}

#[test]
fn other_machines_need_the_token_and_a_wrong_one_is_refused() {
    let everywhere: Address = "tcp:0.0.0.0:0".parse().expect("the address is valid");
    let error =
        Listener::bind(&everywhere, Options::default()).expect_err("other machines can connect");
    assert_matches!(error, BindError::NoToken(_));

    let with = |token: &str| Options { token: Some(token.into()), ..Options::default() };
    let listener = Listener::bind(&everywhere, with("sesame")).expect("the system has a free port");
    let serving = listener.serve(|_| Server::new()).expect("the system can start a thread");
    let Address::Tcp(at) = serving.address() else { panic!("a TCP address") };
    let here: Address =
        format!("tcp:127.0.0.1:{}", at.port()).parse().expect("the address is valid");
    dial(&here, with("sesame")).expect("the tokens are equal");
    for options in [with("sesam"), Options::default()] {
        let error = dial(&here, options).expect_err("the tokens differ").to_string();
        assert_eq!(error, format!("{here}: it has another token"));
    }
}

#[test]
fn a_server_of_another_protocol_is_reported() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("the system has a free port");
    let address = Address::Tcp(listener.local_addr().expect("the address is valid"));
    let stranger = thread::spawn(move || {
        let (mut socket, _) = listener.accept().expect("a client connects");
        socket.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").expect("the client reads");
        socket
    });
    let error = dial(&address, Options::default()).expect_err("the protocols differ").to_string();
    assert_eq!(error, format!("{address}: it speaks another protocol, or another version"));
    drop(stranger.join());
}

#[test]
fn dial_panics_in_a_simulation() {
    let run = labrt::run(&labrt::Config::default(), || {
        drop(dial(&Address::Unix("/nowhere".into()), Options::default()));
    });
    let failure = run.result.expect_err("dial panics");
    assert!(failure.message.starts_with("sockets wait in real time"), "{failure}");
}

#[test]
fn a_closed_connection_is_freed() {
    let sentinel = Arc::new(());
    let listener =
        Listener::bind(&any_port(), Options::default()).expect("the system has a free port");
    let watched = Arc::downgrade(&sentinel);
    let serving = listener.serve(move |_| {
        let sentinel = Arc::clone(&sentinel);
        Server::new().with_service(
            Service::new("Life").method("Count", move |(): ()| Arc::strong_count(&sentinel) as u64),
        )
    });
    let serving = serving.expect("the system can start a thread");
    for _ in 0..3 {
        let end = dial(serving.address(), Options::default()).expect("the server is running");
        assert!(end.call::<_, u64>("Life.Count", &()).is_some());
    }
    drop(serving);
    let started = Instant::now();
    while watched.strong_count() > 0 {
        assert!(started.elapsed() < TIMEOUT, "something holds a server");
        thread::sleep(Duration::from_millis(1));
    }
}
