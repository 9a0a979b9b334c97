//! Decides whether an RPC reply is a rejection, such as `WrongLeader`.
//!
//! A reply flag is a rejection if no operation succeeded with it, and either a client treated it as
//! an error or its name suggests one. A key history learns this from the run. Hang reports and the
//! timeline use only the name.

use std::collections::BTreeSet;

use record::debug::split;
use record::payload_text::is_null;

use crate::text::heuristics;
use crate::text::payload::message;

#[derive(Default)]
pub(crate) struct Rejections<'a> {
    accepted: BTreeSet<&'a str>,
    rejected: BTreeSet<&'a str>,
}

impl<'a> Rejections<'a> {
    /// Learns that an operation has succeeded with this reply.
    pub(crate) fn accept(&mut self, reply: &'a str) {
        self.accepted.extend(flags(reply));
    }

    /// Learns that a client has tried again after this reply, or has returned an error.
    pub(crate) fn reject(&mut self, reply: &'a str) {
        self.rejected.extend(flags(reply));
    }

    /// Returns the flags of a reply that signal a rejection.
    pub(crate) fn flags<'r>(&self, reply: &'r str) -> Vec<&'r str> {
        let mut found = flags(reply);
        found.retain(|flag| {
            !self.accepted.contains(flag)
                && (self.rejected.contains(flag) || heuristics::is_rejection(flag))
        });
        found
    }
}

/// Returns the flag that suggests a rejection in a [`message`], such as `ok=false`.
pub fn rejection(reply: &str) -> Option<&str> {
    // A variant comes before its contents, which say more.
    flags(reply)
        .into_iter()
        .rfind(|flag| heuristics::is_rejection(flag) || heuristics::is_negative_variant(flag))
}

/// Returns whether a JSON reply looks like a rejection by a server that is not the leader.
pub(crate) fn is_wrong_leader(json: &str) -> bool {
    let reply = message(json);
    // An error without fields, such as rsm's `NotLeader`, is recorded like `()`.
    reply.strip_prefix("Err=").is_some_and(is_null)
        || Rejections::default().flags(&reply).into_iter().any(heuristics::mentions_leader)
}

/// Returns the fields whose value is one word, and the names of variants that hold no string.
fn flags(reply: &str) -> Vec<&str> {
    let fields = split(reply);
    let mut all = Vec::new();
    for field in fields.iter().map(|field| field.trim()) {
        let (name, value) = field.split_once('=').unwrap_or(("", field));
        if fields.len() == 1 && name.starts_with(char::is_uppercase) && !value.starts_with('"') {
            all.push(name);
        }
        let word = value.trim_matches('"');
        let is_word = word.len() > 1 && word.chars().all(|c| c.is_alphabetic() || c == '_');
        if is_word || is_null(value) {
            all.push(field);
        }
        // A map may hold the replies to other requests.
        if name.starts_with(char::is_alphabetic) && value.starts_with('{') && value.ends_with('}') {
            all.extend(flags(&value[1..value.len() - 1]));
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn observed_outcomes_override_name_heuristics() {
        for (json, flag, wrong_leader) in [
            (r#"{"term":2,"vote_granted":false}"#, Some("vote_granted=false"), false),
            (r#"{"reject":true}"#, Some("reject=true"), false),
            (r#"{"Err":"WrongGroup"}"#, Some(r#"Err="WrongGroup""#), false),
            (r#"{"wrong_leader":true}"#, Some("wrong_leader=true"), true),
            (r#"{"result":{"Err":{"NotLeader":{"hint":2}}}}"#, Some("NotLeader"), true),
            (r#"{"Err":{"WrongLeader":null}}"#, Some("WrongLeader"), true),
            (r#""LeaderChanged""#, Some(r#""LeaderChanged""#), true),
            (r#"{"Err":null}"#, Some("Err"), true),
            (r#"{"vote":{"No":[2,1]},"needed":0}"#, Some("No"), false),
            (r#"{"needs":0,"answer":{"Refused":{"round":2}}}"#, Some("Refused"), false),
            (r#"{"vote":"Reject"}"#, Some(r#"vote="Reject""#), false),
            (r#"{"vote":{"Yes":null},"needed":0}"#, None, false),
            (r#"{"Err":null,"Value":"x"}"#, None, false),
            (r#"{"Err":""}"#, None, false),
            (r#"{"err":null,"wrong_leader":false,"role":"Leader"}"#, None, false),
            (r#"{"err":"OK","replies":{"7":{"err":"NoKey"}}}"#, None, false),
        ] {
            assert_eq!(rejection(&message(json)), flag, "{json}");
            assert_eq!(is_wrong_leader(json), wrong_leader, "{json}");
        }
        let mut learned = Rejections::default();
        learned.reject(r#"status="Later", found=false"#);
        learned.accept(r#"err="NoKey", found=false"#);
        let reply = r#"status="Later", err="NoKey", found=false"#;
        assert_eq!(learned.flags(reply), [r#"status="Later""#]);
    }
}
