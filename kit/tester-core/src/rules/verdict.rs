//! The checks of a run, and what a broken rule does to its test.

use std::collections::BTreeMap;
use std::panic::Location;
use std::sync::Arc;

use labrt::Clock;
use labrt::steps::What;
use record::debug::without_middle;
use record::{Breach, FailureKind, Finding, Rule};

use super::chapter;
use super::step::{Broken, Doubt};
use super::watch::{End, Event, Watch, Watched};
use crate::run::context::Context;
use crate::run::options::RunOptions;
use crate::run::output::Warning;
use crate::run::shared::Shared;

/// The number of characters that a report keeps at each end of a view or a message.
const KEPT: usize = 150;

/// Follows each verdict that rests on views, because the tester cannot check them.
pub(crate) const VIEW_CAVEAT: &str =
    "this verdict assumes that each state view is correct and up to date; LAB_VIEWS=0 ignores them";

/// The checks of all clusters of a run.
#[derive(Default)]
pub(crate) struct Checks(Shared<State>);

#[derive(Default)]
struct State {
    /// The numbered rules that the test checks.
    named: Vec<Rule>,
    watches: Vec<Box<dyn Watch>>,
    /// Whether a broken rule is only a warning.
    is_lenient: bool,
    /// Whether only a replay compares the replicas.
    defers_replicas: bool,
    /// For the addresses of file names, whether the file belongs to the kit.
    files: BTreeMap<usize, bool>,
    /// A rule that could not be checked, because the servers show no view.
    unused: Option<&'static str>,
    /// Whether some server has shown a view.
    has_view: bool,
    /// The broken rule, and the lines about it.
    breach: Option<(Breach, Vec<String>)>,
}

impl Context {
    /// Names the numbered rules that this test checks, as in `raft-2a:1,4 raft-2b:3`. Before each
    /// colon stands a chapter in `book/src/labs`. The finding of a failure lists them.
    ///
    /// # Panics
    ///
    /// If the list has another form.
    pub fn checks_rules(&self, list: &str) {
        let named = chapter::parse(list);
        self.checks().0.with(|state| state.named.extend(named));
    }

    /// The rules that [`checks_rules`](Self::checks_rules) has got.
    pub(crate) fn rules(&self) -> Vec<Rule> {
        self.checks().0.with(|state| state.named.clone())
    }

    pub(crate) fn checks(&self) -> &Checks {
        self.part()
    }
}

impl Checks {
    /// Makes a broken rule a warning. The course's verdict rests on what a client can see.
    pub(crate) fn be_lenient(&self) {
        self.0.with(|state| state.is_lenient = true);
    }

    pub(crate) fn is_lenient(&self) -> bool {
        self.0.with(|state| state.is_lenient)
    }

    /// Leaves the comparison of replicas to the replay of a failure, because it is slow.
    pub(crate) fn defer_replicas(&self) {
        self.0.with(|state| state.defers_replicas = true);
    }

    pub(crate) fn defers_replicas(&self) -> bool {
        self.0.with(|state| state.defers_replicas)
    }

    /// Returns the broken rule, and the lines about it.
    pub(crate) fn breach(&self) -> Option<(Breach, Vec<String>)> {
        self.0.with(|state| state.breach.clone())
    }

    /// Returns the line that offers rules to servers, if none of them has shown a view.
    pub(crate) fn offer(&self) -> Option<String> {
        let rule = self.0.with(|state| {
            if state.has_view || state.watches.iter().any(|watch| watch.unused_rule().is_none()) {
                return None;
            }
            state.unused.or_else(|| state.watches.iter().find_map(|watch| watch.unused_rule()))
        });
        let page = chapter::page(&chapter::rule(rule?)?);
        Some(format!("with a view, the tests could name the step that breaks a rule: see {page}"))
    }
}

/// Begins to check the rules of a cluster, unless the run cannot or must not. `living` has the
/// numbers of its servers that run already.
pub(crate) fn add<V, M>(
    context: &Context,
    mut watched: Watched<V, M>,
    mut living: impl Iterator<Item = usize>,
) where
    V: PartialEq + Send + Sync + 'static,
    M: Send + 'static,
{
    if labrt::clock() != Clock::Virtual || !RunOptions::has_views() {
        return;
    }
    context.describe(context.sampler().add_budget(&watched.rules.budget, "no rules were checked"));
    if let Some(end) = living.find_map(|id| watched.take(id, Event::Boot).err()) {
        return finish(context, end);
    }
    context.checks().0.with(|state| state.watches.push(Box::new(watched)));
    let context = context.clone();
    labrt::steps::watch(Some(Arc::new(move |action| {
        take(&context, action.server, Event::Thread(action.thread, action.what));
    })));
}

/// Passes an event of the server with this number to the rules.
///
/// # Panics
///
/// If a rule is broken, except in a test of the course.
pub(crate) fn take(context: &Context, id: usize, event: Event) {
    let Err(end) = context.checks().0.with(|state| state.take(id, event)) else { return };
    if context.checks().0.with(|state| state.watches.is_empty()) {
        labrt::steps::watch(None);
    }
    finish(context, end);
}

fn finish(context: &Context, end: End) {
    match end {
        End::Broken(rule, broken) => judge(context, rule, &broken),
        End::Impossible(why) => context.warn(&format!("{why}; so the rules are not checked")),
        End::NoViews | End::TooCostly => {}
    }
}

