//! Exports a trace as spans in the JSON encoding of the OpenTelemetry protocol (OTLP).
//!
//! The run is one trace. Its root span has a child for each call, and the call has a
//! child for the work of the server. Other events belong to the root span.
//!
//! A collector joins all spans with the same trace id, and its search shows recent traces. So
//! each export has its own id, and the run ends when its bundle was written.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Write};

use record::trace::End;
use serde_json::{Value, json};

use super::calls::{Call, StepKind, SubTrace};
use crate::dslogs::bundle::Bundle;

/// The id of the root span. The spans of call `n` have the ids `2n + 2` and `2n + 3`, because
/// no span may have the id 0.
const ROOT_SPAN_ID: u64 = 1;

const KIND_INTERNAL: u32 = 1;
const KIND_SERVER: u32 = 2;
const KIND_CLIENT: u32 = 3;

const STATUS_ERROR: u32 = 2;

/// Writes a run as one OTLP export request.
pub(super) fn write(bundle: &Bundle, run: &SubTrace, out: &mut impl Write) -> io::Result<()> {
    let trace = Trace::new(bundle, run);
    let mut spans = vec![trace.root_span(bundle, run)];
    for (&number, call) in &run.calls {
        let id = number.wrapping_mul(2).wrapping_add(2);
        spans.push(trace.client_span(id, call));
        spans.extend(trace.server_span(id, call));
    }
    let resource = json!({ "attributes": [attribute("service.name", "labs")] });
    let scope = json!({ "scope": { "name": "dslogs" }, "spans": spans });
    let request = json!({ "resourceSpans": [{ "resource": resource, "scopeSpans": [scope] }] });
    serde_json::to_writer(&mut *out, &request)?;
    writeln!(out)
}

/// The data that all spans share.
struct Trace {
    /// 32 hexadecimal digits.
    id: String,
    /// When the run began, in nanoseconds since 1970.
    start_nanos: u64,
    /// The times of the first and the last step, in nanoseconds of the run.
    times: [u64; 2],
}

impl Trace {
    fn new(bundle: &Bundle, run: &SubTrace) -> Trace {
        let times =
            [run.steps.first(), run.steps.last()].map(|step| step.map_or(0, |step| step.nanos));
        let start_nanos = bundle.start_nanos(times[1]);
        let half = |salt: u8| {
            let mut hasher = DefaultHasher::new();
            (salt, start_nanos, times, run.steps.len(), bundle.header()).hash(&mut hasher);
            hasher.finish()
        };
        Trace { id: format!("{:016x}{:016x}", half(0), half(1)), start_nanos, times }
    }

    fn root_span(&self, bundle: &Bundle, run: &SubTrace) -> Value {
        let events = run.steps.iter().filter_map(|step| match &step.kind {
            StepKind::Other(text) => Some(json!({
                "timeUnixNano": self.format_time(step.nanos),
                "name": text,
                "attributes": [attribute("host", &step.host)],
            })),
            _ => None,
        });
        let mut root = self.span(ROOT_SPAN_ID, None, KIND_INTERNAL, &bundle.title(), self.times);
        root["events"] = events.collect();
        if !bundle.has_passed() {
            root["status"] = json!({ "code": STATUS_ERROR, "message": bundle.failure_message() });
        }
        root
    }

    fn client_span(&self, id: u64, call: &Call) -> Value {
        let mut span =
            self.span(id, Some(ROOT_SPAN_ID), KIND_CLIENT, call.name(), call.time_span());
        span["attributes"] = json!([
            attribute("host", &call.from),
            attribute("peer", call.to.as_deref().unwrap_or("none")),
            attribute("request", &call.recorded.request),
            attribute("reply", &call.recorded.reply),
            attribute("outcome", call.outcome()),
        ]);
        if call.recorded.end != Some(End::Answered) {
            span["status"] = json!({ "code": STATUS_ERROR, "message": call.outcome() });
        }
        span
    }

    /// The span of a call at its server, up to the last event that the handler records.
    fn server_span(&self, caller: u64, call: &Call) -> Option<Value> {
        let mut span =
            self.span(caller + 1, Some(caller), KIND_SERVER, call.name(), call.handler_times?);
        span["attributes"] = json!([attribute("host", call.to.as_deref().unwrap_or("none"))]);
        Some(span)
    }

    fn span(&self, id: u64, parent: Option<u64>, kind: u32, name: &str, times: [u64; 2]) -> Value {
        let id_text = |id: u64| format!("{id:016x}");
        json!({
            "traceId": self.id,
            "spanId": id_text(id),
            "parentSpanId": parent.map_or_default(id_text),
            "name": name,
            "kind": kind,
            "startTimeUnixNano": self.format_time(times[0]),
            "endTimeUnixNano": self.format_time(times[1]),
        })
    }

    /// OTLP encodes times as strings, because JSON readers may round large numbers.
    fn format_time(&self, t: u64) -> String {
        self.start_nanos.saturating_add(t).to_string()
    }
}

fn attribute(key: &str, value: &str) -> Value {
    json!({ "key": key, "value": { "stringValue": value } })
}
