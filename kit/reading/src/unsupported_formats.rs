//! Detects unsupported file formats by their magic numbers.

use flate2::{Decompress, FlushDecompress, Status};

use crate::gzip::GZIP_MAGIC;

/// The offset, magic number and name of each unsupported format. Plain text matches none.
const MAGIC_NUMBERS: &[(usize, &[u8], &str)] = &[
    (0, b"\xff\xfe\0\0", "UTF-32"),
    (0, b"\0\0\xfe\xff", "UTF-32"),
    (0, GZIP_MAGIC, "gzip inside gzip"),
    (4, b"1AY&SY", "bzip2"),
    (0, b"\xfd7zXZ\0", "xz"),
    (0, b"\x5d\0\0", "LZMA"),
    (0, b"\x28\xb5\x2f\xfd", "Zstandard"),
    (0, b"\x50\x2a\x4d\x18", "Zstandard"),
    (0, b"\x04\x22\x4d\x18", "LZ4"),
    (0, b"\x02\x21\x4c\x18", "LZ4"),
    (0, b"\x82SNAPPY\0", "Snappy"),
    (0, b"\xff\x06\0\0sNaPpY", "Snappy"),
    (0, b"\x78\x9c", "zlib"),
    (0, b"\x1f\x9d", "compress (.Z)"),
    (0, b"PK\x03\x04", "ZIP"),
    (0, b"7z\xbc\xaf", "7z"),
    (0, b"Rar!\x1a\x07", "RAR"),
    (0, b"LZIP\x01", "lzip"),
    (0, b"\x89LZO", "LZO"),
    (0, b"SEQ\x06", "Hadoop's SequenceFile"),
    (0, b"RCF\x01", "Hive's RCFile"),
    (0, b"Obj\x01", "Avro"),
    (0, b"PAR1\x15", "Parquet"),
    (257, b"ustar\0", "tar"),
    (257, b"ustar  \0", "tar"),
];

/// Returns the name of the format that begins with these bytes, if it cannot be read.
pub(crate) fn detect(start: &[u8]) -> Option<&'static str> {
    for &(at, magic, name) in MAGIC_NUMBERS {
        if start.get(at..).is_some_and(|rest| rest.starts_with(magic)) {
            return Some(name);
        }
    }
    if start.starts_with(b"ORC") && is_binary(start) {
        return Some("ORC");
    }
    is_zlib(start).then_some("zlib")
}

/// The header of zlib (RFC 1950) depends on the level, and some headers are also text, such as
/// `x^`. So the bytes after it must unpack too.
fn is_zlib(start: &[u8]) -> bool {
    let &[method, flags, ..] = start else { return false };
    if method & 0x8f != 8 || u16::from_be_bytes([method, flags]) % 31 != 0 {
        return false;
    }
    let mut unpacked = vec![0; 1 << 16];
    match Decompress::new(true).decompress(start, &mut unpacked, FlushDecompress::None) {
        Ok(status) => status == Status::StreamEnd || is_binary(start),
        Err(_) => false,
    }
}

/// Returns whether there is a control character that even terminal output never contains.
fn is_binary(bytes: &[u8]) -> bool {
    bytes.iter().any(|&byte| byte < 7)
}
