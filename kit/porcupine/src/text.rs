//! Strings that grow by appending and share storage.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// An immutable string. [`append`](Text::append) creates a longer string, which
/// shares the storage of this one.
///
/// Cloning copies only a pointer. The cost of [`append`](Text::append) depends
/// on the length of the appended piece, but not on the length of the text.
/// Equality is exact, and cheap on average: if a comparison finds two texts
/// equal, it records this result. A later comparison of longer versions of both
/// texts does not compare this part again.
#[derive(Clone, Default)]
pub struct Text(Option<Arc<TextNode>>);

/// A text that is not empty. It consists of `before`, followed by `piece`.
struct TextNode {
    before: Text,
    /// Never empty.
    piece: Arc<str>,
    /// The length of the whole text, in bytes.
    len: usize,
    /// The hash of the whole text's bytes, independent of the pieces.
    hash: u64,
    /// Texts of the same class are known to be equal. Each new text has a new
    /// class. If a comparison finds two texts equal, it gives them the same
    /// class.
    class: AtomicU64,
}

/// The class of the next text.
static NEXT_CLASS: AtomicU64 = AtomicU64::new(0);

impl Text {
    /// The empty text.
    pub const EMPTY: Text = Text(None);

    /// The approximate number of bytes of a text that shares everything except
    /// its last piece with other texts.
    pub const OWN_BYTES: usize = size_of::<TextNode>() + 2 * size_of::<usize>();

    /// Returns the length in bytes.
    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |node| node.len)
    }

    /// Returns whether the text is empty.
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Returns this text followed by `more`.
    pub fn append(&self, more: &Text) -> Text {
        match &more.0 {
            None => self.clone(),
            Some(node) if node.before.is_empty() => self.push(Arc::clone(&node.piece)),
            Some(_) => self.push(more.to_string().into()),
        }
    }

    fn push(&self, piece: Arc<str>) -> Text {
        if piece.is_empty() {
            return self.clone();
        }
        Text(Some(Arc::new(TextNode {
            before: self.clone(),
            len: self.len() + piece.len(),
            hash: extend_hash(self.hash_value(), &piece),
            class: AtomicU64::new(NEXT_CLASS.fetch_add(1, Ordering::Relaxed)),
            piece,
        })))
    }

    /// Returns the suffix that follows `before`, if it is empty or exactly the last piece.
    pub(crate) fn appended_to(&self, before: &Text) -> Option<&str> {
        let grown = self.0.as_ref().filter(|node| node.before == *before);
        grown.map(|node| &*node.piece).or((self == before).then_some(""))
    }

    /// Returns the hash of the bytes, independent of the pieces.
    #[inline]
    pub(crate) fn hash_value(&self) -> u64 {
        self.0.as_ref().map_or(EMPTY_HASH, |node| node.hash)
    }

    /// Returns the [hashes](Self::hash_value) of all prefixes, including the
    /// empty text and this text.
    pub(crate) fn prefix_hashes(&self) -> impl Iterator<Item = u64> {
        let bytes = self.pieces().into_iter().flat_map(str::bytes);
        let longer = bytes.scan(EMPTY_HASH, |hash, byte| {
            *hash = hash_byte(*hash, byte);
            Some(*hash)
        });
        std::iter::once(EMPTY_HASH).chain(longer)
    }

    /// Returns the pieces in their order.
    fn pieces(&self) -> Vec<&str> {
        let mut pieces = Vec::new();
        let mut text = self;
        while let Some(node) = &text.0 {
            pieces.push(&*node.piece);
            text = &node.before;
        }
        pieces.reverse();
        pieces
    }
}

// The hash is FNV-1a, because the hash of a longer text can then be computed
// from the hash of its start.
const EMPTY_HASH: u64 = 0xcbf2_9ce4_8422_2325;

fn extend_hash(hash: u64, piece: &str) -> u64 {
    piece.bytes().fold(hash, hash_byte)
}

fn hash_byte(hash: u64, byte: u8) -> u64 {
    (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
}

impl TextNode {
    #[inline]
    fn class(&self) -> u64 {
        // Texts never change, so an old class is still correct. A thread that reads an old class
        // only repeats a comparison. So relaxed ordering is enough.
        self.class.load(Ordering::Relaxed)
    }

    /// Compares two texts of the same length, piece by piece from the end,
    /// until the rest is known to be equal.
    fn bytes_eq(&self, other: &TextNode) -> bool {
        let (mut left, mut right) = (ReverseReader::new(self), ReverseReader::new(other));
        loop {
            let len = left.rest.len().min(right.rest.len());
            if left.take(len) != right.take(len) {
                return false;
            }
            match (left.at_boundary(), right.at_boundary()) {
                (Some(None), Some(None)) => return true,
                (Some(Some(a)), Some(Some(b))) if a.class() == b.class() => return true,
                _ => {}
            }
            left.refill();
            right.refill();
        }
    }
}

/// A reader that reads a text backwards from its end.
struct ReverseReader<'a> {
    node: &'a TextNode,
    /// The part of the node's piece that is not read yet.
    rest: &'a [u8],
}

impl<'a> ReverseReader<'a> {
    fn new(node: &'a TextNode) -> ReverseReader<'a> {
        ReverseReader { node, rest: node.piece.as_bytes() }
    }

    /// Reads the last `len` unread bytes. `len` must be at most the length of
    /// `rest`.
    fn take(&mut self, len: usize) -> &'a [u8] {
        let (rest, taken) = self.rest.split_at(self.rest.len() - len);
        self.rest = rest;
        taken
    }

    /// Returns the text before the piece, if the whole piece has been read.
    fn at_boundary(&self) -> Option<Option<&'a TextNode>> {
        self.rest.is_empty().then_some(self.node.before.0.as_deref())
    }

    /// Moves to the previous piece, if the whole piece has been read.
    fn refill(&mut self) {
        if let Some(Some(before)) = self.at_boundary() {
            *self = ReverseReader::new(before);
        }
    }
}

impl PartialEq for Text {
    #[inline]
    fn eq(&self, other: &Text) -> bool {
        let (Some(a), Some(b)) = (&self.0, &other.0) else {
            return self.is_empty() && other.is_empty();
        };
        if a.class() == b.class() {
            return true;
        }
        let equal = a.hash == b.hash && a.len == b.len && a.bytes_eq(b);
        if equal {
            b.class.store(a.class(), Ordering::Relaxed);
        }
        equal
    }
}

impl Eq for Text {}

impl Hash for Text {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.hash_value());
    }
}

impl From<&str> for Text {
    fn from(text: &str) -> Text {
        Text::EMPTY.push(text.into())
    }
}

impl From<String> for Text {
    fn from(text: String) -> Text {
        Text::EMPTY.push(text.into())
    }
}

impl fmt::Display for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.pieces().into_iter().try_for_each(|piece| f.write_str(piece))
    }
}

impl fmt::Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.to_string())
    }
}

impl Drop for TextNode {
    /// Drops the earlier pieces in a loop, because a recursion could overflow
    /// the stack.
    fn drop(&mut self) {
        let mut before = self.before.0.take();
        while let Some(mut node) = before.and_then(Arc::into_inner) {
            before = node.before.0.take();
        }
    }
}
