//! Removes what terminals, CI and containers add to the lines of a program.

use std::borrow::Cow;

use crate::text::MARK;

const ESCAPE: u8 = 0x1b;

/// Returns the rest of a line after one kind of prefix.
type Prefix = fn(&[u8]) -> Option<&[u8]>;

const PREFIXES: [Prefix; 4] = [after_mark, after_time, after_step, after_container];

/// Returns a line as its program has printed it, apart from spaces at its start.
///
/// Removes colours, the times of GitHub, GitLab, Jenkins and `docker logs -t`, the job and step of
/// `gh run view --log`, and the container of `docker compose` and `kubectl logs --prefix`. Colours
/// between double quotes stay, because they may be a part of a value.
pub fn undecorated(line: &[u8]) -> Cow<'_, [u8]> {
    if line.contains(&ESCAPE) || line.contains(&b'^') {
        Cow::Owned(without_prefixes(&without_colours(line)).to_vec())
    } else {
        Cow::Borrowed(without_prefixes(line))
    }
}

fn without_colours(mut line: &[u8]) -> Vec<u8> {
    let mut plain = Vec::with_capacity(line.len());
    let mut is_quoted = false;
    while let [first, rest @ ..] = line {
        if !is_quoted && let Some(rest) = after_colour(line) {
            line = rest;
            continue;
        }
        is_quoted ^= *first == b'"';
        let is_pair = is_quoted && *first == b'\\' && !rest.is_empty();
        let (taken, rest) = line.split_at(1 + usize::from(is_pair));
        plain.extend_from_slice(taken);
        line = rest;
    }
    plain
}

/// Skips `ESC[1;31m`, and what `grep` and `tput` print with it: `ESC[K` and `ESC(B`. The program
/// `gh` prints `^[` for `ESC`.
fn after_colour(text: &[u8]) -> Option<&[u8]> {
    let sequence = text.strip_prefix(&[ESCAPE]).or_else(|| text.strip_prefix(b"^["))?;
    let Some(numbers) = sequence.strip_prefix(b"[") else { return sequence.strip_prefix(b"(B") };
    let rest = after_all(numbers, |byte| byte.is_ascii_digit() || b";:".contains(&byte));
    rest.strip_prefix(b"m").or_else(|| rest.strip_prefix(b"K"))
}

fn without_prefixes(mut line: &[u8]) -> &[u8] {
    while let Some(rest) = PREFIXES.iter().find_map(|after| after(line)) {
        line = rest;
    }
    line
}

/// Files that were joined have a mark at the start of each part.
fn after_mark(line: &[u8]) -> Option<&[u8]> {
    line.strip_prefix(MARK)
}

/// Skips `2024-01-31T23:59:59.1234567Z `, also in brackets. GitLab adds its stream: `01O `.
fn after_time(line: &[u8]) -> Option<&[u8]> {
    let time = line.strip_prefix(b"[").unwrap_or(line);
    let fraction = after_pattern(time, b"####-##-##T##:##:##")?;
    let rest = after_all(fraction, |byte| byte.is_ascii_digit() || b".,:+-Z]".contains(&byte));
    let rest = after_space(rest)?;
    after_pattern(rest, b"##O ").or_else(|| after_pattern(rest, b"##E ")).or(Some(rest))
}

/// Skips the job and the step of `gh run view --log`, each with a tab, and the time after them.
fn after_step(line: &[u8]) -> Option<&[u8]> {
    let rest = line.splitn(3, |&byte| byte == b'\t').nth(2)?;
    after_time(after_mark(rest).unwrap_or(rest))
}

/// Skips `raft-1  | ` and `[pod/raft-1/test] `.
fn after_container(line: &[u8]) -> Option<&[u8]> {
    let is_of_name = |byte: u8| byte.is_ascii_alphanumeric() || b"_-./".contains(&byte);
    if let Some(pod) = line.strip_prefix(b"[pod/") {
        return after_space(after_all(pod, is_of_name).strip_prefix(b"]")?);
    }
    line.first().filter(|first| first.is_ascii_alphanumeric())?;
    let padding = after_all(line, is_of_name).strip_prefix(b" ")?;
    after_space(after_all(padding, |byte| byte == b' ').strip_prefix(b"|")?)
}

/// Skips the space after a prefix. An empty line may lack it.
fn after_space(text: &[u8]) -> Option<&[u8]> {
    text.strip_prefix(b" ").or_else(|| text.trim_ascii().is_empty().then_some(text))
}

/// Skips a pattern, in which `#` is any digit.
fn after_pattern<'a>(text: &'a [u8], pattern: &[u8]) -> Option<&'a [u8]> {
    let (start, rest) = text.split_at_checked(pattern.len())?;
    let fits = |(byte, wanted): (&u8, &u8)| match wanted {
        b'#' => byte.is_ascii_digit(),
        _ => byte == wanted,
    };
    start.iter().zip(pattern).all(fits).then_some(rest)
}

fn after_all(text: &[u8], is_skipped: impl Fn(u8) -> bool) -> &[u8] {
    &text[text.iter().take_while(|&&byte| is_skipped(byte)).count()..]
}
