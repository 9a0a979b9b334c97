//! Detects a controller that calls a group after its put to the store returned `Maybe`.

use labrpc::Payload;
use labrpc::codec::decode;

/// Follows the puts of a controller to the store. The test cannot see what the controller's clerk
/// returns, but the rejection of a retry means `Maybe`.
#[derive(Default)]
pub(crate) struct Puts {
    /// The previous request, if it got no reply.
    unanswered: Option<Vec<u8>>,
    /// The latest put, if its result is `Maybe`.
    uncertain: Option<String>,
    /// The first such put after which the controller called a group.
    pub(crate) acted_on: Option<String>,
}

impl Puts {
    pub(crate) fn note_put(
        &mut self,
        request: Payload,
        reply: Option<Payload>,
        is_wrong_version: fn(&[u8]) -> bool,
    ) {
        let request = request.into_bytes();
        self.uncertain = None;
        let Some(reply) = reply else {
            self.unanswered = Some(request);
            return;
        };
        if self.unanswered.take().as_ref() == Some(&request)
            && is_wrong_version(&reply.into_bytes())
            && let Ok((key, _, version)) = decode::<(String, String, u64)>(&request)
        {
            let seconds = labrt::time::peek().as_secs_f64();
            self.uncertain = Some(format!("put({key:?}, .., {version}) at {seconds:.3} s"));
        }
    }

    pub(crate) fn note_call_to_group(&mut self) {
        if self.acted_on.is_none() {
            self.acted_on = self.uncertain.take();
        }
    }
}
