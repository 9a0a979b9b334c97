//! Checks that a value contains each element that clients appended, once and in order.

use std::fmt::Write;

use record::{SuspectWrite, WriteRole};

use crate::{finding, raise};

/// Returns the `j`-th element that client `client` appends: `x <client> <j> y`.
pub(super) fn element(client: usize, j: usize) -> String {
    format!("x {client} {j} y")
}

/// Returns the position and number of each of a client's elements in `value`, in order.
///
/// Each element has exactly one `x`, at its start, so one scan finds them all.
fn find_elements(client: usize, value: &str) -> impl Iterator<Item = (usize, usize)> {
    let mut head = String::new();
    write!(head, "x {client} ").expect("a write to a string cannot fail");
    value.match_indices('x').filter_map(move |(position, _)| {
        let rest = value[position..].strip_prefix(head.as_str())?;
        let (number, _) = rest.split_once(" y")?;
        // `parse` also accepts "007" and "+7", but no element contains such numbers.
        let is_plain = number == "0" || !number.starts_with(['0', '+']);
        let j = number.parse().ok().filter(|_| is_plain)?;
        Some((position, j))
    })
}

/// Checks that a value contains a client's first `count` elements, once each and in order.
///
/// # Panics
///
/// If an element is missing, duplicated or out of order.
#[track_caller]
pub fn check_clnt_appends(client: usize, value: &str, count: usize) {
    let mut positions: Vec<Option<usize>> = vec![None; count];
    for (position, j) in find_elements(client, value).filter(|&(_, j)| j < count) {
        if positions[j].replace(position).is_some() {
            fail_at_element(WriteRole::Repeated, client, j, value);
        }
    }
    let mut last = None;
    for (j, position) in positions.into_iter().enumerate() {
        if position.is_none() {
            fail_at_element(WriteRole::Missing, client, j, value);
        } else if position <= last {
            fail_at_element(WriteRole::Involved, client, j, value);
        }
        last = position;
    }
}

/// Fails the test, and names the write of the element, so that the report follows it.
#[track_caller]
fn fail_at_element(role: WriteRole, client: usize, j: usize, value: &str) -> ! {
    let element = element(client, j);
    // The tester groups failures by the line of their finding, so each mistake has its own.
    let (mistake, finding) = match role {
        WriteRole::Repeated => ("duplicate", finding!(WrongResult)),
        WriteRole::Missing => ("missing", finding!(WrongResult)),
        _ => ("wrong order for", finding!(WrongResult)),
    };
    let mut finding = finding.client(&client).expected(&element).found(value);
    finding.writes.push(SuspectWrite::new(None, &element, role));
    let subject = format!("element {element:?} of client {client}");
    raise(finding, format!("{mistake} {subject} in append result:\n{value}"))
}

/// Runs [`check_clnt_appends`] for each client `i`, with `counts[i]` elements.
///
/// # Panics
///
/// As for [`check_clnt_appends`].
#[track_caller]
pub fn check_concurrent_appends(value: &str, counts: &[usize]) {
    for (client, &count) in counts.iter().enumerate() {
        check_clnt_appends(client, value, count);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elements_of_other_clients_are_ignored() {
        check_concurrent_appends("x 0 0 yx 1 0 yx 0 1 yx 11 0 y", &[2, 1]);
        check_clnt_appends(1, "", 0);
        check_clnt_appends(0, "x 0 0 yx 0 1 yx 0 2 y", 2);
    }

    #[test]
    #[should_panic(expected = "missing element \"x 0 1 y\" of client 0")]
    fn lost_element_is_detected() {
        check_clnt_appends(0, "x 0 0 yx 0 2 yx 0 11 yx 0 1", 3);
    }

    #[test]
    #[should_panic(expected = "duplicate element \"x 0 1 y\"")]
    fn duplicate_element_is_detected() {
        check_clnt_appends(0, "x 0 0 yx 0 1 yx 0 1 y", 2);
    }

    #[test]
    #[should_panic(expected = "wrong order for element \"x 3 1 y\"")]
    fn wrong_order_is_detected() {
        check_clnt_appends(3, "x 3 1 yx 3 0 y", 2);
    }
}
