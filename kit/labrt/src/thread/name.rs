//! Thread names for reports, and the default name of an unnamed thread.

use std::fmt;
use std::panic::Location;
use std::sync::Arc;

/// The name of a thread, for reports. Cloning a name is cheap.
#[derive(Clone, Debug)]
pub enum ThreadName {
    /// A name from the source code.
    Static(&'static str),
    /// A name created at run time.
    Shared(Arc<str>),
}

impl ThreadName {
    /// Returns the name, or an empty text if the thread has no name.
    pub fn as_str(&self) -> &str {
        match self {
            ThreadName::Static(text) => text,
            ThreadName::Shared(text) => text,
        }
    }
}

impl From<&'static str> for ThreadName {
    fn from(text: &'static str) -> Self {
        ThreadName::Static(text)
    }
}

impl From<String> for ThreadName {
    fn from(text: String) -> Self {
        ThreadName::Shared(text.into())
    }
}

/// Names an unnamed thread after its spawn site, such as `raft.rs:120`. Does not allocate, because
/// a signal handler uses this.
pub(crate) fn default_name(site: &'static Location<'static>) -> impl fmt::Display {
    fmt::from_fn(move |f| {
        let file = site.file().rsplit(['/', '\\']).next().unwrap_or_default();
        write!(f, "{file}:{}", site.line())
    })
}
