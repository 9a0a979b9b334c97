//! Reads and decodes a history file or the standard input.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use cli::Text;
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
    let (size, source) = if file.as_os_str() == "-" {
        (0, Text::new(io::stdin().lock()))
    } else {
        let file = File::open(file)?;
        (file.metadata()?.len(), Text::new(file))
    };
    if size <= MAX_FILE_BYTES {
        // Read one extra byte to detect input that exceeds the limit.
        let mut bytes = Vec::with_capacity(size as usize + 1);
        source.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes)?;
        if bytes.len() as u64 <= MAX_FILE_BYTES {
            return Ok(bytes);
        }
    }
    let megabytes = MAX_FILE_BYTES / 1_000_000;
    Err(io::Error::other(format!("the file is larger than the limit of {megabytes} MB")))
}
