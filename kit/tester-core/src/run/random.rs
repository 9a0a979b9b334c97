//! Generates random strings like those of MIT's Go tests.

/// The alphabet of URL-safe base64: one character for each value of six bits.
const BASE64: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/// Returns a random string of `length` characters of URL-safe base64, made from
/// numbers of [`labrt::rng()`].
pub fn randstring(length: usize) -> String {
    labrt::rng().text(BASE64, length)
}

/// Returns a random value for a key: `length` ASCII letters, made from numbers
/// of [`labrt::rng()`].
pub fn rand_value(length: usize) -> String {
    labrt::rand_value(length)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_have_the_requested_length_and_alphabet() {
        for length in [0, 1, 9, 10, 11, 20, 5000] {
            let text = randstring(length);
            assert_eq!(text.len(), length);
            assert!(text.bytes().all(|byte| BASE64.contains(&byte)), "{text}");
        }
    }

    #[test]
    fn two_strings_differ() {
        assert_ne!(randstring(20), randstring(20));
    }
}
