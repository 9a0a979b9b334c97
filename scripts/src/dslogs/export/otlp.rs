//! Spans in the JSON of the OpenTelemetry protocol (OTLP).
//!
//! The run is one trace. Its root span has a child for each call, and the call has a
//! child for the work of the server. Other events belong to the root span.

use std::io::{self, Write};

use serde_json::{Value, json};

use super::calls::{Call, Excerpt, What};
use crate::dslogs::bundle::Bundle;

/// The id of the only trace. It must have 32 hexadecimal digits, not all zero.
const TRACE: &str = "00000000000000000000000000000001";

/// The id of the root span. The spans of call `n` have the ids `2n` and `2n + 1`.
const ROOT: u64 = 1;

/// The kinds of spans in the protocol.
const INTERNAL: u32 = 1;
const SERVER: u32 = 2;
const CLIENT: u32 = 3;

/// The code of an error in the protocol.
const ERROR: u32 = 2;

/// Writes a run as one request of the protocol.
pub(super) fn write(bundle: &Bundle, run: &Excerpt, out: &mut impl Write) -> io::Result<()> {
    let mut spans = vec![root(bundle, run)];
    for (&number, call) in &run.calls {
        spans.push(caller(number, call));
        spans.extend(handler(number, call));
    }
    let resource = json!({ "attributes": [attribute("service.name", "labs")] });
    let scope = json!({ "scope": { "name": "dslogs" }, "spans": spans });
    let request = json!({ "resourceSpans": [{ "resource": resource, "scopeSpans": [scope] }] });
    serde_json::to_writer(&mut *out, &request)?;
    writeln!(out)
}

fn root(bundle: &Bundle, run: &Excerpt) -> Value {
    let events = run.steps.iter().filter_map(|step| match &step.what {
        What::Other(text) => Some(json!({
            "timeUnixNano": step.t.to_string(),
            "name": text,
            "attributes": [attribute("host", &step.host)],
        })),
        _ => None,
    });
    let events: Vec<Value> = events.collect();
    let (first, last) = (run.steps.first(), run.steps.last());
    let times = [first, last].map(|step| step.map_or(0, |step| step.t));
    let mut root = span(ROOT, None, INTERNAL, &bundle.title(), times);
    root["events"] = json!(events);
    root["status"] = json!({ "code": ERROR, "message": bundle.message() });
    root
}

/// The span of a call at its caller.
fn caller(number: u64, call: &Call) -> Value {
    let mut span = span(2 * number, Some(ROOT), CLIENT, call.name(), [call.sent, call.last()]);
    span["attributes"] = json!([
        attribute("host", &call.from),
        attribute("peer", call.to.as_deref().unwrap_or("none")),
        attribute("request", &call.request),
        attribute("reply", &call.reply),
        attribute("outcome", call.outcome()),
    ]);
    if call.outcome() != "answered" {
        span["status"] = json!({ "code": ERROR, "message": call.outcome() });
    }
    span
}

/// The span of a call at its server, up to the last event that the handler records.
fn handler(number: u64, call: &Call) -> Option<Value> {
    let mut span = span(2 * number + 1, Some(2 * number), SERVER, call.name(), call.handled?);
    span["attributes"] = json!([attribute("host", call.to.as_deref().unwrap_or("none"))]);
    Some(span)
}

fn span(id: u64, parent: Option<u64>, kind: u32, name: &str, [start, end]: [u64; 2]) -> Value {
    let id_text = |id: u64| format!("{id:016x}");
    json!({
        "traceId": TRACE,
        "spanId": id_text(id),
        "parentSpanId": parent.map_or(String::new(), id_text),
        "name": name,
        "kind": kind,
        // The protocol has strings here, because JSON readers may round large numbers.
        "startTimeUnixNano": start.to_string(),
        "endTimeUnixNano": end.to_string(),
    })
}

fn attribute(key: &str, value: &str) -> Value {
    json!({ "key": key, "value": { "stringValue": value } })
}
