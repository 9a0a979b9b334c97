//! Serves pages to a browser on this machine, with one request per connection.
//!
//! The parser is `httparse`. HTTP server crates with their own accept loop do not fit here: some
//! have no timeouts or size limits, and others do not report the port that the system chose.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{IpAddr, Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

/// At this limit, a new connection replaces the oldest one that has not sent its request yet.
const MAX_CONNECTIONS: usize = 32;

/// A browser also sends the cookies of all other servers on this machine.
const MAX_HEAD_BYTES: u64 = 64 << 10;

const MAX_HEADERS: usize = 64;

/// Leaves room for the largest scenario, with JSON's escapes.
const MAX_BODY_BYTES: usize = 4 << 20;

/// The time that a client has for its whole request, and again for the response.
const TIMEOUT: Duration = Duration::from_secs(10);

/// How long the server discards input after a response. If it closed a connection with unread
/// input, the client could get a reset in place of the response.
const LINGER: Duration = Duration::from_millis(200);

/// The pause after the system has run out of file descriptors.
const RETRY_DELAY: Duration = Duration::from_millis(10);

/// A valid request whose `Host` header names this machine.
pub struct Request<'a> {
    /// The method, such as `GET`.
    pub method: String,
    /// The path, without the query.
    pub path: String,
    content_length: Option<usize>,
    input: BufReader<Connection<'a>>,
}

/// The answer to a request.
pub struct Response {
    status: &'static str,
    media_type: &'static str,
    /// Additional header lines, each with its line end.
    headers: String,
    body: String,
}

/// A connection with a deadline. A timeout for each read would not stop a client that trickles.
struct Connection<'a> {
    stream: &'a TcpStream,
    deadline: Instant,
}

/// Calls `handle` for each request, on its own thread, until the process ends. The server itself
/// refuses requests that are invalid, too large, too slow or for another host.
///
/// # Errors
///
/// If the system cannot start a thread.
pub fn serve(
    listener: TcpListener,
    handle: impl Fn(Request<'_>) + Send + Sync + 'static,
) -> io::Result<()> {
    let handle = Arc::new(handle);
    let accept_all = move || {
        let mut idle = VecDeque::<Weak<TcpStream>>::new();
        for stream in listener.incoming() {
            let Ok((copy, stream)) = stream.and_then(|it| Ok((Arc::new(it.try_clone()?), it)))
            else {
                thread::sleep(RETRY_DELAY);
                continue;
            };
            idle.retain(|it| it.strong_count() > 0);
            // This loop and each connection hold one reference.
            if Arc::strong_count(&handle) > MAX_CONNECTIONS {
                let Some(oldest) = idle.pop_front().and_then(|it| it.upgrade()) else {
                    let why = format!("the server has {MAX_CONNECTIONS} requests: try again");
                    _ = refusal("503 Service Unavailable", &why).send(&stream, true);
                    continue;
                };
                _ = oldest.shutdown(Shutdown::Both);
            }
            idle.push_back(Arc::downgrade(&copy));
            // A browser opens connections that it does not use, so each one needs a thread.
            // If there is none, the connection closes.
            let handle = Arc::clone(&handle);
            _ = thread::Builder::new().spawn(move || {
                let request = Request::read(&stream);
                // The connection is no longer idle.
                drop(copy);
                match request {
                    Ok(request) => handle(request),
                    Err(refusal) => _ = refusal.send(&stream, true),
                }
            });
        }
    };
    thread::Builder::new().spawn(accept_all).map(drop)
}

impl<'a> Request<'a> {
    fn read(stream: &'a TcpStream) -> Result<Self, Response> {
        let mut input = BufReader::new(Connection::new(stream, TIMEOUT));
        let head = read_head(&mut input)?;
        let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
        let mut request = httparse::Request::new(&mut headers);
        match request.parse(&head) {
            Ok(httparse::Status::Complete(_)) => {}
            Err(httparse::Error::TooManyHeaders) => return Err(head_too_large()),
            _ => return Err(refusal("400 Bad Request", "the request is not valid HTTP")),
        }
        // RFC 9112, section 3.2, allows one `Host` header, and requires it from HTTP/1.1 on.
        match header(&request, "host")? {
            Some(host) if is_local(host) => {}
            Some(_) => {
                return Err(refusal("403 Forbidden", "the host must be 127.0.0.1 or localhost"));
            }
            None if request.version == Some(0) => {}
            None => return Err(refusal("400 Bad Request", "the request needs a Host")),
        }
        let path = request.path.and_then(|target| target.split('?').next());
        Ok(Request {
            method: request.method.unwrap_or_default().to_owned(),
            path: path.unwrap_or_default().to_owned(),
            content_length: header(&request, "content-length")?.and_then(|it| it.parse().ok()),
            input,
        })
    }

    /// Reads the body. The error is the response to send.
    pub fn body(&mut self) -> Result<Vec<u8>, Response> {
        let Some(length) = self.content_length else {
            return Err(refusal("411 Length Required", "the request needs a Content-Length"));
        };
        if length > MAX_BODY_BYTES {
            let why = format!("a request has at most {MAX_BODY_BYTES} bytes");
            return Err(refusal("413 Content Too Large", &why));
        }
        let mut body = vec![0; length];
        self.input.read_exact(&mut body)?;
        Ok(body)
    }

    /// Sends the response. Returns an error if the client does not take it in time.
    pub fn respond(self, response: &Response) -> io::Result<()> {
        response.send(self.input.get_ref().stream, self.method != "HEAD")
    }
}

/// Reads up to the first empty line.
fn read_head(input: impl BufRead) -> Result<Vec<u8>, Response> {
    let mut input = input.take(MAX_HEAD_BYTES);
    let mut head = Vec::new();
    while input.read_until(b'\n', &mut head)? > "\r\n".len() {}
    if input.limit() == 0 { Err(head_too_large()) } else { Ok(head) }
}

/// Returns the value of a header that may occur at most once.
fn header<'a>(
    request: &httparse::Request<'_, 'a>,
    name: &str,
) -> Result<Option<&'a str>, Response> {
    let mut found = request.headers.iter().filter(|it| it.name.eq_ignore_ascii_case(name));
    let value = found.next().map(|header| str::from_utf8(header.value).unwrap_or_default());
    match found.next() {
        None => Ok(value),
        Some(_) => Err(refusal("400 Bad Request", &format!("the header {name} is repeated"))),
    }
}

