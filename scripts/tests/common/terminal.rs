//! Runs a command on a pseudo-terminal.

use std::fs::File;
use std::io::Read;
use std::os::fd::FromRawFd;
use std::process::Command;
use std::ptr::null_mut;

/// Opens a pseudo-terminal with 24 rows, and returns the user's side and the program's.
pub(crate) fn open(columns: u16) -> (File, File) {
    let (mut user, mut program) = (-1, -1);
    let mut size = libc::winsize { ws_row: 24, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0 };
    // SAFETY: the pointers are valid or may be null, and nothing else owns the new descriptors.
    let opened = unsafe {
        let status = libc::openpty(&mut user, &mut program, null_mut(), null_mut(), &raw mut size);
        assert_eq!(status, 0, "{}", std::io::Error::last_os_error());
        [File::from_raw_fd(user), File::from_raw_fd(program)]
    };
    // Unlike the originals, the copies are not inherited by the processes of other tests.
    opened.map(|side| side.try_clone().unwrap()).into()
}

/// Runs a command with its stdout on a terminal, and with `has_stderr` also its stderr. Returns
/// the exit status and what the terminal has got.
pub(crate) fn run(mut command: Command, columns: u16, has_stderr: bool) -> (Option<i32>, Vec<u8>) {
    let (mut user, program) = open(columns);
    if has_stderr {
        command.stderr(program.try_clone().unwrap());
    }
    let mut child = command.stdout(program).spawn().unwrap();
    // The read ends when all copies of the program's side are closed. On Linux, that is an error.
    drop(command);
    let mut screen = Vec::new();
    let _ = user.read_to_end(&mut screen);
    (child.wait().unwrap().code(), screen)
}
