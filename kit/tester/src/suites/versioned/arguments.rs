//! Legal arguments that programs seldom use.

use super::calls::Client;
use super::clerk::{Clerk, KvError};
use crate::{ensure, ensure_eq};

/// Checks that an empty string is a key and a value like every other, and that a put
/// changes nothing if it names a version that the key does not have yet. The keys "" and
/// "k" must not exist.
#[track_caller]
pub fn check_unusual_arguments<C: Clerk>(client: &Client<C>) {
    for key in ["", "k"] {
        for version in [1, 2, u64::MAX] {
            let result = client.put(key, "early", version);
            ensure_eq!(
                result,
                Err(KvError::NoKey),
                WrongResult { key },
                "put({key:?}, .., {version})"
            );
        }
        ensure_eq!(client.put(key, "", 0), Ok(()), WrongResult { key }, "put({key:?}, .., 0)");
        for version in [2, 3, u64::MAX] {
            let result = client.put(key, "early", version);
            // The clerk may have sent the put to more than one server.
            let is_refused = matches!(result, Err(KvError::WrongVersion | KvError::Maybe));
            ensure!(
                is_refused,
                WrongResult { key, found: result },
                "put({key:?}, .., {version}) returns {result:?} at version 1"
            );
        }
        client.check(key, "", 1);
    }
}
