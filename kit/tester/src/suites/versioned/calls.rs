//! The histories of these labs.

use porcupine::versioned::{
    ReadAwareVersionedModel, VersionedInput, VersionedModel, VersionedOutput,
};
use porcupine::{Limits, Operation, Verdict};

use crate::clients::{self, Calls, CheckedPage, Frame};

/// A clerk and its connections.
pub type Client<C> = clients::Client<C, VersionedCalls>;

/// A cluster of key/value servers, with a factory for its clerks.
pub type Harness<N, C> = clients::Harness<N, C, VersionedCalls>;

/// The calls of these labs: get, and put with a version.
#[derive(Default)]
pub struct VersionedCalls;

impl Calls for VersionedCalls {
    type Input = VersionedInput;
    type Output = VersionedOutput;

    /// A repeated put finds a new version, and gets an error.
    const KNOWS_REPEATS: bool = false;

    fn key_of(input: &VersionedInput) -> Option<String> {
        Some(input.key().to_string())
    }

    fn check(history: &[Operation<VersionedInput, VersionedOutput>], limits: Limits) -> Verdict {
        ReadAwareVersionedModel::check(history, limits)
    }

    fn page(
        history: &[Operation<VersionedInput, VersionedOutput>],
        limits: Limits,
        frame: &Frame,
    ) -> CheckedPage {
        frame.checked_page(
            &VersionedModel,
            || ReadAwareVersionedModel::of(history),
            history,
            limits,
        )
    }
}
