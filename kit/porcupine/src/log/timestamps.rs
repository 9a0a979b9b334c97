//! Assigns a timestamp to each event of a history file.

use super::LogError;
use super::event::Event;
use super::value::Value;

/// Returns each event's `:time` if all are integers, and otherwise its line number. Events on the
/// same line get consecutive numbers.
pub(super) fn assign(events: &[Event]) -> Result<Vec<i64>, LogError> {
    if let Some(times) = events.iter().map(|event| event.time.as_integer()).collect() {
        return Ok(times);
    }
    let is_unknown = |event: &&Event| {
        event.time != Value::Nil && numeric_time(event).is_none() && sortable_date(event).is_none()
    };
    if let Some(event) = events.iter().find(is_unknown) {
        return Err(event.error(format!("the :time {} is not a number or a date", event.time)));
    }
    let backwards =
        first_decrease(events, numeric_time).or_else(|| first_decrease(events, sortable_date));
    if let Some(event) = backwards {
        let what = "the :time goes backwards: sort the events, or give each a whole number";
        return Err(event.error(what.to_owned()));
    }
    if let Some(event) = first_decrease(events, |event| event.index) {
        return Err(event.error("the :index goes backwards: sort the events".to_owned()));
    }
    let mut time = 0;
    let next = |event: &Event| {
        time = i64::max(time + 1, event.line as i64);
        time
    };
    Ok(events.iter().map(next).collect())
}

fn numeric_time(event: &Event) -> Option<f64> {
    let whole = event.time.as_integer().map(|time| time as f64);
    whole.or_else(|| event.time.as_name()?.parse().ok()).filter(|time| time.is_finite())
}

/// Returns a date like `2024-01-31T23:59:59.5Z` in a form that sorts correctly within a time zone.
fn sortable_date<'e>(event: &'e Event) -> Option<&'e str> {
    let text = event.time.as_name()?;
    let is_date = matches!(text.as_bytes(), [_, _, _, _, b'-', _, _, b'-', ..]);
    is_date.then(|| text.trim_end_matches('Z'))
}

/// Returns the first event whose measure is less than the measure before it.
fn first_decrease<'e, 'a, T: PartialOrd>(
    events: &'e [Event<'a>],
    measure: impl Fn(&'e Event<'a>) -> Option<T>,
) -> Option<&'e Event<'a>> {
    let measured = || events.iter().filter_map(|event| Some((event, measure(event)?)));
    let mut steps = measured().zip(measured().skip(1));
    steps.find(|((_, before), (_, after))| after < before).map(|(_, (event, _))| event)
}
