//! Suggests a search for a stuck run. Most of its steps are healthy heartbeats, which do not help.

use record::FailureKind;
use record::progress::PeriodWithoutProgress;

use super::Progress;
use super::operations::Operation;
use crate::text::rejections::rejection;
use crate::text::search_word;

impl Progress {
    /// Returns the words of a search that has a match, and the time at which it should begin.
    pub(super) fn suggest_search(
        &self,
        period: &PeriodWithoutProgress,
    ) -> Option<(String, Option<u64>)> {
        if !matches!(self.finding.kind, FailureKind::NoProgress | FailureKind::TimeLimit) {
            return None;
        }
        let stuck = self.threads.first_pending().filter(|_| self.has_stuck_client()).map(|it| it.1);
        // A client's rejections are less interesting than its first attempts.
        if let Some(link) = period.links.first()
            && stuck.is_none_or(|it| it.client.to_string() != link.from)
            && let Some(replies) = link.replies.first()
            && let Some(flag) = rejection(&replies.fields.join(", "))
        {
            let since = stuck.map_or(period.since, |it| it.since.min(period.since));
            return Some((format!("{} {flag}", link.method), Some(since)));
        }
        if let Some(Operation { client, since, .. }) = stuck {
            // The test calls rsm directly, so its callers have no steps.
            let has_calls = period.links.iter().any(|link| link.from == client.to_string());
            return has_calls.then(|| (search_word(&client.to_string()), Some(*since)));
        }
        let server = period.behind.iter().find(|id| self.changed_servers.contains(id))?;
        Some((format!("S{server}:"), None))
    }
}
