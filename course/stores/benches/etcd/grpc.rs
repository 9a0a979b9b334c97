//! A gRPC client for one method of etcd: `KV.Put`.
//!
//! It blocks, as our clerks do, and costs less CPU than a general client. So etcd has more of
//! the machine. The frames are those of RFC 9113, the headers those of RFC 7541.

use std::io::{self, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};

use labrt::time::Duration;

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;

const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;

/// A connection with one call at a time.
pub(crate) struct Connection {
    socket: BufReader<TcpStream>,
    /// The stream of the next call.
    stream: u32,
}

fn frame(kind: u8, flags: u8, stream: u32, body: &[u8]) -> Vec<u8> {
    let length = (body.len() as u32).to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), body].concat()
}

/// Returns a field of a Protocol Buffers message with fewer than 16,384 bytes.
fn field(number: u8, text: &str) -> Vec<u8> {
    let length = [text.len() as u8 | 0x80, (text.len() >> 7) as u8];
    [&[number << 3 | 2], &length[..], text.as_bytes()].concat()
}

impl Connection {
    pub(crate) fn open(address: SocketAddr, limit: Duration) -> io::Result<Self> {
        let mut socket = TcpStream::connect(address)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(limit))?;
        socket.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")?;
        socket.write_all(&frame(SETTINGS, 0, 0, &[]))?;
        socket.write_all(&frame(WINDOW_UPDATE, 0, 0, &(1_u32 << 30).to_be_bytes()))?;
        Ok(Connection { socket: BufReader::new(socket), stream: 1 })
    }

    pub(crate) fn put(&mut self, key: &str, value: &str) -> io::Result<()> {
        let message = [field(1, key), field(2, value)].concat();
        let body = [&[0], &(message.len() as u32).to_be_bytes()[..], &message].concat();
        let headers = frame(HEADERS, END_HEADERS, self.stream, &self.headers());
        self.send(&[headers, frame(DATA, END_STREAM, self.stream, &body)].concat())?;
        self.stream += 2;
        // After an error, the server sends only headers.
        let mut has_reply = false;
        loop {
            let mut head = [0; 9];
            self.socket.read_exact(&mut head)?;
            let mut body = vec![0; u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize];
            self.socket.read_exact(&mut body)?;
            match (head[3], head[4]) {
                (DATA, _) => has_reply = true,
                (HEADERS, flags) if flags & END_STREAM == 0 => {}
                (HEADERS, _) if has_reply => return Ok(()),
                (HEADERS | RST_STREAM | GOAWAY, _) => return Err(io::Error::other("refused")),
                (SETTINGS, 0) => self.send(&frame(SETTINGS, ACK, 0, &[]))?,
                (PING, 0) => self.send(&frame(PING, ACK, 0, &body))?,
                _ => {}
            }
        }
    }

    /// The first call adds the headers to the server's HPACK table. Later calls send their indexes.
    fn headers(&self) -> Vec<u8> {
        let headers = [
            (":method", "POST"),
            (":scheme", "http"),
            (":path", "/etcdserverpb.KV/Put"),
            (":authority", "localhost"),
            ("content-type", "application/grpc"),
            ("te", "trailers"),
        ];
        let text = |text: &str| [&[text.len() as u8], text.as_bytes()].concat();
        match self.stream {
            1 => {
                headers.map(|(name, value)| [vec![0x40], text(name), text(value)].concat()).concat()
            }
            // The newest entry has the index 62.
            _ => (62..62 + headers.len() as u8).rev().map(|index| 0x80 | index).collect(),
        }
    }

    fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.socket.get_mut().write_all(bytes)
    }
}
