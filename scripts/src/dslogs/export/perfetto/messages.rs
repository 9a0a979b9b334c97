//! The few messages and fields of `perfetto_trace.proto` that the export needs.
//!
//! They are encoded by hand, because prost's derive macro would lengthen the first build of dslogs
//! by a third. An optional field is encoded as a repeated one, which gives the same bytes.

use prost::encoding::{bytes, fixed64, int32, string, uint32, uint64};

#[derive(Default)]
pub(super) struct TracePacket {
    pub(super) timestamp: Option<u64>,
    pub(super) trusted_packet_sequence_id: Option<u32>,
    pub(super) track_event: Option<TrackEvent>,
    pub(super) track_descriptor: Option<TrackDescriptor>,
}

pub(super) struct TrackDescriptor {
    pub(super) uuid: Option<u64>,
    pub(super) name: Option<String>,
    pub(super) parent_uuid: Option<u64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct TrackEvent {
    pub(super) debug_annotations: Vec<DebugAnnotation>,
    pub(super) r#type: Option<i32>,
    pub(super) track_uuid: Option<u64>,
    pub(super) name: Option<String>,
    pub(super) flow_ids: Vec<u64>,
}

#[derive(Clone, Debug)]
pub(super) struct DebugAnnotation {
    pub(super) string_value: Option<String>,
    pub(super) name: Option<String>,
}

pub(super) fn encode_trace(packets: &[TracePacket]) -> Vec<u8> {
    let mut out = Vec::new();
    for packet in packets {
        bytes::encode(1, &packet.encode(), &mut out);
    }
    out
}

impl TracePacket {
    fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        uint64::encode_repeated(8, self.timestamp.as_slice(), &mut out);
        uint32::encode_repeated(10, self.trusted_packet_sequence_id.as_slice(), &mut out);
        if let Some(event) = &self.track_event {
            bytes::encode(11, &event.encode(), &mut out);
        }
        if let Some(descriptor) = &self.track_descriptor {
            bytes::encode(60, &descriptor.encode(), &mut out);
        }
        out
    }
}

impl TrackDescriptor {
    fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        uint64::encode_repeated(1, self.uuid.as_slice(), &mut out);
        string::encode_repeated(2, self.name.as_slice(), &mut out);
        uint64::encode_repeated(5, self.parent_uuid.as_slice(), &mut out);
        out
    }
}

impl TrackEvent {
    fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        for annotation in &self.debug_annotations {
            bytes::encode(4, &annotation.encode(), &mut out);
        }
        int32::encode_repeated(9, self.r#type.as_slice(), &mut out);
        uint64::encode_repeated(11, self.track_uuid.as_slice(), &mut out);
        string::encode_repeated(23, self.name.as_slice(), &mut out);
        fixed64::encode_repeated(47, &self.flow_ids, &mut out);
        out
    }
}

impl DebugAnnotation {
    fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        string::encode_repeated(6, self.string_value.as_slice(), &mut out);
        string::encode_repeated(10, self.name.as_slice(), &mut out);
        out
    }
}
