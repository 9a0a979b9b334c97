//! Configures a connection's token, frame size and timeouts.

use std::fmt;
use std::time::Duration;

/// The limits and the token of a connection. Both sides should use the same
/// options.
#[derive(Clone)]
pub struct Options {
    /// A secret that both sides must know. Every byte counts, including zeros
    /// at the end. `None` means that there is no token. This is not the same as
    /// an empty token. A side with a token and a side without a token refuse
    /// each other.
    pub token: Option<String>,
    /// The maximum length of a frame in bytes. A frame holds one argument or
    /// one reply.
    pub max_frame: usize,
    /// The timeout of the whole handshake. A client also uses it as its connect timeout.
    pub handshake_timeout: Duration,
    /// The idle timeout: a peer that sends not even a ping for this long counts as crashed.
    pub idle_timeout: Duration,
    /// How long a call waits for its reply; `None` means forever.
    pub call_limit: Option<Duration>,
}

impl Default for Options {
    /// Returns options without a token and without a time limit for calls. A
    /// frame may have up to 16 MiB, the handshake may take 5 s, and a peer
    /// counts as crashed after 10 s of silence.
    fn default() -> Self {
        Options {
            token: None,
            max_frame: 16 << 20,
            handshake_timeout: Duration::from_secs(5),
            idle_timeout: Duration::from_secs(10),
            call_limit: None,
        }
    }
}

impl Options {
    /// Short enough that a delayed ping or pong does not trigger the idle timeout.
    pub(crate) fn ping_period(&self) -> Duration {
        self.idle_timeout / 4
    }
}

impl fmt::Debug for Options {
    /// Formats the options without revealing the token.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Options")
            .field("token", &self.token.as_ref().map(|_| "..."))
            .field("max_frame", &self.max_frame)
            .field("handshake_timeout", &self.handshake_timeout)
            .field("idle_timeout", &self.idle_timeout)
            .field("call_limit", &self.call_limit)
            .finish()
    }
}
