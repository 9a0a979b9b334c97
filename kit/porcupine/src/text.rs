//! An immutable string type with cheap appends, stored as a linked list of shared chunks.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// An immutable string. [`append`](Text::append) creates a longer string, which
/// shares the storage of this one.
///
/// Cloning copies a pointer, and [`append`](Text::append) costs only the appended length. Equality
/// is exact, and cheap on average: successful comparisons are cached, so later comparisons skip
/// prefixes that are known to be equal.
#[derive(Clone, Default)]
pub struct Text(Option<Arc<TextNode>>);

/// A non-empty string: `prefix` followed by `chunk`.
struct TextNode {
    prefix: Text,
    /// Never empty.
    chunk: Arc<str>,
    /// The length of the whole text, in bytes.
    len: usize,
    /// The hash of the whole string, independent of chunk boundaries.
    hash: u64,
    /// Strings in the same class are known to be equal. Each starts in its own class, and a
    /// successful comparison puts both in the same one.
    eq_class: AtomicU64,
}

static NEXT_EQ_CLASS: AtomicU64 = AtomicU64::new(0);

impl Text {
    /// The empty text.
    pub const EMPTY: Text = Text(None);

    /// The approximate size in bytes of a text that shares all but its last chunk.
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
            Some(node) if node.prefix.is_empty() => self.push(Arc::clone(&node.chunk)),
            Some(_) => self.push(more.to_string().into()),
        }
    }

    fn push(&self, chunk: Arc<str>) -> Text {
        if chunk.is_empty() {
            return self.clone();
        }
        Text(Some(Arc::new(TextNode {
            prefix: self.clone(),
            len: self.len() + chunk.len(),
            hash: extend_hash(self.hash_value(), &chunk),
            eq_class: AtomicU64::new(NEXT_EQ_CLASS.fetch_add(1, Ordering::Relaxed)),
            chunk,
        })))
    }

    /// Returns the chunk whose append turned `before` into this text. For example, if this text is
    /// "ab" with "c" appended, the suffix after "ab" is "c", and the suffix after "abc" is empty.
    ///
    /// Returns `None` in all other cases, even for a shorter prefix such as "a".
    pub(crate) fn suffix_after(&self, before: &Text) -> Option<&str> {
        let grown = self.0.as_ref().filter(|node| node.prefix == *before);
        grown.map(|node| &*node.chunk).or((self == before).then_some(""))
    }

    /// Returns the hash of the bytes, independent of the chunks.
    #[inline]
    pub(crate) fn hash_value(&self) -> u64 {
        self.0.as_ref().map_or(EMPTY_HASH, |node| node.hash)
    }

    /// Returns the [hashes](Self::hash_value) of all prefixes, from empty to complete.
    pub(crate) fn prefix_hashes(&self) -> impl Iterator<Item = u64> {
        let bytes = self.chunks().into_iter().flat_map(str::bytes);
        let longer = bytes.scan(EMPTY_HASH, |hash, byte| {
            *hash = hash_byte(*hash, byte);
            Some(*hash)
        });
        std::iter::once(EMPTY_HASH).chain(longer)
    }

    fn chunks(&self) -> Vec<&str> {
        let mut chunks = Vec::new();
        let mut text = self;
        while let Some(node) = &text.0 {
            chunks.push(&*node.chunk);
            text = &node.prefix;
        }
        chunks.reverse();
        chunks
    }
}

// FNV-1a is incremental, so an append only hashes the new bytes.
const EMPTY_HASH: u64 = 0xcbf2_9ce4_8422_2325;

fn extend_hash(hash: u64, chunk: &str) -> u64 {
    chunk.bytes().fold(hash, hash_byte)
}

fn hash_byte(hash: u64, byte: u8) -> u64 {
    (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
}

impl TextNode {
    #[inline]
    fn eq_class(&self) -> u64 {
        // Relaxed suffices: texts are immutable, so a stale class only repeats a comparison.
        self.eq_class.load(Ordering::Relaxed)
    }

    /// Compares equally long texts backwards, until the remaining prefixes are known to be equal.
    fn bytes_eq(&self, other: &TextNode) -> bool {
        let (mut left, mut right) = (ReverseReader::new(self), ReverseReader::new(other));
        loop {
            let len = left.unread.len().min(right.unread.len());
            if left.take(len) != right.take(len) {
                return false;
            }
            match (left.prefix_at_boundary(), right.prefix_at_boundary()) {
                (Some(None), Some(None)) => return true,
                (Some(Some(a)), Some(Some(b))) if a.eq_class() == b.eq_class() => return true,
                _ => {}
            }
            left.refill();
            right.refill();
        }
    }
}

struct ReverseReader<'a> {
    node: &'a TextNode,
    unread: &'a [u8],
}

impl<'a> ReverseReader<'a> {
    fn new(node: &'a TextNode) -> ReverseReader<'a> {
        ReverseReader { node, unread: node.chunk.as_bytes() }
    }

    /// Consumes the last `len` bytes of `unread`, which must have that many.
    fn take(&mut self, len: usize) -> &'a [u8] {
        let (unread, taken) = self.unread.split_at(self.unread.len() - len);
        self.unread = unread;
        taken
    }

    /// Returns the text before the chunk, if the whole chunk has been read.
    fn prefix_at_boundary(&self) -> Option<Option<&'a TextNode>> {
        self.unread.is_empty().then_some(self.node.prefix.0.as_deref())
    }

    /// Moves to the previous chunk, if the whole chunk has been read.
    fn refill(&mut self) {
        if let Some(Some(before)) = self.prefix_at_boundary() {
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
        if a.eq_class() == b.eq_class() {
            return true;
        }
        let equal = a.hash == b.hash && a.len == b.len && a.bytes_eq(b);
        if equal {
            b.eq_class.store(a.eq_class(), Ordering::Relaxed);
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
        self.chunks().into_iter().try_for_each(|chunk| f.write_str(chunk))
    }
}

impl fmt::Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.to_string())
    }
}

impl Drop for TextNode {
    /// Drops the earlier chunks iteratively, because recursion could overflow the stack.
    fn drop(&mut self) {
        let mut before = self.prefix.0.take();
        while let Some(mut node) = before.and_then(Arc::into_inner) {
            before = node.prefix.0.take();
        }
    }
}