/// Returns whether a `Host` header names this machine, which prevents DNS rebinding. Any port is
/// fine, because `ssh -L` may forward a different one.
fn is_local(host: &str) -> bool {
    let name = match host.rsplit_once(':') {
        Some((name, port)) if port.parse::<u16>().is_ok() => name,
        _ => host,
    };
    let address = name.trim_matches(['[', ']']).parse::<IpAddr>();
    name.eq_ignore_ascii_case("localhost") || address.is_ok_and(|it| it.is_loopback())
}

/// Returns an error response. `status` is a code with its reason, such as `404 Not Found`.
pub fn refusal(status: &'static str, why: &str) -> Response {
    Response { status, ..Response::ok("text/plain", format!("{why}\n")) }
}

/// Returns the error response for a wrong method. `allowed` is a list such as `GET, POST`.
pub fn wrong_method(allowed: &str) -> Response {
    refusal("405 Method Not Allowed", &format!("the allowed methods are {allowed}"))
        .with_header("Allow", allowed)
}

fn head_too_large() -> Response {
    let why = format!("a request has at most {MAX_HEADERS} headers, of {MAX_HEAD_BYTES} bytes");
    refusal("431 Request Header Fields Too Large", &why)
}

impl From<io::Error> for Response {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            ErrorKind::TimedOut | ErrorKind::WouldBlock => {
                refusal("408 Request Timeout", &format!("a request must arrive in {TIMEOUT:?}"))
            }
            _ => refusal("400 Bad Request", "the request is incomplete"),
        }
    }
}

impl Response {
    /// Returns a successful response with a media type such as `text/html`.
    pub fn ok(media_type: &'static str, body: String) -> Self {
        Response { status: "200 OK", media_type, headers: String::new(), body }
    }

    /// Adds a header.
    #[must_use]
    pub fn with_header(mut self, name: &str, value: &str) -> Self {
        self.headers += &format!("{name}: {value}\r\n");
        self
    }

    fn send(&self, stream: &TcpStream, with_body: bool) -> io::Result<()> {
        let Response { status, media_type, headers, body } = self;
        let text = format!(
            "HTTP/1.1 {status}\r\nContent-Type: {media_type}; charset=utf-8\r\n\
             Content-Length: {}\r\nConnection: close\r\n{headers}\
             Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n\r\n{}",
            body.len(),
            if with_body { body.as_str() } else { "" }
        );
        Connection::new(stream, TIMEOUT).write_all(text.as_bytes())?;
        // The client may have closed the connection already, or may keep it open.
        _ = stream.shutdown(Shutdown::Write);
        _ = io::copy(&mut Connection::new(stream, LINGER), &mut io::sink());
        Ok(())
    }
}

impl<'a> Connection<'a> {
    fn new(stream: &'a TcpStream, timeout: Duration) -> Self {
        Connection { stream, deadline: Instant::now() + timeout }
    }

    fn time_left(&self) -> io::Result<Duration> {
        let left = self.deadline.saturating_duration_since(Instant::now());
        if left.is_zero() { Err(ErrorKind::TimedOut.into()) } else { Ok(left) }
    }
}

impl Read for Connection<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.stream.set_read_timeout(Some(self.time_left()?))?;
        self.stream.read(buffer)
    }
}

impl Write for Connection<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.set_write_timeout(Some(self.time_left()?))?;
        self.stream.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_hosts_are_local() {
        for host in ["127.0.0.1", "localhost:8080", "LocalHost", "[::1]:80", "[::1]"] {
            assert!(is_local(host), "{host}");
        }
        for host in ["", "other.example:80", "192.0.2.1", "127.0.0.1.example", "[::2]:80"] {
            assert!(!is_local(host), "{host}");
        }
    }

    #[test]
    fn an_unfinished_request_is_refused_at_its_deadline() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        client.write_all(b"GET / HTTP/1.1\r\n").unwrap();
        let (stream, _) = listener.accept().unwrap();
        let input = BufReader::new(Connection::new(&stream, Duration::from_millis(1)));
        assert_eq!(read_head(input).unwrap_err().status, "408 Request Timeout");
    }
}
