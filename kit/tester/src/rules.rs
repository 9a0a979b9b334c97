//! The numbered rules of the labs.

pub(crate) mod chapter;
