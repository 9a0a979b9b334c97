//! Deprecated names from earlier releases. `docs/upgrading.md` explains why they remain.

#[doc(hidden)]
#[deprecated = "use `ConnectionError`"]
pub type Broken = crate::ConnectionError;

#[cfg(test)]
#[expect(deprecated)]
mod tests {
    use crate::{Broken, ConnectionError};

    #[test]
    fn the_old_names_work() {
        assert!(matches!(ConnectionError::Closed, Broken::Closed));
    }
}
