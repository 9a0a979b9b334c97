//! Selects which of MIT's networks to simulate: Go channels or Unix sockets.

/// The kind of network: how a call fails, and what an unreliable network does.
///
/// | | [`Channels`](Self::Channels) | [`Sockets`](Self::Sockets) |
/// |---|---|---|
/// | the call reaches no server | it fails after up to 100 ms, or 7 s | it fails at once |
/// | unreliable: requests | delayed by up to 26 ms, one in ten lost | one in ten lost, at once |
/// | unreliable: replies | one in ten lost, when the handler returns | one in five lost, at once |
/// | the end is disabled during a call | the call fails | the call continues |
/// | the server's name gets another server during a call | the call fails | the call continues |
/// | the server is [deleted](crate::Network::delete_server) during a call | the call fails | the call fails |
///
/// "At once" matters for lost replies: the caller may retry while the first
/// request still runs, and the retry may overtake it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Profile {
    /// The network of the labs on Raft, since 2016. In Go, it is made of
    /// channels.
    #[default]
    Channels,
    /// The network of the labs of 2013 to 2015. In Go, each call opens a
    /// connection to a Unix socket, and closes it after the reply.
    Sockets,
}
