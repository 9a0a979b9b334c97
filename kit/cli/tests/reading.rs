//! Tests decoding, and the stripping of log prefixes.

use std::io::{self, Cursor, Read, Write};

use cli::{Text, read_all, undecorated};
use flate2::Compression;
use flate2::write::GzEncoder;

struct BytewiseReader(Cursor<Vec<u8>>);

impl Read for BytewiseReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(&mut buffer[..1])
    }
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut packer = GzEncoder::new(Vec::new(), Compression::fast());
    packer.write_all(bytes).unwrap();
    packer.finish().unwrap()
}

fn encodings(text: &str) -> [Vec<u8>; 3] {
    let little = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let big = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
    [text.into(), little, big]
}

#[test]
fn every_format_decodes_to_the_original() {
    for text in ["", "a\n", "x^ \u{fffd}", &"put é 😀 ─\r\n".repeat(400)] {
        for bytes in encodings(&format!("\u{feff}{text}")).into_iter().chain([text.into()]) {
            let (first, second) = bytes.split_at(bytes.len() / 2);
            for saved in [gzip(&bytes), [gzip(first), gzip(second)].concat(), bytes] {
                assert_eq!(read_all(&saved[..], u64::MAX).unwrap(), text.as_bytes());
                let slow = Text::new(BytewiseReader(Cursor::new(saved)));
                assert_eq!(io::read_to_string(slow).unwrap(), text);
            }
        }
    }
}

#[test]
fn unusual_bytes_are_preserved() {
    for text in [&b"PK\x03\x04"[..], b"caf\xe9", b"a\0b\0", &[0; 64]] {
        for saved in [text.to_vec(), ["\u{feff}".as_bytes(), text].concat()] {
            let mut found = Vec::new();
            Text::new(&saved[..]).read_to_end(&mut found).unwrap();
            assert_eq!(found, text);
            assert_eq!(read_all(&saved[..], u64::MAX).unwrap(), text);
        }
    }
}

#[test]
fn damaged_gzip_is_an_error() {
    let packed = gzip(b"one line\n");
    for bytes in [&packed[..packed.len() - 1], &[&packed[..], b"and a second line"].concat()] {
        read_all(bytes, u64::MAX).unwrap_err();
        io::read_to_string(Text::new(bytes)).unwrap_err();
    }
}

#[test]
fn only_a_stream_accepts_damaged_utf16() {
    for bytes in [&b"\xff\xfea\0\n\0b"[..], b"\xff\xfea\0\n\0\x00\xd8"] {
        assert_eq!(
            read_all(bytes, u64::MAX).unwrap_err().to_string(),
            "the text is not valid UTF-16"
        );
        assert_eq!(io::read_to_string(Text::new(bytes)).unwrap(), "a\n\u{fffd}");
    }
}

#[test]
fn the_limit_applies_to_the_unpacked_bytes() {
    let packed = gzip(&[b'a'; 1000]);
    assert_eq!(read_all(&packed[..], 1000).unwrap().len(), 1000);
    assert_eq!(read_all(&packed[..], 999).unwrap_err().kind(), io::ErrorKind::FileTooLarge);
}

#[test]
fn an_unfinished_escape_sequence_hides_no_text() {
    for line in ["v=\x1b]abc then more text", "k=\x1bXyz lost?"] {
        assert_eq!(undecorated(line.as_bytes()), line.as_bytes());
    }
}

#[test]
fn decorations_are_removed() {
    for prefix in [
        "\u{feff}",
        "\x1b[1;32m\x1b[K\x1b(B\x1b[m",
        "2024-01-31T23:59:59.1234567Z ",
        "2024-01-31T23:59:59.123456Z 01E ",
        "[2024-01-31T23:59:59.123Z] ",
        "test (a, b)\tRun cargo test\t\u{feff}2024-01-31T23:59:59.1234567Z ",
        "\x1b[36mlabs_raft-1  | \x1b[0m2024-01-31T23:59:59.123456789+01:00 ",
        "[pod/raft-1/test] ",
    ] {
        for line in ["0\t:ok\t:read\t1\r\n", "\n"] {
            assert_eq!(undecorated(format!("{prefix}{line}").as_bytes()), line.as_bytes());
        }
    }
}

#[test]
fn undecorated_text_is_unchanged() {
    for line in ["{:value \"\\\"\x1b[1m\"}", "a\tb\tc", "a || b", "2024-01-31 x", "\"^\\"] {
        assert_eq!(undecorated(line.as_bytes()), line.as_bytes());
    }
}
