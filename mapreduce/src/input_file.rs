//! Checks which files can be inputs, and unpacks them.

use std::fs;
use std::io::{self, Read};
use std::path::Path;

use flate2::read::MultiGzDecoder;

const GZIP: &[u8] = b"\x1f\x8b";

/// Formats in which Map would find only garbage: where the mark is, the mark, and the name. No
/// text has such a mark.
const FORMATS: [(usize, &[u8], &str); 17] = [
    (0, b"\xff\xfe\0\0", "UTF-32"),
    (0, b"\0\0\xfe\xff", "UTF-32"),
    (0, b"\xff\xfe", "UTF-16"),
    (0, b"\xfe\xff", "UTF-16"),
    (0, GZIP, "gzip inside gzip"),
    (4, b"1AY&SY", "bzip2"),
    (0, b"\xfd7zXZ\0", "xz"),
    (0, b"\x5d\0\0", "LZMA"),
    (0, b"\x28\xb5\x2f\xfd", "Zstandard"),
    (0, b"\x04\x22\x4d\x18", "LZ4"),
    (0, b"\xff\x06\0\0sNaPpY", "Snappy"),
    (0, b"\x78\x9c", "zlib"),
    (0, b"\x1f\x9d", "compress (.Z)"),
    (0, b"PK\x03\x04", "ZIP"),
    (0, b"7z\xbc\xaf", "7z"),
    (257, b"ustar\0", "tar"),
    (257, b"ustar  \0", "tar"),
];

/// Returns the text in the bytes of an input, which may be compressed with gzip.
///
/// # Errors
///
/// If the compressed data is damaged, or the input has another format than text in UTF-8. Single
/// bytes that are not UTF-8 are no error.
pub(crate) fn unpack(mut bytes: Vec<u8>) -> io::Result<Vec<u8>> {
    if bytes.starts_with(GZIP) {
        let packed = std::mem::take(&mut bytes);
        let damaged = |error| io::Error::other(format!("gzip cannot unpack it: {error}"));
        MultiGzDecoder::new(&packed[..]).read_to_end(&mut bytes).map_err(damaged)?;
    }
    let Some(format) = other_format(&bytes) else { return Ok(bytes) };
    let advice = if format.starts_with("UTF") { "convert it to UTF-8" } else { "unpack it" };
    Err(io::Error::new(io::ErrorKind::InvalidData, format!("its format is {format}: {advice}")))
}

fn other_format(bytes: &[u8]) -> Option<&'static str> {
    let has = |at: usize, mark| bytes.get(at..).is_some_and(|rest| rest.starts_with(mark));
    let marked = FORMATS.iter().find(|(at, mark, _)| has(*at, *mark)).map(|(.., name)| *name);
    // UTF-16 may lack its mark. Then each space and each Latin letter has a zero on the same side.
    let start = &bytes[..bytes.len().min(1024)];
    let zeros = |side| start.iter().skip(side).step_by(2).filter(|&&byte| byte == 0).count();
    let (few, many) = (zeros(0).min(zeros(1)), zeros(0).max(zeros(1)));
    marked.or((many >= 2 && many > start.len() / 32 && few <= many / 16).then_some("UTF-16"))
}

/// Refuses pipes, devices and sockets: reading them may block or never end.
///
/// # Errors
///
/// `InvalidInput` with a message that says what the path is, or the error of the
/// operating system.
pub(crate) fn check_kind(path: &Path) -> io::Result<()> {
    let kind = fs::metadata(path)?.file_type();
    let Some(name) = crate::platform::special_kind(kind) else { return Ok(()) };
    Err(io::Error::new(io::ErrorKind::InvalidInput, format!("it is {name}, not a file")))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    fn packed(bytes: &[u8]) -> Vec<u8> {
        let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
        gzip.write_all(bytes).and_then(|()| gzip.finish()).expect("a write to memory cannot fail")
    }

    #[test]
    fn all_members_of_a_gzip_file_are_read() {
        let both = [packed(b"rain on "), packed(b"the roof")].concat();
        assert_eq!(unpack(both.clone()).expect("the file is whole"), b"rain on the roof");
        let error = unpack(both[..both.len() - 3].to_vec()).expect_err("the file is cut");
        assert!(error.to_string().starts_with("gzip cannot unpack it: "), "{error}");
    }

    #[test]
    fn other_formats_are_named_and_text_is_not() {
        let utf16 = |text: &str| Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        for (bytes, format) in [
            (utf16("\u{feff}雨"), "UTF-16"),
            (utf16("дождь на крыше"), "UTF-16"),
            (packed(&utf16("rain")), "UTF-16"),
            (b"BZh91AY&SY\x01".to_vec(), "bzip2"),
            (packed(&[&[b'a'; 257][..], b"ustar\0"].concat()), "tar"),
        ] {
            let error = unpack(bytes).expect_err(format).to_string();
            assert!(error.starts_with(&format!("its format is {format}: ")), "{error}");
        }
        for text in [&b""[..], b"PK and BZh", b"caf\xe9", b"a\0b", b"ab\0cd\0ef\0gh\0", &[0; 64]] {
            assert_eq!(unpack(text.to_vec()).expect("it is text"), text);
        }
    }
}
