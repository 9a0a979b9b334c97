//! The handshake, in which both sides name their protocol and prove that they know the same token.
//!
//! ```text
//! client -> server   "labrpc/2"  nonce                   nonce: 32 random bytes
//! server -> client   "labrpc/2"  nonce
//! client -> server   HMAC-SHA256(key, "client" nonces)
//! server -> client   HMAC-SHA256(key, "server" nonces)   or "full" for "server",
//!                                                        or it closes the connection
//! key = SHA256(0) without a token, SHA256(1 token) with a token
//! ```
//!
//! `nonces` is the client's nonce followed by the server's. They make each proof unique, so an
//! eavesdropper cannot replay it. The key is a hash of the token because HMAC pads keys with zeros:
//! otherwise tokens that differ only in trailing zeros would have the same proofs.
//!
//! Each side allows the whole handshake to take at most
//! [`Options::handshake_timeout`](crate::Options::handshake_timeout).

use std::fmt;
use std::io::{self, Read, Write};

use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest, Sha256};
use socket2::Socket;

use crate::deadline_io::Timed;
use crate::options::Options;

/// The protocol and its version.
const MAGIC: [u8; 8] = *b"labrpc/2";

/// The random bytes that one side contributes to the proofs.
type Nonce = [u8; 32];

/// The role that a sender claims in its proof of the token.
#[derive(Clone, Copy)]
enum ProofRole {
    Client,
    /// The sender is a server, and accepts the client.
    Server,
    /// The sender is a server that has reached its connection limit.
    ServerFull,
}

#[derive(Debug)]
pub(crate) enum HandshakeError {
    /// The other side uses a different protocol or version.
    WrongProtocol,
    WrongToken,
    ServerFull,
    Closed,
    TimedOut,
    Io(io::Error),
}

impl From<io::Error> for HandshakeError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::TimedOut => HandshakeError::TimedOut,
            io::ErrorKind::UnexpectedEof
            | io::ErrorKind::ConnectionReset
            | io::ErrorKind::BrokenPipe => HandshakeError::Closed,
            _ => HandshakeError::Io(error),
        }
    }
}

impl fmt::Display for HandshakeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HandshakeError::WrongProtocol => {
                f.write_str("it speaks another protocol, or another version")
            }
            HandshakeError::WrongToken => f.write_str("it has another token"),
            HandshakeError::ServerFull => f.write_str("it has reached its connection limit"),
            HandshakeError::Closed => f.write_str("it closes the connection instead of greeting"),
            HandshakeError::TimedOut => f.write_str("it does not greet in time"),
            HandshakeError::Io(error) => error.fmt(f),
        }
    }
}

/// Performs the client's part of the handshake.
pub(crate) fn run_client(socket: &Socket, options: &Options) -> Result<(), HandshakeError> {
    let mut stream = Timed::new(socket, options.handshake_timeout);
    let mine = send_hello(&mut stream)?;
    let nonces = [mine, receive_hello(&mut stream)?];
    stream.write_all(&proof_mac(options, ProofRole::Client, nonces).finalize().into_bytes())?;
    let mut proof = [0; 32];
    // If the server rejects the proof, it closes the connection. So a closed
    // connection means a wrong token.
    stream.read_exact(&mut proof).map_err(|error| match error.into() {
        HandshakeError::Closed => HandshakeError::WrongToken,
        other => other,
    })?;
    if verify_proof(options, ProofRole::ServerFull, nonces, &proof).is_ok() {
        return Err(HandshakeError::ServerFull);
    }
    verify_proof(options, ProofRole::Server, nonces, &proof)
}

/// Performs the server's part. If the client knows the token, `has_room` decides on admitting it.
pub(crate) fn run_server(
    socket: &Socket,
    options: &Options,
    has_room: impl FnOnce() -> bool,
) -> Result<(), HandshakeError> {
    let mut stream = Timed::new(socket, options.handshake_timeout);
    let mine = send_hello(&mut stream)?;
    let nonces = [receive_hello(&mut stream)?, mine];
    let mut proof = [0; 32];
    stream.read_exact(&mut proof)?;
    verify_proof(options, ProofRole::Client, nonces, &proof)?;
    let role = if has_room() { ProofRole::Server } else { ProofRole::ServerFull };
    stream.write_all(&proof_mac(options, role, nonces).finalize().into_bytes())?;
    if matches!(role, ProofRole::ServerFull) { Err(HandshakeError::ServerFull) } else { Ok(()) }
}

/// Sends the magic bytes and a nonce. Both sides do this first, without waiting
/// for the other side.
fn send_hello(stream: &mut Timed<'_>) -> io::Result<Nonce> {
    let mut nonce = Nonce::default();
    getrandom::fill(&mut nonce).map_err(io::Error::other)?;
    stream.write_all(&[MAGIC.as_slice(), &nonce].concat())?;
    Ok(nonce)
}

fn receive_hello(stream: &mut Timed<'_>) -> Result<Nonce, HandshakeError> {
    let mut magic = [0; MAGIC.len()];
    stream.read_exact(&mut magic)?;
    if magic != MAGIC {
        return Err(HandshakeError::WrongProtocol);
    }
    let mut nonce = Nonce::default();
    stream.read_exact(&mut nonce)?;
    Ok(nonce)
}

fn proof_mac(options: &Options, role: ProofRole, nonces: [Nonce; 2]) -> Hmac<Sha256> {
    let key = match &options.token {
        None => Sha256::digest([0]),
        Some(token) => Sha256::digest([&[1], token.as_bytes()].concat()),
    };
    let mac = Hmac::<Sha256>::new_from_slice(&key);
    let mut mac = mac.expect("HMAC accepts a key of any length");
    mac.update(match role {
        ProofRole::Client => b"client",
        ProofRole::Server => b"server",
        ProofRole::ServerFull => b"full",
    });
    mac.update(nonces.as_flattened());
    mac
}

fn verify_proof(
    options: &Options,
    role: ProofRole,
    nonces: [Nonce; 2],
    proof: &[u8; 32],
) -> Result<(), HandshakeError> {
    // `verify_slice` compares in constant time, so the time does not reveal how
    // much of a wrong proof is right.
    proof_mac(options, role, nonces).verify_slice(proof).map_err(|_| HandshakeError::WrongToken)
}
