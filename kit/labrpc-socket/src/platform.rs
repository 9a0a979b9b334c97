//! All code that differs between operating systems. Windows has only TCP.

#[cfg(unix)]
mod socket_file;
#[cfg(unix)]
mod user_folder;

#[cfg(windows)]
pub(crate) use windows::{SocketFile, bind, socket_address, user_folder};
#[cfg(unix)]
pub(crate) use {
    socket_file::SocketFile, socket_file::bind, unix::socket_address, user_folder::user_folder,
};

#[cfg(unix)]
mod unix {
    use std::io;
    use std::path::Path;

    use socket2::SockAddr;

    /// The maximum length of the path of a Unix socket, in bytes. The field
    /// `sun_path` has one more byte, for the zero that ends the path.
    const MAX_PATH_LEN: usize =
        size_of::<libc::sockaddr_un>() - std::mem::offset_of!(libc::sockaddr_un, sun_path) - 1;

    /// Converts a path to a socket address. Fails if it is too long.
    pub(crate) fn socket_address(path: &Path) -> io::Result<SockAddr> {
        match path.as_os_str().len() {
            0..=MAX_PATH_LEN => SockAddr::unix(path),
            length => Err(io::Error::other(format!(
                "the path has {length} bytes: a Unix socket allows at most {MAX_PATH_LEN}"
            ))),
        }
    }
}

#[cfg(windows)]
mod windows {
    use std::io;
    use std::path::Path;

    use socket2::{SockAddr, Socket};

    /// Uninhabited, because Windows has no socket files.
    #[derive(Debug)]
    pub(crate) enum SocketFile {}

    pub(crate) fn bind(_: &Path) -> io::Result<(Socket, SocketFile)> {
        Err(unsupported())
    }

    pub(crate) fn socket_address(_: &Path) -> io::Result<SockAddr> {
        Err(unsupported())
    }

    pub(crate) fn user_folder(_: &str) -> io::Result<std::path::PathBuf> {
        Err(unsupported())
    }

    fn unsupported() -> io::Error {
        io::Error::new(io::ErrorKind::Unsupported, printing::needs_unix("a Unix socket"))
    }
}
