//! The schema of trace events: their names, and the names and encodings of their fields.

use std::fmt;

/// The maximum number of fields of an event.
pub const FIELDS: usize = 5;

/// A kind of event: its name and its fields. Events store the value of each
/// field as a number, and the kind says how to read this number.
#[derive(Debug, PartialEq, Eq)]
pub struct Kind {
    name: &'static str,
    fields: &'static [Field],
    /// The hash of the name.
    hash: u64,
}

/// A field of a kind of event.
#[derive(Debug, PartialEq, Eq)]
pub struct Field {
    /// The name of the field.
    pub name: &'static str,
    /// How to read the number of the field.
    pub form: Encoding,
}

/// The encoding of a field's value as a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encoding {
    /// The number itself.
    Number,
    /// 0 means no value; any other number is the value plus 1.
    Optional,
    /// 0 is false, 1 is true.
    Flag,
    /// An index into this list of words.
    Word(&'static [&'static str]),
}

/// The value of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Value {
    /// A number.
    Number(u64),
    /// An optional field without a value.
    None,
    /// True or false.
    Flag(bool),
    /// One of the words of the field's form.
    Word(&'static str),
}

impl Kind {
    /// Creates a kind with this name and these fields. The fields have the same
    /// order as the numbers in an event.
    pub const fn new(name: &'static str, fields: &'static [Field]) -> Self {
        assert!(fields.len() <= FIELDS, "an event has at most 5 fields");
        Kind { name, fields, hash: fnv1a_hash(name) }
    }

    /// Returns this kind under another name. It adds the same value to the hash of a trace.
    pub(crate) const fn renamed(&self, name: &'static str) -> Self {
        Kind { name, ..*self }
    }

    /// Returns the name in reports and bundles.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// Returns a hash of the name, which is the same in every run.
    pub(super) fn hash(&self) -> u64 {
        self.hash
    }

    /// Returns the fields, in the same order as the numbers in an event.
    pub fn fields(&self) -> &'static [Field] {
        self.fields
    }
}

const fn fnv1a_hash(name: &str) -> u64 {
    let (bytes, mut hash, mut index) = (name.as_bytes(), 0xcbf2_9ce4_8422_2325, 0);
    while index < bytes.len() {
        hash = (hash ^ bytes[index] as u64).wrapping_mul(0x100_0000_01b3);
        index += 1;
    }
    hash
}

impl Encoding {
    /// Converts a number of this form into its value.
    pub(super) fn read(self, number: u64) -> Value {
        match self {
            Encoding::Number => Value::Number(number),
            Encoding::Optional => number.checked_sub(1).map_or(Value::None, Value::Number),
            Encoding::Flag => Value::Flag(number != 0),
            Encoding::Word(words) => Value::Word(words[number as usize]),
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Number(number) => number.fmt(f),
            Value::None => f.write_str("none"),
            Value::Flag(flag) => flag.fmt(f),
            Value::Word(word) => f.write_str(word),
        }
    }
}

/// A type that a field of an event may have.
pub trait Traced {
    /// How to read the number of the field.
    const FORM: Encoding;

    /// Converts the value into a number.
    fn number(self) -> u64;
}

impl Traced for u64 {
    const FORM: Encoding = Encoding::Number;

    #[inline]
    fn number(self) -> u64 {
        self
    }
}

impl Traced for usize {
    const FORM: Encoding = Encoding::Number;

    #[inline]
    fn number(self) -> u64 {
        self as u64
    }
}

impl Traced for bool {
    const FORM: Encoding = Encoding::Flag;

    #[inline]
    fn number(self) -> u64 {
        self.into()
    }
}

impl<T: Traced> Traced for Option<T> {
    const FORM: Encoding = {
        assert!(matches!(T::FORM, Encoding::Number), "only a number can be optional");
        Encoding::Optional
    };

    #[inline]
    fn number(self) -> u64 {
        self.map_or(0, |value| value.number() + 1)
    }
}

/// An event that [`trace_events!`](crate::trace_events) declares.
pub trait Declared {
    /// The kind of the event.
    const KIND: &'static Kind;

    /// Returns the numbers of the fields, padded with zeros.
    fn numbers(self) -> [u64; FIELDS];
}

/// Pads the numbers with zeros.
#[doc(hidden)]
#[inline]
pub fn pad<const N: usize>(numbers: [u64; N]) -> [u64; FIELDS] {
    let mut all = [0; FIELDS];
    all[..N].copy_from_slice(&numbers);
    all
}
