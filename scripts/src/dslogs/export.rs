//! Writes the trace of a bundle in the formats of other viewers: `--export`.
//!
//! `export/calls.rs` finds the calls and the other events of a trace. Each format has
//! its own file. `docs/dslogs.md` says how to open the results.

mod calls;
mod otlp;
mod perfetto;
mod shiviz;

use std::io::Write;

use clap::ValueEnum;

use super::bundle::Bundle;
use super::error::Error;
use calls::SubTrace;

/// A format of another viewer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// A trace for ui.perfetto.dev, in protobuf
    Perfetto,
    /// A log with vector clocks for ShiViz
    Shiviz,
    /// Spans in the JSON of the OpenTelemetry protocol, for example for Jaeger
    OtlpJson,
    /// The page timeline.html, for a bundle without one; always the whole run
    Timeline,
}

/// Exports the events whose time in nanoseconds `wanted` accepts. The HTML timeline always covers
/// the whole run.
pub(super) fn export(
    format: Format,
    bundle: &Bundle,
    wanted: impl Fn(u64) -> bool,
    out: &mut impl Write,
) -> Result<(), Error> {
    let run = || {
        let no_trace = "the bundle has no trace; in real time, only MapReduce jobs have one";
        let trace = bundle.open_trace().map_err(Error::Input)?;
        let trace = trace.ok_or_else(|| Error::NotFound(no_trace.to_owned()))?;
        SubTrace::read(trace, wanted).map_err(Error::Input)
    };
    let written = match format {
        Format::Perfetto => perfetto::write(&run()?, out),
        Format::Shiviz => shiviz::write(&run()?, out),
        Format::OtlpJson => otlp::write(bundle, &run()?, out),
        Format::Timeline => timeline::Page::read(bundle.folder()).map_err(Error::Input)?.write(out),
    };
    written.map_err(Error::Output)
}

#[cfg(test)]
pub(crate) mod tests {
    /// S1 calls S0, which votes; the reply to a second call is lost.
    pub(crate) const SAMPLE_TRACE: &str = r#"
{"t":1000,"thread":1,"name":"S1 \"x\"","server":1,"kind":"send","end":1,"call":1,"bytes":9,"to":0}
{"t":1000,"thread":1,"server":1,"kind":"request","call":1,"text":"Raft.RequestVote {\"term\":1}"}
{"t":2000,"thread":2,"server":0,"kind":"deliver","to":0,"call":1,"bytes":9}
{"t":2500,"thread":2,"server":0,"kind":"role","term":1,"role":"follower","vote":1}
{"t":3000,"thread":2,"server":0,"kind":"response","call":1,"text":"true"}
{"t":3200,"thread":1,"server":1,"kind":"reply","end":1,"call":1,"bytes":1,"to":0}
{"t":4000,"thread":3,"name":"clerk","server":null,"kind":"send","end":2,"call":2,"bytes":9,"to":1}
{"t":5000,"thread":4,"server":1,"kind":"deliver","to":1,"call":2,"bytes":9}
{"t":5200,"thread":4,"server":1,"kind":"response","call":2,"text":"7"}
{"t":6000,"thread":3,"name":"clerk","server":null,"kind":"drop_reply","end":2,"call":2,"bytes":1,"to":1}
{"t":7000,"thread":0,"server":null,"kind":"crash","peer":0}
{"t":7000,"thread":0,"server":null,"ki"#;
}
