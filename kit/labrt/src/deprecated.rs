//! Deprecated names from previous releases. `docs/upgrading.md` explains why they stay.

use std::borrow::Cow;

use bytes::Bytes;

use crate::storage::Persister;
use crate::thread::ThreadName;

#[doc(hidden)]
#[deprecated = "use `FIELDS`"]
pub const NUMBERS: usize = crate::trace::FIELDS;

impl Persister {
    #[doc(hidden)]
    #[deprecated = "use `save_delta`"]
    #[track_caller]
    pub fn update(
        &self,
        head: Vec<u8>,
        kept: usize,
        snapshot: Bytes,
        append: impl FnOnce(&mut Vec<u8>),
    ) -> usize {
        self.save_delta(&head, kept, Some(snapshot), append)
    }
}

// `thread::go` took its name as a `Cow`.
#[doc(hidden)]
impl From<Cow<'static, str>> for ThreadName {
    fn from(name: Cow<'static, str>) -> Self {
        match name {
            Cow::Borrowed(name) => name.into(),
            Cow::Owned(name) => name.into(),
        }
    }
}

#[cfg(test)]
#[expect(deprecated)]
mod tests {
    use super::*;

    #[test]
    fn the_old_names_work() {
        let persister = Persister::new();
        persister.update(b"1:".to_vec(), 0, "old".into(), |log| log.extend(b"abc"));
        assert_eq!(persister.update(b"2:".to_vec(), 2, "new".into(), |log| log.extend(b"xy")), 4);
        assert_eq!((persister.raft_state(), persister.snapshot()), ("2:abxy".into(), "new".into()));
        assert_eq!(ThreadName::from(Cow::from("ticker")).as_str(), "ticker");
        assert_eq!(crate::trace::NUMBERS, 5);
    }
}
