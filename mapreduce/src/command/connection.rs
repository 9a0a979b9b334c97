//! The options that set the coordinator's address and the shared secret.

use std::path::{Path, PathBuf};

use clap::Args;
use labrpc_socket::{Address, AddressError, Options};
use printing::{escaped_name, shell_quoted};

/// The prefixes of the names of the course's sockets. The course has used the first
/// prefix since 2023. Before 2023, it used the second prefix.
const NAMES: [&str; 2] = ["5840-mr", "824-mr"];

/// The options that set the coordinator's address and the secret that both sides
/// share.
#[derive(Debug, Args)]
pub(super) struct Connection {
    /// Address of the coordinator: the path of a Unix socket, or tcp:HOST:PORT. The
    /// default is a Unix socket that only this user can access
    #[arg(long, value_name = "ADDRESS")]
    pub(super) socket: Option<String>,
    /// File with a secret that the coordinator and its workers share. White space
    /// at the start and the end of the file is ignored. A coordinator that other
    /// machines can reach needs a token file
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
}

/// Returns whether an argument looks like a socket. Such an argument begins with
/// `unix:` or `tcp:`, or has a name that the course or other people usually give to
/// sockets.
pub(super) fn looks_like_socket(argument: &str) -> bool {
    let name = Path::new(argument).file_name().and_then(|name| name.to_str()).unwrap_or_default();
    ["unix:", "tcp:"].iter().any(|scheme| argument.starts_with(scheme))
        || NAMES.iter().any(|prefix| name.starts_with(prefix))
        || name.starts_with("sock")
        || ["sock", "socket"].iter().any(|ending| name.ends_with(ending))
}

/// Returns advice about an argument that the user may have meant as the socket.
pub(super) fn socket_advice(argument: &str) -> String {
    format!("if it is the socket, write --socket {}", shell_quoted(argument))
}

impl Connection {
    /// Uses the first argument as the socket if there is no `--socket`. The course of
    /// 2026 passes the socket in this form.
    pub(super) fn take_socket(&mut self, arguments: &mut Vec<String>) {
        if self.socket.is_none() && !arguments.is_empty() {
            self.socket = Some(arguments.remove(0));
        }
    }

    /// Returns the coordinator's address.
    pub(super) fn address(&self) -> Result<Address, String> {
        match &self.socket {
            Some(text) => text.parse().map_err(|error: AddressError| error.to_string()),
            None => Address::of_user(NAMES[0], "coordinator")
                .map_err(|error| format!("{error}, or use --socket")),
        }
    }

    /// Returns whether the operating system chooses the port. If so, the program
    /// must print the port.
    pub(super) fn is_open_port(&self) -> bool {
        self.socket.as_ref().is_some_and(|text| text.starts_with("tcp:") && text.ends_with(":0"))
    }

    /// Returns a warning if every user of the machine can connect to this address.
    pub(super) fn warning(&self, address: &Address) -> Option<String> {
        let is_open = address.is_open_to_users() && self.token_file.is_none();
        is_open.then(|| {
            format!(
                "warning: every user of this machine can connect to {address}: use a Unix \
                 socket or --token-file"
            )
        })
    }

    /// Returns the options of the connections, with the secret.
    pub(super) fn options(&self) -> Result<Options, String> {
        let token = self.token_file.as_deref().map(read_token).transpose()?;
        Ok(Options { token, ..Options::default() })
    }
}

/// Reads the secret from a file that only the user can access.
fn read_token(file: &Path) -> Result<String, String> {
    let name = escaped_name(file);
    let text = cli::read_to_string(file).map_err(|error| format!("token file {name}: {error}"))?;
    let token = text.trim();
    if token.is_empty() {
        return Err(format!("token file {name} is empty"));
    }
    let is_open = crate::platform::is_open_to_others(file);
    if is_open.map_err(|error| format!("token file {name}: {error}"))? {
        let quoted = shell_quoted(file.as_os_str().as_encoded_bytes());
        return Err(format!("token file {name} is open to other users: chmod 600 {quoted}"));
    }
    Ok(token.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn looks_like_socket_distinguishes_sockets_from_inputs() {
        for socket in [
            "/tmp/5840-mr-XbY",
            "824-mr-1000",
            "unix:s",
            "tcp:127.0.0.1:1",
            "./sock",
            "a.sock",
            "sock123",
        ] {
            assert!(looks_like_socket(socket), "{socket}");
        }
        for input in ["pg-tom.txt", "../pg-5840-mr.txt", "/5840-mr-1/pg.txt", ""] {
            assert!(!looks_like_socket(input), "{input}");
        }
    }
}
