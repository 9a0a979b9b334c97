//! Reads and decodes a history file or the standard input.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;

use printing::escaped_name;

/// A file of this size holds about five million operations.
const MAX_FILE_BYTES: u64 = 1_000_000_000;

/// Reads a file, stripping colour codes and log prefixes. The error is a one-line message.
pub(crate) fn read_text(file: &Path) -> Result<String, String> {
    let name = escaped_name(file);
    let bytes = read_bytes(file).map_err(|error| format!("{name}: cannot be read: {error}"))?;
    let line_end = if bytes.contains(&b'\n') { b'\n' } else { b'\r' };
    let mut text = String::with_capacity(bytes.len());
    for (number, line) in (1..).zip(bytes.split(|&byte| byte == line_end)) {
        let line = cli::undecorated(line);
        let line = str::from_utf8(&line);
        text += line.map_err(|_| format!("{name}:{number}: the line is not UTF-8"))?;
        text.push('\n');
    }
    text.pop();
    Ok(text)
}

/// Reads a file, a device, or stdin for `-`. The size is limited, because a device may be endless.
fn read_bytes(file: &Path) -> io::Result<Vec<u8>> {
    let result = if file.as_os_str() == "-" {
        cli::read_all(io::stdin().lock(), MAX_FILE_BYTES)
    } else if fs::metadata(file)?.len() > MAX_FILE_BYTES {
        Err(ErrorKind::FileTooLarge.into())
    } else {
        cli::read_all(File::open(file)?, MAX_FILE_BYTES)
    };
    result.map_err(|error| match error.kind() {
        ErrorKind::FileTooLarge => {
            let megabytes = MAX_FILE_BYTES / 1_000_000;
            io::Error::other(format!("the file is larger than the limit of {megabytes} MB"))
        }
        _ => error,
    })
}
