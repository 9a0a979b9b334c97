//! Opens a Unix or TCP connection with a timeout.

use std::io;
use std::time::Duration;

use socket2::{Socket, Type};

use crate::address::Address;
use crate::deadline_io::normalize_timeout;

/// Connects to an address within `limit`. Without a limit, a stopped server or
/// a machine that is down would block the caller forever.
pub(crate) fn connect(address: &Address, limit: Duration) -> io::Result<Socket> {
    let (domain, sock_addr) = address.to_sock_addr()?;
    let socket = Socket::new(domain, Type::STREAM, None)?;
    match address {
        Address::Tcp(_) => {
            socket.connect_timeout(&sock_addr, limit)?;
            socket.set_tcp_nodelay(true)?;
        }
        Address::Unix(_) => {
            // `connect` waits while the server has too many connections that it
            // has not accepted yet. The write timeout also limits this wait.
            socket.set_write_timeout(Some(limit))?;
            socket.connect(&sock_addr).map_err(normalize_timeout)?;
        }
    }
    Ok(socket)
}
