//! Creates a listening Unix or TCP socket.

use std::fmt;
use std::io;

use socket2::{Socket, Type};

use crate::address::Address;
use crate::options::Options;
use crate::platform::{self, SocketFile};

/// The maximum number of connections that wait to be accepted.
pub(crate) const BACKLOG: i32 = 128;

/// The reason why an address cannot be bound.
#[derive(Debug)]
pub enum BindError {
    /// A running server uses the address.
    InUse(Address),
    /// Other machines can reach the address, but there is no token.
    NoToken(Address),
    /// The system cannot bind the address.
    Io {
        /// The address.
        address: Address,
        /// The system's error.
        error: io::Error,
    },
}

impl fmt::Display for BindError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BindError::InUse(address) => write!(f, "{address} is in use by another server"),
            BindError::NoToken(address) => {
                write!(f, "{address} is open to other machines: set a token")
            }
            BindError::Io { address, error } => write!(f, "cannot listen at {address}: {error}"),
        }
    }
}

impl std::error::Error for BindError {}

#[derive(Debug)]
pub(crate) struct BoundSocket {
    pub(crate) socket: Socket,
    /// The address, with the port that the system chose for port 0.
    pub(crate) address: Address,
    /// The file of a Unix socket.
    pub(crate) file: Option<SocketFile>,
}

/// Binds an address and listens at it.
pub(crate) fn bind(address: &Address, options: &Options) -> Result<BoundSocket, BindError> {
    if !address.is_local() && options.token.is_none() {
        return Err(BindError::NoToken(address.clone()));
    }
    let bound = match address {
        Address::Unix(path) => platform::bind(path).map(|(socket, file)| BoundSocket {
            socket,
            address: address.clone(),
            file: Some(file),
        }),
        Address::Tcp(_) => bind_tcp(address),
    };
    bound.map_err(|error| match error.kind() {
        io::ErrorKind::AddrInUse => BindError::InUse(address.clone()),
        _ => BindError::Io { address: address.clone(), error },
    })
}

fn bind_tcp(address: &Address) -> io::Result<BoundSocket> {
    let (domain, sock_addr) = address.to_sock_addr()?;
    let socket = Socket::new(domain, Type::STREAM, None)?;
    // Without this option, `bind` fails while the system still remembers connections of an earlier
    // server at this port. On Windows the option would let two servers share the port.
    socket.set_reuse_address(cfg!(unix))?;
    socket.bind(&sock_addr)?;
    socket.listen(BACKLOG)?;
    let bound = socket.local_addr()?.as_socket().expect("a bound TCP socket has an IP address");
    Ok(BoundSocket { socket, address: Address::Tcp(bound), file: None })
}