impl State {
    /// Removes the checks that end.
    fn take(&mut self, id: usize, event: Event) -> Result<(), End> {
        if matches!(event, Event::Thread(_, What::Unlock(at) | What::Save(at)) if self.is_of_kit(at))
        {
            return Ok(());
        }
        let mut results = self.watches.iter_mut().map(|watch| watch.take(id, event)).enumerate();
        let Some((at, Err(end))) = results.find(|(_, result)| result.is_err()) else {
            return Ok(());
        };
        let unused = self.watches.remove(at).unused_rule();
        self.has_view |= unused.is_none();
        self.unused = self.unused.or(unused);
        if matches!(end, End::Broken(..)) {
            // Whatever follows may be a consequence.
            self.watches.clear();
        }
        Err(end)
    }

    fn is_of_kit(&mut self, lock: &Location<'_>) -> bool {
        let address = lock.file().as_ptr().addr();
        *self.files.entry(address).or_insert_with(|| labrt::is_framework(lock.file()))
    }
}

fn judge(context: &Context, rule: &'static str, broken: &Broken) {
    let origin = &broken.origin;
    let mut breach = Breach::default();
    breach.rule = rule.to_owned();
    breach.server = origin.id as u64;
    breach.nanos = origin.time.as_nanos() as u64;
    breach.noticed = labrt::time::peek().as_nanos() as u64;
    breach.place = origin.lock.map(place);
    breach.diverged = broken.diverged;
    breach.from_view = true;
    let mut lines = lines(rule, broken);
    lines.push(VIEW_CAVEAT.to_owned());
    if let Some(doubt) = &broken.doubt {
        context.hint(alternative(doubt));
    }
    // Only a recorded run has the thread and the contents of the message.
    context.explain_in_replay();
    let subject = Warning::subject_of(&breach);
    let is_lenient = context.checks().0.with(|state| {
        state.breach = Some((breach, lines.clone()));
        state.is_lenient
    });
    if is_lenient {
        let place = origin.lock.map(|lock| format!(" (at {})", place(lock))).unwrap_or_default();
        return context.warn_about(subject, &format!("{}{place}\n{VIEW_CAVEAT}", lines[0]));
    }
    let mut finding = Finding::new(FailureKind::BrokenRule).servers([origin.id]);
    finding.check = origin.lock.map(place);
    crate::raise(finding, lines[0].clone());
}

/// Describes a broken rule. The first line does not depend on whether the run is recorded.
fn lines(rule: &str, broken: &Broken) -> Vec<String> {
    let Broken { text, origin, before, after, loaded, .. } = broken;
    let numbered = chapter::rule(rule);
    let name = numbered.as_ref().map_or_else(
        || format!("the rule that {rule}"),
        |rule| format!("rule {} of {}", rule.number, chapter::page(rule)),
    );
    let thread = origin.thread.as_ref().map(|name| format!("thread {name}, ")).unwrap_or_default();
    let step = match origin.lock {
        Some(lock) => format!("{thread}under the lock at {}", place(lock)),
        None => "its start".to_owned(),
    };
    let step = format!("at {:.3} s, {step}", origin.time.as_secs_f64());
    let short = |text: &String| without_middle(text, KEPT);
    let saved =
        origin.saved.map_or("nothing in this step".into(), |at| format!("at {}", place(at)));
    let details = [
        ("rule", numbered.and_then(|rule| chapter::text(&rule))),
        ("step", Some(step)),
        ("message", origin.lock.and(origin.message.as_ref()).map(|it| short(&plain_message(it)))),
        ("before", before.as_ref().filter(|view| !view.is_empty()).map(short)),
        ("after", Some(after).filter(|view| !view.is_empty()).map(short)),
        ("saved", loaded.and(origin.lock).map(|_| saved)),
        ("loaded", loaded.map(|site| format!("at {}", place(site)))),
    ];
    let line = |(label, text): (&str, Option<String>)| Some(format!("  {label:7} {}", text?));
    let first = format!("S{} breaks {name}: {text}", origin.id);
    let mut all = vec![first];
    all.extend(details.into_iter().filter_map(line));
    all
}

/// Describes another explanation for the same views.
fn alternative(doubt: &Doubt) -> String {
    match doubt {
        Doubt::View(advice) => format!("the view itself may be wrong: {advice}"),
        Doubt::Step(rule, other) => format!("perhaps {}", lines(rule, other).join("\n")),
    }
}

/// Writes the JSON in the description of a message as a story does.
fn plain_message(text: &str) -> String {
    match (text.find('{'), text.rfind('}')) {
        (Some(from), Some(to)) if from < to => {
            format!("{}{}{}", &text[..=from], story::message(&text[from..=to]), &text[to..])
        }
        _ => text.to_owned(),
    }
}

fn place(lock: &Location<'_>) -> String {
    format!("{}:{}", printing::with_slashes(lock.file()), lock.line())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_contents_of_a_message_lose_their_json() {
        let json = r#"the reply {"ok":true} of S0 to A.B {"key":"a:b","nr":[1,2]}, sent at a.rs:3"#;
        let plain = r#"the reply {ok=true} of S0 to A.B {key="a:b", nr=[1, 2]}, sent at a.rs:3"#;
        assert_eq!(plain_message(json), plain);
    }
}
