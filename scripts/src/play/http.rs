//! Serves one secret path on the loopback interface, with one request per connection.
//!
//! The parser is `httparse`. HTTP server crates with their own accept loop do not fit here: some
//! have no timeouts or size limits, and others do not report the port that the system chose.

use std::hash::{BuildHasher, RandomState};
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{IpAddr, Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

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

/// The body of a POST request, and the channel for the JSON that answers it.
pub(super) type Post = (Vec<u8>, Sender<String>);

/// A listening socket that answers no request yet.
pub(super) struct Server {
    listener: TcpListener,
    path: String,
}

struct Site {
    path: String,
    page: String,
    posts: Sender<Post>,
}

struct Response {
    status: &'static str,
    media_type: &'static str,
    body: String,
}

/// A connection with a deadline. A timeout for each read would not stop a client that trickles.
struct Connection<'a> {
    stream: &'a TcpStream,
    deadline: Instant,
}

impl Server {
    /// Listens on a port, or on a free one if `port` is 0.
    pub(super) fn bind(port: u16) -> io::Result<Self> {
        // The hasher's keys come from the operating system, so other users cannot guess the path.
        let random = RandomState::new();
        let path = format!("/{:016x}{:016x}", random.hash_one(0), random.hash_one(1));
        Ok(Server { listener: TcpListener::bind((Ipv4Addr::LOCALHOST, port))?, path })
    }

    pub(super) fn url(&self) -> io::Result<String> {
        Ok(format!("http://{}{}", self.listener.local_addr()?, self.path))
    }

    /// Answers GET requests with `page` until the process ends. Returns the POST requests.
    pub(super) fn start(self, page: String) -> Receiver<Post> {
        let (posts, receiver) = channel();
        let site = Arc::new(Site { path: self.path, page, posts });
        thread::spawn(move || {
            for stream in self.listener.incoming().flatten() {
                // This loop and each connection hold one reference.
                if Arc::strong_count(&site) > MAX_CONNECTIONS {
                    let why = format!("the server has {MAX_CONNECTIONS} connections: try again");
                    _ = refusal("503 Service Unavailable", &why).send(&stream);
                    continue;
                }
                // A browser opens connections that it does not use, so each one needs a thread.
                let site = Arc::clone(&site);
                thread::spawn(move || match site.respond(Connection::new(&stream, TIMEOUT)) {
                    Ok(response) | Err(response) => response.send(&stream),
                });
            }
        });
        receiver
    }
}

impl Site {
    fn respond(&self, connection: Connection<'_>) -> Result<Response, Response> {
        let mut input = BufReader::new(connection);
        let head = read_head(&mut input)?;
        let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
        let mut request = httparse::Request::new(&mut headers);
        match request.parse(&head) {
            Ok(httparse::Status::Complete(_)) => {}
            Err(httparse::Error::TooManyHeaders) => return Err(head_too_large()),
            _ => return Err(refusal("400 Bad Request", "the request is not valid HTTP")),
        }
        if !header(&request, "host").is_some_and(is_local) {
            return Err(refusal("403 Forbidden", "the host must be 127.0.0.1 or localhost"));
        }
        if request.path.and_then(|target| target.split('?').next()) != Some(&self.path) {
            return Err(refusal("404 Not Found", "open the whole address that `lab play` printed"));
        }
        let (media_type, body) = match request.method {
            Some("GET") => ("text/html", self.page.clone()),
            Some("POST") => ("application/json", self.post(read_body(&request, input)?)?),
            _ => return Err(refusal("405 Method Not Allowed", "the method must be GET or POST")),
        };
        Ok(Response { status: "200 OK", media_type, body })
    }

    fn post(&self, body: Vec<u8>) -> Result<String, Response> {
        let (sender, answer) = channel();
        _ = self.posts.send((body, sender));
        answer.recv().map_err(|_| refusal("503 Service Unavailable", "`lab play` has ended"))
    }
}

/// Reads up to the first empty line.
fn read_head(input: impl BufRead) -> Result<Vec<u8>, Response> {
    let mut input = input.take(MAX_HEAD_BYTES);
    let mut head = Vec::new();
    while input.read_until(b'\n', &mut head)? > "\r\n".len() {}
    if input.limit() == 0 { Err(head_too_large()) } else { Ok(head) }
}

fn read_body(request: &httparse::Request, mut input: impl Read) -> Result<Vec<u8>, Response> {
    let Some(length) = header(request, "content-length").and_then(|it| it.parse().ok()) else {
        return Err(refusal("411 Length Required", "the request needs a Content-Length"));
    };
    if length > MAX_BODY_BYTES {
        let why = format!("a request has at most {MAX_BODY_BYTES} bytes");
        return Err(refusal("413 Content Too Large", &why));
    }
    let mut body = vec![0; length];
    input.read_exact(&mut body)?;
    Ok(body)
}

/// Returns the value of a header that occurs exactly once.
fn header<'a>(request: &httparse::Request<'_, 'a>, name: &str) -> Option<&'a str> {
    let mut found = request.headers.iter().filter(|it| it.name.eq_ignore_ascii_case(name));
    match (found.next(), found.next()) {
        (Some(header), None) => std::str::from_utf8(header.value).ok(),
        _ => None,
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

fn refusal(status: &'static str, why: &str) -> Response {
    Response { status, media_type: "text/plain", body: format!("{why}\n") }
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
    fn send(&self, stream: &TcpStream) -> io::Result<()> {
        let Response { status, media_type, body } = self;
        let text = format!(
            "HTTP/1.1 {status}\r\nContent-Type: {media_type}; charset=utf-8\r\n\
             Content-Length: {}\r\nConnection: close\r\nAllow: GET, POST\r\n\
             Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n\r\n{body}",
            body.len()
        );
        Connection::new(stream, TIMEOUT).write_all(text.as_bytes())?;
        stream.shutdown(Shutdown::Write)?;
        io::copy(&mut Connection::new(stream, LINGER), &mut io::sink()).map(drop)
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
    fn an_unfinished_request_is_refused_at_its_deadline() {
        let server = Server::bind(0).unwrap();
        let mut client = TcpStream::connect(server.listener.local_addr().unwrap()).unwrap();
        client.write_all(b"GET / HTTP/1.1\r\n").unwrap();
        let (stream, _) = server.listener.accept().unwrap();
        let input = BufReader::new(Connection::new(&stream, Duration::from_millis(1)));
        assert_eq!(read_head(input).unwrap_err().status, "408 Request Timeout");
    }
}
