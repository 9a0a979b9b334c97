//! Creates and removes a Unix socket's file, which belongs to one running server at a time.
//!
//! A starting server checks whether another server runs at the path, and binds
//! the path if there is none. During both steps the server holds a lock, the
//! file `.NAME.lock` next to the socket. Without the lock, two servers that
//! start at the same time would both find the path free. After both steps the
//! server releases the lock. It no longer needs the lock, because other servers
//! can now connect to it and so notice that it runs.

use std::fs::{self, File, Metadata, OpenOptions, Permissions, TryLockError};
use std::io;
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use labrt::thread;
use labrt::time::{Duration, Instant};
use socket2::{Socket, Type};

use crate::address::Address;
use crate::bind::BACKLOG;
use crate::connect::connect;

/// The timeout for each wait in [`bind`]: for the path's lock, and for connecting to a live server.
const BIND_TIMEOUT: Duration = Duration::from_secs(2);

const RETRY_DELAY: Duration = Duration::from_millis(5);

/// Binds a path. Replaces the file of a server that has crashed.
pub(crate) fn bind(path: &Path) -> io::Result<(Socket, SocketFile)> {
    // Check the length of this path, because clients use it. `bind_privately` may
    // bind another path, which can be shorter.
    Address::Unix(path.to_owned()).to_sock_addr()?;
    let _lock = PathLock::acquire(path)?;
    reject_non_socket(path)?;
    if has_live_server(path)? {
        return Err(io::ErrorKind::AddrInUse.into());
    }
    let socket = bind_privately(path)?;
    let file = SocketFile { path: path.to_owned(), file_id: file_id(path) };
    Ok((socket, file))
}

/// Returns whether a server runs at this path. If a server does not accept a
/// connection in time, it is busy or suspended. Such a server counts as
/// running.
fn has_live_server(path: &Path) -> io::Result<bool> {
    match connect(&Address::Unix(path.to_owned()), BIND_TIMEOUT) {
        Ok(_) => Ok(true),
        Err(error) => match error.kind() {
            io::ErrorKind::TimedOut => Ok(true),
            io::ErrorKind::ConnectionRefused | io::ErrorKind::NotFound => Ok(false),
            _ => Err(error),
        },
    }
}

/// Creates the socket in a folder that no other user may enter, sets the
/// socket's mode, and only then moves the socket to its path. So other users
/// can never connect. The move also replaces the file of a server that has
/// crashed.
fn bind_privately(path: &Path) -> io::Result<Socket> {
    let private = tempfile::Builder::new().prefix(".s").tempdir_in(parent_folder(path))?;
    let hidden = private.path().join("s");
    let mut symlink_dir = None;
    // The hidden path is longer than the final path, so it may be too long for a socket. In this
    // case, use a short path to the same folder.
    let (domain, sock_addr) = Address::Unix(hidden.clone()).to_sock_addr().or_else(|_| {
        let link = symlink_dir.insert(tempfile::tempdir_in("/tmp")?).path().join("link");
        std::os::unix::fs::symlink(private.path(), &link)?;
        Address::Unix(link.join("s")).to_sock_addr()
    })?;
    let socket = Socket::new(domain, Type::STREAM, None)?;
    socket.bind(&sock_addr)?;
    if let Err(error) = fs::set_permissions(&hidden, Permissions::from_mode(0o600)) {
        // The shared folders of a container on macOS reject this for a socket. A client needs
        // write permission, so the usual umask keeps other users out too.
        if fs::metadata(&hidden)?.mode() & 0o022 != 0 {
            return Err(error);
        }
    }
    socket.listen(BACKLOG)?;
    fs::rename(&hidden, path)?;
    Ok(socket)
}

fn parent_folder(path: &Path) -> &Path {
    match path.parent() {
        Some(folder) if folder != Path::new("") => folder,
        _ => Path::new("."),
    }
}

/// Returns an error if there is a file at the path that is not a socket. No
/// server created such a file, so it must not be replaced.
fn reject_non_socket(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(metadata) if !metadata.file_type().is_socket() => {
            Err(io::Error::other("the path holds a file that is not a socket"))
        }
        _ => Ok(()),
    }
}

/// The file of a Unix socket. Dropping this value removes the file.
#[derive(Debug)]
pub(crate) struct SocketFile {
    path: PathBuf,
    /// The device and inode, which distinguish this file from a later server's at the same path.
    file_id: Option<[u64; 2]>,
}

impl Drop for SocketFile {
    fn drop(&mut self) {
        // If the lock is not free in time, the file stays, and the next server
        // replaces it.
        let Ok(_lock) = PathLock::acquire(&self.path) else { return };
        if self.file_id.is_some() && file_id(&self.path) == self.file_id {
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// Returns the device and the inode number of a file.
fn file_id(path: &Path) -> Option<[u64; 2]> {
    fs::symlink_metadata(path).ok().as_ref().map(device_and_inode)
}

fn device_and_inode(metadata: &Metadata) -> [u64; 2] {
    [metadata.dev(), metadata.ino()]
}

/// An exclusive lock for checking and replacing a socket file. Released on drop or process exit.
#[derive(Debug)]
struct PathLock {
    path: PathBuf,
    /// The open lock file. The lock lasts as long as this file is open.
    _file: File,
}

impl PathLock {
    /// Waits for the lock of a socket's path, for at most [`BIND_TIMEOUT`].
    fn acquire(socket: &Path) -> io::Result<Self> {
        let mut name = std::ffi::OsString::from(".");
        name.push(socket.file_name().ok_or(io::ErrorKind::InvalidInput)?);
        name.push(".lock");
        let path = parent_folder(socket).join(name);
        let deadline = Instant::now() + BIND_TIMEOUT;
        loop {
            let mut options = OpenOptions::new();
            let file = options.write(true).create(true).mode(0o600).open(&path)?;
            match file.try_lock() {
                // The previous holder may have removed the lock file after this
                // function opened it. Another server may then have created and
                // locked a new file. So the lock is valid only if the path
                // still leads to the same file.
                Ok(()) if file_id(&path) == Some(device_and_inode(&file.metadata()?)) => {
                    return Ok(PathLock { path, _file: file });
                }
                Ok(()) => {}
                Err(TryLockError::WouldBlock) if Instant::now() < deadline => {
                    thread::sleep(RETRY_DELAY);
                }
                Err(TryLockError::WouldBlock) => return Err(io::ErrorKind::AddrInUse.into()),
                Err(TryLockError::Error(error)) => return Err(error),
            }
        }
    }
}

impl Drop for PathLock {
    fn drop(&mut self) {
        // If the lock file stays, it does no harm, because the next server can
        // lock it.
        let _ = fs::remove_file(&self.path);
    }
}
