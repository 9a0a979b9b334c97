//! Frames: the messages on a connection, and their encoding.
//!
//! ```text
//! frame    = length:u32  kind:u8  call:u64  body        numbers little-endian
//! request  = kind 1, body = length:u16  method  argument
//! reply    = kind 2, body = the reply
//! no reply = kind 3, the handler ended without a reply
//! error    = kind 4, body = the message of a programming error in the caller
//! ping, pong = kinds 5 and 6, call 0
//! ```
//!
//! `length` is the number of bytes that follow the length. `call` is the number
//! that the client gave to the call. The answer repeats this number.

/// The size of the field `length` in bytes.
pub(crate) const PREFIX_LEN: usize = 4;

/// The smallest value of `length`: the bytes of the kind and the call.
const HEADER_LEN: usize = 9;

/// A message on a connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Frame {
    Request {
        /// The number of the call on this connection.
        call: u64,
        /// `"Service.Method"`.
        method: String,
        /// The encoded argument.
        argument: Vec<u8>,
    },
    Answer {
        call: u64,
        answer: Answer,
    },
    /// Asks the server for a pong.
    Ping,
    /// Tells the client that the server is alive.
    Pong,
}

/// How a call ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    /// The handler returned this encoded reply.
    Reply(Vec<u8>),
    /// There is no reply, because the handler panicked or could not start.
    NoReply,
    /// The call failed because of a programming error in the caller, with this message.
    Error(String),
}

impl Frame {
    /// Returns the value of `length`: the number of bytes after the prefix.
    pub(crate) fn length(&self) -> usize {
        HEADER_LEN
            + match self {
                Frame::Request { method, argument, .. } => 2 + method.len() + argument.len(),
                Frame::Answer { answer: Answer::Reply(reply), .. } => reply.len(),
                Frame::Answer { answer: Answer::Error(text), .. } => text.len(),
                Frame::Answer { answer: Answer::NoReply, .. } | Frame::Ping | Frame::Pong => 0,
            }
    }

    /// Encodes the frame, with its length in front.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let (kind, call) = match self {
            Frame::Request { call, .. } => (1, *call),
            Frame::Answer { call, answer: Answer::Reply(_) } => (2, *call),
            Frame::Answer { call, answer: Answer::NoReply } => (3, *call),
            Frame::Answer { call, answer: Answer::Error(_) } => (4, *call),
            Frame::Ping => (5, 0),
            Frame::Pong => (6, 0),
        };
        let mut bytes = vec![0; PREFIX_LEN];
        bytes.push(kind);
        bytes.extend_from_slice(&u64::to_le_bytes(call));
        match self {
            Frame::Request { method, argument, .. } => {
                let length = u16::try_from(method.len()).expect("a method's name is below 64 KiB");
                bytes.extend_from_slice(&length.to_le_bytes());
                bytes.extend_from_slice(method.as_bytes());
                bytes.extend_from_slice(argument);
            }
            Frame::Answer { answer: Answer::Reply(reply), .. } => bytes.extend_from_slice(reply),
            Frame::Answer { answer: Answer::Error(text), .. } => {
                bytes.extend_from_slice(text.as_bytes());
            }
            Frame::Answer { answer: Answer::NoReply, .. } | Frame::Ping | Frame::Pong => {}
        }
        let length =
            u32::try_from(bytes.len() - PREFIX_LEN).expect("a message is smaller than 4 GiB");
        bytes[..PREFIX_LEN].copy_from_slice(&length.to_le_bytes());
        bytes
    }

    /// Decodes the bytes that follow the length. Returns `None` if these bytes
    /// are not a frame.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Frame> {
        let (head, body) = bytes.split_at_checked(HEADER_LEN)?;
        let (kind, call) = head.split_first()?;
        let call = u64::from_le_bytes(call.try_into().ok()?);
        let answer = |answer| Some(Frame::Answer { call, answer });
        match (*kind, body) {
            (1, body) => {
                let (length, body) = body.split_first_chunk()?;
                let length = usize::from(u16::from_le_bytes(*length));
                let (method, argument) = body.split_at_checked(length)?;
                let method = str::from_utf8(method).ok()?.to_owned();
                Some(Frame::Request { call, method, argument: argument.to_vec() })
            }
            (2, reply) => answer(Answer::Reply(reply.to_vec())),
            (3, []) => answer(Answer::NoReply),
            (4, text) => answer(Answer::Error(String::from_utf8_lossy(text).into_owned())),
            (5, []) if call == 0 => Some(Frame::Ping),
            (6, []) if call == 0 => Some(Frame::Pong),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_decode_and_truncated_ones_do_not() {
        let call = 1 << 40;
        let request =
            Frame::Request { call, method: "Raft.RequestVote".into(), argument: vec![1, 2] };
        let answers = [Answer::Reply(vec![]), Answer::NoReply, Answer::Error("no".into())];
        let answers = answers.map(|answer| Frame::Answer { call, answer });
        for frame in answers.into_iter().chain([request, Frame::Ping, Frame::Pong]) {
            let bytes = frame.encode();
            let length =
                u32::from_le_bytes(*bytes.first_chunk().expect("the frame starts with its length"));
            assert_eq!(length as usize, bytes.len() - PREFIX_LEN);
            assert_eq!(frame.length(), bytes.len() - PREFIX_LEN);
            assert_eq!(Frame::decode(&bytes[PREFIX_LEN..]), Some(frame));
            assert_eq!(Frame::decode(&bytes[PREFIX_LEN..PREFIX_LEN + HEADER_LEN - 1]), None);
        }
    }

    /// Error messages are the exception: decoding replaces bytes that are not UTF-8.
    #[test]
    fn a_damaged_frame_is_refused_or_encodes_to_the_same_bytes() {
        let mut rng = labrt::Generator::from_seed(4);
        let mut accepted = [0; 7];
        for _ in 0..20_000 {
            let method = "é.".repeat(rng.below(3) as usize);
            let argument = (0..rng.below(4)).map(|_| rng.below(256) as u8).collect();
            let frame = Frame::Request { call: rng.below(2) << 40, method, argument };
            let mut bytes = frame.encode().split_off(PREFIX_LEN);
            assert_eq!(Frame::decode(&bytes), Some(frame));
            let at = rng.below(bytes.len() as u64) as usize;
            bytes[at] = rng.below(8) as u8;
            bytes.truncate(bytes.len() - rng.below(4) as usize);
            if let Some(frame) = Frame::decode(&bytes).filter(|_| bytes[0] != 4) {
                assert_eq!(frame.encode()[PREFIX_LEN..], bytes, "{frame:?}");
                accepted[usize::from(bytes[0])] += 1;
            }
        }
        assert!([1, 2, 3, 5, 6].iter().all(|&kind| accepted[kind] > 0), "{accepted:?}");
    }

    #[test]
    fn decoding_random_bytes_does_not_panic() {
        let mut rng = labrt::Generator::from_seed(3);
        for _ in 0..20_000 {
            let bytes: Vec<u8> = (0..rng.below(24)).map(|_| rng.below(256) as u8).collect();
            if let Some(frame) = Frame::decode(&bytes) {
                assert!((1..=6).contains(&bytes[0]), "{frame:?}");
            }
        }
    }
}
