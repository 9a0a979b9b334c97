//! Tests equality, hashing and dropping of `Text`, the checker's chunked string type.

use std::hash::{DefaultHasher, Hash, Hasher};

use porcupine::Text;

fn hash(text: &Text) -> u64 {
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    hasher.finish()
}

fn from_chunks(chunks: &[&str]) -> Text {
    chunks.iter().fold(Text::EMPTY, |text, &chunk| text.append(&chunk.into()))
}

#[test]
fn equality_ignores_chunk_boundaries() {
    let whole = Text::from("one two three");
    for chunks in
        [&["one", " two", " three"][..], &["o", "", "ne two thre", "e"], &["one two three"]]
    {
        let text = from_chunks(chunks);
        assert_eq!((&text, hash(&text), text.len()), (&whole, hash(&whole), 13));
        assert_eq!(text.to_string(), "one two three");
        assert_eq!(text.append(&"!".into()), Text::from("one two three!"));
    }
    let tail = from_chunks(&["two ", "three"]);
    assert_eq!(Text::from("one ").append(&tail), whole);
}

#[test]
fn different_texts_are_not_equal() {
    let text = from_chunks(&["ab", "cd"]);
    for other in ["", "abc", "abcde", "abce", "xbcd"] {
        assert_ne!(text, Text::from(other));
    }
    assert_ne!(text, from_chunks(&["ab", "ce"]));
    assert_eq!(Text::from(""), Text::EMPTY);
    assert!(Text::EMPTY.is_empty());
}

/// The two texts in this test have the same FNV-1a hash.
#[test]
fn texts_with_equal_hashes_are_not_equal() {
    let [one, other] = ["8yn0iYCKYHlIj4-BwPqk", "GReLUrM4wMqfg9yzV3KQ"].map(Text::from);
    assert_eq!(hash(&one), hash(&other));
    assert_ne!(one, other);
    let longer = |text: &Text| text.append(&"!".into());
    assert_ne!(longer(&one), longer(&other));
}

/// If two texts are known to be equal, a comparison of their longer versions
/// skips the equal part. Otherwise this test would take minutes. Dropping a
/// text does not use recursion. Otherwise this test would overflow the stack.
#[test]
fn long_texts_are_cheap_to_compare_and_drop() {
    let (mut left, mut right) = (Text::EMPTY, Text::EMPTY);
    for number in 0..200_000 {
        let chunk = number.to_string();
        left = left.append(&chunk.as_str().into());
        right = right.append(&chunk.as_str().into());
        assert!(left == right);
    }
    assert_eq!(left.len(), right.to_string().len());
}
