//! Detects a controller that calls a group after its put to the store returned `Maybe`.

use kvsrv1::{KvError, Version};
use labrpc::Payload;
use labrpc::codec::decode;

/// Follows the puts of a controller to the store. The test cannot see what the controller's clerk
/// returns, but the rejection of a retry means `Maybe`.
#[derive(Default)]
pub(super) struct Puts {
    /// The previous request, if it got no reply.
    unanswered: Option<Vec<u8>>,
    /// The latest put, if its result is `Maybe`.
    uncertain: Option<String>,
    /// The first such put after which the controller called a group.
    pub(super) acted_on: Option<String>,
}

impl Puts {
    pub(super) fn note_put(&mut self, request: Payload, reply: Option<Payload>) {
        let request = request.into_bytes();
        self.uncertain = None;
        let Some(reply) = reply else {
            self.unanswered = Some(request);
            return;
        };
        if self.unanswered.take().as_ref() == Some(&request)
            && let Ok(Err::<(), _>(KvError::WrongVersion)) = decode(&reply.into_bytes())
            && let Ok((key, _, version)) = decode::<(String, String, Version)>(&request)
        {
            let seconds = labrt::time::peek().as_secs_f64();
            self.uncertain = Some(format!("put({key:?}, .., {version}) at {seconds:.3} s"));
        }
    }

    pub(super) fn note_call_to_group(&mut self) {
        if self.acted_on.is_none() {
            self.acted_on = self.uncertain.take();
        }
    }
}
