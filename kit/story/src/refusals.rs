//! The one definition of a refusal.
//!
//! A flag in a reply is a refusal if no operation has succeeded with it, and either a client has
//! rejected it or its name says so. The life of a key learns from its run. For a hang and for the
//! timeline, only the name counts.

use std::collections::BTreeSet;

use record::debug::split;

use crate::names;

#[derive(Default)]
pub(crate) struct Refusals<'a> {
    accepted: BTreeSet<&'a str>,
    rejected: BTreeSet<&'a str>,
}

impl<'a> Refusals<'a> {
    /// Learns that an operation has succeeded with this reply.
    pub(crate) fn accept(&mut self, reply: &'a str) {
        self.accepted.extend(flags(reply));
    }

    /// Learns that a client has tried again after this reply, or has returned an error.
    pub(crate) fn reject(&mut self, reply: &'a str) {
        self.rejected.extend(flags(reply));
    }

    /// Returns the flags with which a reply refuses.
    pub(crate) fn of<'r>(&self, reply: &'r str) -> Vec<&'r str> {
        let mut found = flags(reply);
        found.retain(|flag| {
            !self.accepted.contains(flag) && (self.rejected.contains(flag) || names::refuses(flag))
        });
        found
    }
}

/// Returns the flag with which a [`message`](crate::message) seems to refuse, such as `ok=false`.
pub fn refusal(reply: &str) -> Option<&str> {
    // A variant comes before its contents, which say more.
    Refusals::default().of(reply).last().copied()
}

/// Returns whether the JSON of a reply seems to refuse because its server does not lead.
pub(crate) fn is_of_follower(json: &str) -> bool {
    let reply = crate::message(json);
    reply == names::EMPTY_ERROR || Refusals::default().of(&reply).into_iter().any(names::has_leader)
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
        if word.len() > 1 && word.chars().all(|c| c.is_alphabetic() || c == '_') {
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
    fn a_name_refuses_unless_the_run_knows_better() {
        for (json, flag, of_follower) in [
            (r#"{"term":2,"vote_granted":false}"#, Some("vote_granted=false"), false),
            (r#"{"reject":true}"#, Some("reject=true"), false),
            (r#"{"Err":"WrongGroup"}"#, Some(r#"Err="WrongGroup""#), false),
            (r#"{"wrong_leader":true}"#, Some("wrong_leader=true"), true),
            (r#"{"result":{"Err":{"NotLeader":{"hint":2}}}}"#, Some("NotLeader"), true),
            (r#"{"Err":{"WrongLeader":null}}"#, Some("WrongLeader"), true),
            (r#""LeaderChanged""#, Some(r#""LeaderChanged""#), true),
            (r#"{"Err":null}"#, Some("Err"), true),
            (r#"{"Err":null,"Value":"x"}"#, None, false),
            (r#"{"Err":""}"#, None, false),
            (r#"{"err":null,"wrong_leader":false,"role":"Leader"}"#, None, false),
            (r#"{"err":"OK","replies":{"7":{"err":"NoKey"}}}"#, None, false),
        ] {
            assert_eq!(refusal(&crate::message(json)), flag, "{json}");
            assert_eq!(is_of_follower(json), of_follower, "{json}");
        }
        let mut learned = Refusals::default();
        learned.reject(r#"status="Later", found=false"#);
        learned.accept(r#"err="NoKey", found=false"#);
        let reply = r#"status="Later", err="NoKey", found=false"#;
        assert_eq!(learned.of(reply), [r#"status="Later""#]);
    }
}
