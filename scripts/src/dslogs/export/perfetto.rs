//! Exports a trace in Perfetto's protobuf format.
//!
//! Each host has a track for its events. Calls that overlap need tracks of their own,
//! because slices on one track must nest. Arrows lead from a call to its handler.

mod messages;

use std::collections::BTreeMap;
use std::io::{self, Write};

use super::calls::{StepKind, SubTrace};
use messages::{DebugAnnotation, TracePacket, TrackDescriptor, TrackEvent};

/// The values of `TrackEvent.type`.
const SLICE_BEGIN: i32 = 1;
const SLICE_END: i32 = 2;
const INSTANT: i32 = 3;

/// Writes the calls and the other events of a run.
pub(super) fn write(run: &SubTrace, out: &mut impl Write) -> io::Result<()> {
    out.write_all(&messages::encode_trace(&packets(run)))
}

fn packets(run: &SubTrace) -> Vec<TracePacket> {
    let mut tracks = Tracks::default();
    for step in &run.steps {
        if let StepKind::Other(text) = &step.kind {
            let track = tracks.host_track(&step.host);
            tracks.add_event(step.nanos, INSTANT, track, named_event(text));
        }
    }
    for (&number, call) in &run.calls {
        let handler = TrackEvent { flow_ids: vec![number], ..named_event(call.name()) };
        let about = [
            ("request", &*call.recorded.request),
            ("reply", &call.recorded.reply),
            ("outcome", call.outcome()),
        ];
        let caller =
            TrackEvent { debug_annotations: about.map(annotation).into(), ..handler.clone() };
        tracks.add_slice(&call.from, "calls", call.time_span(), caller);
        if let (Some(times), Some(server)) = (call.handler_times, &call.to) {
            tracks.add_slice(server, "handlers", times, handler);
        }
    }
    tracks.packets.sort_by_key(|packet| packet.timestamp);
    tracks.packets
}

fn named_event(name: &str) -> TrackEvent {
    TrackEvent { name: Some(name.to_owned()), ..TrackEvent::default() }
}

fn annotation((name, text): (&str, &str)) -> DebugAnnotation {
    DebugAnnotation { name: Some(name.to_owned()), string_value: Some(text.to_owned()) }
}

/// The tracks and the packets so far.
#[derive(Default)]
struct Tracks {
    packets: Vec<TracePacket>,
    last_id: u64,
    host_tracks: BTreeMap<String, u64>,
    /// For each host and kind of slice: the track ids, each with the end time of its last slice.
    slice_tracks: BTreeMap<(String, &'static str), Vec<(u64, u64)>>,
}

impl Tracks {
    fn new_track(&mut self, name: &str, parent: Option<u64>) -> u64 {
        self.last_id += 1;
        let (uuid, name) = (Some(self.last_id), Some(name.to_owned()));
        let track_descriptor = Some(TrackDescriptor { uuid, name, parent_uuid: parent });
        self.packets.push(TracePacket { track_descriptor, ..packet() });
        self.last_id
    }

    fn host_track(&mut self, host: &str) -> u64 {
        if let Some(&track) = self.host_tracks.get(host) {
            return track;
        }
        let track = self.new_track(host, None);
        self.host_tracks.insert(host.to_owned(), track);
        track
    }

    /// Returns a track of the host that has no slice between these times.
    fn reserve_track(&mut self, host: &str, kind: &'static str, [start, end]: [u64; 2]) -> u64 {
        let tracks = self.slice_tracks.entry((host.to_owned(), kind)).or_default();
        if let Some((track, last)) = tracks.iter_mut().find(|(_, last)| *last < start) {
            *last = end;
            return *track;
        }
        let parent = self.host_track(host);
        let track = self.new_track(kind, Some(parent));
        self.slice_tracks.entry((host.to_owned(), kind)).or_default().push((track, end));
        track
    }

    fn add_slice(&mut self, host: &str, kind: &'static str, times: [u64; 2], event: TrackEvent) {
        let track = self.reserve_track(host, kind, times);
        self.add_event(times[0], SLICE_BEGIN, track, event);
        self.add_event(times[1], SLICE_END, track, TrackEvent::default());
    }

    fn add_event(&mut self, t: u64, kind: i32, track: u64, event: TrackEvent) {
        let event = TrackEvent { r#type: Some(kind), track_uuid: Some(track), ..event };
        self.packets.push(TracePacket { timestamp: Some(t), track_event: Some(event), ..packet() });
    }
}

/// Returns an empty packet. All packets belong to one sequence.
fn packet() -> TracePacket {
    TracePacket { trusted_packet_sequence_id: Some(1), ..TracePacket::default() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dslogs::export::tests::SAMPLE_TRACE;

    #[test]
    fn slices_of_a_track_do_not_overlap() {
        let run =
            SubTrace::read(SAMPLE_TRACE.as_bytes(), |_| true).expect("the trace is in memory");
        let packets = packets(&run);
        let mut open = BTreeMap::new();
        for event in packets.iter().filter_map(|packet| packet.track_event.as_ref()) {
            let depth: &mut i32 = open.entry(event.track_uuid).or_default();
            *depth += match event.r#type {
                Some(SLICE_BEGIN) => 1,
                Some(SLICE_END) => -1,
                _ => 0,
            };
            assert!((0..=1).contains(depth), "{event:?}");
        }
        assert!(open.values().all(|&depth| depth == 0));
        let descriptors = packets.iter().filter_map(|packet| packet.track_descriptor.as_ref());
        let names: Vec<_> = descriptors.filter_map(|track| track.name.as_deref()).collect();
        assert_eq!(names, ["S0", "S1", "calls", "handlers", "clerk", "calls", "handlers"]);
    }
}
