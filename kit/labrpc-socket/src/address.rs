//! Parses and formats Unix and TCP socket addresses.

use std::fmt;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use socket2::{Domain, SockAddr};

use crate::platform;

/// The address of a socket: `unix:/run/me/socket` or `tcp:127.0.0.1:7000`. A
/// path without a scheme names a Unix socket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Address {
    /// The file of a Unix socket.
    Unix(PathBuf),
    /// A TCP host and port. Port 0 lets the system choose the port.
    Tcp(SocketAddr),
}

/// The error that parsing returns for text that is not an address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddressError {
    text: String,
}

impl Address {
    /// Returns the address `PREFIX-UID/name` in the system's temporary folder, so that the
    /// programs of one user find each other without an argument. Creates the folder
    /// `PREFIX-UID`, which only this user can access.
    ///
    /// # Errors
    ///
    /// If the folder cannot be created, or if other users can access it.
    pub fn of_user(prefix: &str, name: &str) -> io::Result<Address> {
        Ok(Address::Unix(platform::user_folder(prefix)?.join(name)))
    }

    /// Returns the file of a Unix socket.
    pub fn path(&self) -> Option<&Path> {
        match self {
            Address::Unix(path) => Some(path),
            Address::Tcp(_) => None,
        }
    }

    /// Returns whether only programs on this machine can connect.
    pub fn is_local(&self) -> bool {
        match self {
            Address::Unix(_) => true,
            Address::Tcp(address) => address.ip().is_loopback(),
        }
    }

    /// Returns whether every user of this machine can connect. This is true of
    /// TCP addresses, where only a token keeps other users out. A Unix socket
    /// accepts only its owner.
    pub fn is_open_to_users(&self) -> bool {
        self.path().is_none()
    }

    /// Converts the address for the OS. Fails if a Unix socket's path is too long.
    pub(crate) fn to_sock_addr(&self) -> io::Result<(Domain, SockAddr)> {
        match self {
            Address::Unix(path) => Ok((Domain::UNIX, platform::socket_address(path)?)),
            Address::Tcp(address) => Ok((Domain::for_address(*address), (*address).into())),
        }
    }
}

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        let error = || AddressError { text: text.to_owned() };
        if let Some(host_and_port) = text.strip_prefix("tcp:") {
            let mut found = host_and_port.to_socket_addrs().map_err(|_| error())?;
            return found.next().map(Address::Tcp).ok_or_else(error);
        }
        let path = text.trim_prefix("unix:");
        if path.is_empty() { Err(error()) } else { Ok(Address::Unix(path.into())) }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Address::Unix(path) => path.display().fmt(f),
            Address::Tcp(address) => write!(f, "tcp:{address}"),
        }
    }
}

impl fmt::Display for AddressError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = &self.text;
        write!(f, "{text:?} is not an address: expected tcp:host:port or the path of a Unix socket")
    }
}

impl std::error::Error for AddressError {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_parsed_and_displayed() {
        for (text, shown) in [
            ("/run/me/s", "/run/me/s"),
            ("unix:s", "s"),
            ("tcp:127.0.0.1:7000", "tcp:127.0.0.1:7000"),
            ("tcp:[::1]:7000", "tcp:[::1]:7000"),
        ] {
            let address: Address = text.parse().expect(text);
            assert_eq!(address.to_string(), shown);
            assert!(address.is_local());
        }
        assert!(!"tcp:0.0.0.0:1".parse::<Address>().expect("the address is valid").is_local());
        for text in ["", "unix:", "tcp:", "tcp:127.0.0.1", "tcp:127.0.0.1:66000"] {
            let error = text.parse::<Address>().expect_err(text);
            assert!(
                error.to_string().starts_with(&format!("{text:?} is not an address")),
                "{error}"
            );
        }
    }
}
