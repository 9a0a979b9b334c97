//! Tests a versioned key/value service with legal but unusual keys, values and versions.

use super::clerk::{Clerk, KvError};
use super::history::Client;
use crate::{ensure, ensure_eq};

/// Checks that the empty string is a valid key and value, and that a put with a future version
/// changes nothing. The keys "" and "k" must not exist.
#[track_caller]
pub fn check_unusual_arguments<C: Clerk>(client: &Client<C>) {
    for key in ["", "k"] {
        for version in [1, 2, u64::MAX] {
            let result = client.put(key, "early", version);
            ensure_eq!(
                result,
                Err(KvError::NoKey),
                WrongResult { key },
                "put({key:?}, .., {version}) of a key that does not exist"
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
                "put({key:?}, .., {version}) of a key with version 1: expected WrongVersion or \
                 Maybe, received {result:?}"
            );
        }
        client.check(key, "", 1);
    }
}
