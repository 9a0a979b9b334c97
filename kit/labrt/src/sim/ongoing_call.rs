//! Tracks the RPC that a thread is waiting for, so that failure reports can name it.

use super::operation::CallSite;

/// A remote call in progress.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OngoingCall {
    /// The method name, which the caller borrows until the call returns.
    method: *const str,
    /// The line of the call.
    pub(crate) site: CallSite,
    /// The number of the simulated thread that handles the call.
    pub(crate) handler: Option<u32>,
}

impl OngoingCall {
    /// Refers to the name of a method. The caller must borrow the name until the
    /// thread is no longer in this call.
    pub(crate) fn new(method: &str, site: CallSite) -> Self {
        OngoingCall { method, site, handler: None }
    }

    /// Returns the name of the method.
    pub(crate) fn method(&self) -> &str {
        // SAFETY: the thread borrows the name while it is in the call, and a thread
        // contains this value only during the call. The stacks of threads that
        // never run again are not freed.
        unsafe { &*self.method }
    }
}
