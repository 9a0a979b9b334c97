//! Tests format detection, decoding, and the stripping of log prefixes.

use std::io::{self, Cursor, Read, Write};

use flate2::Compression;
use flate2::write::{GzEncoder, ZlibEncoder};
use reading::{Text, undecorated};

struct BytewiseReader(Cursor<Vec<u8>>);

impl Read for BytewiseReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(&mut buffer[..1])
    }
}

fn read(bytes: &[u8]) -> Result<String, String> {
    io::read_to_string(Text::new(bytes)).map_err(|error| error.to_string())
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
    for text in ["", "a\n", &"put é 😀 ─\r\n".repeat(400)] {
        for bytes in [encodings(text), encodings(&format!("\u{feff}{text}"))].concat() {
            let (first, second) = bytes.split_at(bytes.len() / 2);
            for saved in [gzip(&bytes), [gzip(first), gzip(second)].concat(), bytes] {
                assert!(read(&saved).as_deref() == Ok(text), "{:?}", &saved[..8]);
                if text.len() > 2 {
                    let slow = Text::new(BytewiseReader(Cursor::new(saved)));
                    assert_eq!(io::read_to_string(slow).unwrap(), text);
                }
            }
        }
    }
}

#[test]
fn utf16_without_latin_letters_is_found() {
    for (mark, text) in [("\u{feff}", "雨"), ("", "дождь на крыше")] {
        for bytes in encodings(&format!("{mark}{text}")) {
            assert_eq!(read(&bytes).as_deref(), Ok(text));
        }
    }
}

#[test]
fn unusual_bytes_are_preserved() {
    for text in [&b"PK and BZh"[..], b"caf\xe9", b"a\0b", b"ab\0cd\0ef\0gh\0", &[0; 64]] {
        let mut found = Vec::new();
        Text::new(text).read_to_end(&mut found).unwrap();
        assert_eq!(found, text);
    }
}

#[test]
fn damage_and_other_formats_are_errors() {
    let packed = gzip(b"one line\n");
    for (bytes, message) in [
        (&packed[..packed.len() - 1], "gzip cannot unpack it"),
        (&gzip(&packed), "gzip inside gzip"),
        (b"PK\x03\x04", "its format is ZIP: unpack it"),
        (&[&packed[..], b"\0\0and a second line"].concat(), "gzip cannot unpack it"),
        (b"SEQ\x06\x19org.apache.hadoop.io.Text", "SequenceFile"),
        (b"Obj\x01\x04\x14avro.codec", "Avro"),
        (b"PAR1\x15\x04", "Parquet"),
        (b"ORC\x11\0\0", "ORC"),
        (b"BZh91AY&SY\x01", "its format is bzip2: "),
        (&gzip(&[&[b'a'; 257][..], b"ustar\0"].concat()), "its format is tar: "),
        (b"\xff\xfe\0\0a\0\0\0", "UTF-32"),
        (b"\xff\xfea\0b", "UTF-8"),
        (b"\xff\xfea\0\x00\xd8b\0", "UTF-8"),
    ] {
        let error = read(bytes).expect_err(message);
        assert!(error.contains(message), "{error}");
    }
}

#[test]
fn zeros_may_follow_each_member_of_gzip() {
    for count in [1, 500, 20_000] {
        let padded = [gzip(b"one "), vec![0; count], gzip(b"two"), vec![0; count]].concat();
        assert_eq!(read(&padded).as_deref(), Ok("one two"));
    }
}

#[test]
fn zlib_is_refused_at_every_level() {
    for lines in [0, 3, 5000] {
        for level in 0..=9 {
            let mut packer = ZlibEncoder::new(Vec::new(), Compression::new(level));
            for number in 0..lines {
                writeln!(packer, "line {number}").unwrap();
            }
            let found = read(&packer.finish().unwrap());
            assert_eq!(found, Err("its format is zlib: unpack it".into()), "{lines} at {level}");
        }
    }
}

#[test]
fn text_may_begin_like_another_format() {
    for text in ["x^", "x^2 + y^2\n", "xڀ", "HK and é", "80 days", "SEQ\t1", "ORCHID", "PAR1"] {
        assert_eq!(read(text.as_bytes()).as_deref(), Ok(text));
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
        "test (a, b)\tRun cargo test\t\u{feff}2024-01-31T23:59:59.1234567Z ^[[0m",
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
    for line in
        ["{:value \"\\\"\x1b[1m\"}", "a\tb\tc", "a || b", "2024-01-31 x", "\x1b[2J", "\"^\\"]
    {
        assert_eq!(undecorated(line.as_bytes()), line.as_bytes());
    }
}
