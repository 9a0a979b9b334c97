//! Strips colour codes, and the prefixes that CI systems and containers add, from log lines.

use std::borrow::Cow;

const ESCAPE: u8 = 0x1b;

/// Returns the rest of a line after one kind of prefix.
type PrefixParser = fn(&[u8]) -> Option<&[u8]>;

const PREFIX_PARSERS: [PrefixParser; 4] = [skip_bom, skip_timestamp, skip_ci_step, skip_container];

/// Returns a log line as it was originally printed, apart from leading spaces.
///
/// Removes colours, the times of GitHub, GitLab, Jenkins and `docker logs -t`, the job and step of
/// `gh run view --log`, and the container of `docker compose` and `kubectl logs --prefix`. Other
/// control sequences, such as `ESC[2J`, go with the colours. All stay between double quotes, because
/// they may be a part of a value.
pub fn undecorated(line: &[u8]) -> Cow<'_, [u8]> {
    // A different sequence, such as `ESC]`, would swallow the rest of the line.
    let begins_colour = |part: &[u8]| matches!(part.first(), Some(b'[' | b'('));
    if line.contains(&ESCAPE) && line.split(|&byte| byte == ESCAPE).skip(1).all(begins_colour) {
        Cow::Owned(without_prefixes(&without_colours(line)).to_vec())
    } else {
        Cow::Borrowed(without_prefixes(line))
    }
}

fn without_colours(line: &[u8]) -> Vec<u8> {
    let mut plain = Vec::new();
    let mut is_quoted = false;
    for part in line.split_inclusive(|&byte| byte == b'"') {
        if is_quoted {
            plain.extend_from_slice(part);
        } else {
            // anstream would drop bytes that are not UTF-8.
            for chunk in part.utf8_chunks() {
                plain.extend(anstream::adapter::strip_str(chunk.valid()).flat_map(str::bytes));
                plain.extend_from_slice(chunk.invalid());
            }
        }
        let backslashes = part.iter().rev().skip(1).take_while(|&&byte| byte == b'\\').count();
        is_quoted ^= backslashes % 2 == 0;
    }
    plain
}

fn without_prefixes(mut line: &[u8]) -> &[u8] {
    while let Some(rest) = PREFIX_PARSERS.iter().find_map(|skip| skip(line)) {
        line = rest;
    }
    line
}

/// Skips a byte order mark. Concatenated files have one at the start of each part.
fn skip_bom(line: &[u8]) -> Option<&[u8]> {
    line.strip_prefix("\u{feff}".as_bytes())
}

/// Skips `2024-01-31T23:59:59.1234567Z `, also in brackets. GitLab adds its stream: `01O `.
fn skip_timestamp(line: &[u8]) -> Option<&[u8]> {
    let time = line.trim_prefix(b"[");
    let fraction = skip_pattern(time, b"####-##-##T##:##:##")?;
    let rest = skip_while(fraction, |byte| byte.is_ascii_digit() || b".,:+-Z]".contains(&byte));
    let rest = skip_space(rest)?;
    skip_pattern(rest, b"##O ").or_else(|| skip_pattern(rest, b"##E ")).or(Some(rest))
}

/// Skips the job and the step of `gh run view --log`, each with a tab, and the time after them.
fn skip_ci_step(line: &[u8]) -> Option<&[u8]> {
    let rest = line.splitn(3, |&byte| byte == b'\t').nth(2)?;
    skip_timestamp(skip_bom(rest).unwrap_or(rest))
}

/// Skips `raft-1  | ` and `[pod/raft-1/test] `.
fn skip_container(line: &[u8]) -> Option<&[u8]> {
    let is_name_byte = |byte: u8| byte.is_ascii_alphanumeric() || b"_-./".contains(&byte);
    if let Some(pod) = line.strip_prefix(b"[pod/") {
        return skip_space(skip_while(pod, is_name_byte).strip_prefix(b"]")?);
    }
    line.first().filter(|first| first.is_ascii_alphanumeric())?;
    let padding = skip_while(line, is_name_byte).strip_prefix(b" ")?;
    skip_space(skip_while(padding, |byte| byte == b' ').strip_prefix(b"|")?)
}

/// Skips the space after a prefix. An empty line may lack it.
fn skip_space(text: &[u8]) -> Option<&[u8]> {
    text.strip_prefix(b" ").or_else(|| text.trim_ascii().is_empty().then_some(text))
}

/// Skips a pattern, in which `#` is any digit.
fn skip_pattern<'a>(text: &'a [u8], pattern: &[u8]) -> Option<&'a [u8]> {
    let (start, rest) = text.split_at_checked(pattern.len())?;
    let fits = |(byte, wanted): (&u8, &u8)| match wanted {
        b'#' => byte.is_ascii_digit(),
        _ => byte == wanted,
    };
    start.iter().zip(pattern).all(fits).then_some(rest)
}

fn skip_while(text: &[u8], is_skipped: impl Fn(u8) -> bool) -> &[u8] {
    &text[text.iter().take_while(|&&byte| is_skipped(byte)).count()..]
}
