//! Parses RPC method names of the form `Service.Method`.

use std::fmt;

use crate::error::CallError;

/// The full name of a method, such as `Raft.AppendEntries`: the service, a dot
/// and the method.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MethodName<'a> {
    full: &'a str,
    /// The position of the dot, so that a call searches for the dot only once.
    dot_index: usize,
}

impl<'a> MethodName<'a> {
    /// Splits a name at its last dot.
    ///
    /// # Errors
    ///
    /// If the name has no dot.
    pub fn parse(full: &'a str) -> Result<Self, CallError> {
        // In such a short text, a plain loop finds the dot faster than `rfind`.
        match full.bytes().rposition(|byte| byte == b'.') {
            Some(dot_index) => Ok(Self { full, dot_index }),
            None => Err(CallError::NoDot { method: full.to_string() }),
        }
    }

    /// Returns the full name.
    pub fn as_str(self) -> &'a str {
        self.full
    }

    /// Returns the name of the service: the part before the dot.
    pub(crate) fn service(self) -> &'a str {
        &self.full[..self.dot_index]
    }

    /// Returns the name of the method within its service.
    pub(crate) fn method(self) -> &'a str {
        &self.full[self.dot_index + 1..]
    }
}

impl fmt::Display for MethodName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.full)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_is_split_at_its_last_dot() {
        let parts = |full| MethodName::parse(full).map(|name| (name.service(), name.method()));
        assert_eq!(parts("Raft.RequestVote"), Ok(("Raft", "RequestVote")));
        assert_eq!(parts("a.b.c"), Ok(("a.b", "c")));
        assert_eq!(parts("."), Ok(("", "")));
        assert_eq!(parts("Raft"), Err(CallError::NoDot { method: "Raft".to_string() }));
    }
}
