//! Records the clients' calls, and checks that their history is linearizable.

use porcupine::{Limits, Nondeterministic, Operation, Verdict, check_operations_verbose};
use shardctrler::Config;
use tester::{CheckResult, Context, Finding, ensure_eq, fail};

use crate::harness::{Clerk, Controllers, make_clerk};
use crate::model::{Call, Controller, check_changes};

/// The calls of some clients, with what the queries returned.
pub(crate) type History = Vec<Operation<Call, Option<Config>>>;

/// A client whose calls are recorded.
pub(crate) struct Client {
    ctx: Context,
    number: usize,
    clerk: Clerk,
    history: History,
}

impl Client {
    /// Creates a client with this number in the history.
    pub(crate) fn new(ctx: &Context, number: usize, clerk: Clerk) -> Self {
        Client { ctx: ctx.clone(), number, clerk, history: History::new() }
    }

    /// Makes a call.
    pub(crate) fn call(&mut self, input: Call) {
        let call = self.ctx.progress().history_time();
        let output = match &input {
            Call::Join(groups) => {
                self.clerk.join(groups);
                None
            }
            Call::Leave(gids) => {
                self.clerk.leave(gids);
                None
            }
            Call::Move { shard, gid } => {
                self.clerk.move_shard(*shard, *gid);
                None
            }
            Call::Query(num) => Some(self.clerk.query(*num)),
        };
        let ret = self.ctx.progress().history_time();
        self.history.push(Operation { client: self.number, input, call, output, ret });
    }

    /// Returns the recorded calls.
    pub(crate) fn into_history(self) -> History {
        self.history
    }
}

/// Reads the list of configurations after the run, and checks that the clients'
/// calls can have created this list. Call this function only when all calls
/// have returned.
#[track_caller]
pub(crate) fn check_history(ctx: &Context, cluster: &Controllers, mut history: History) {
    let number = history.iter().map(|call| call.client + 1).max().unwrap_or(0);
    let mut reader = Client::new(ctx, number, make_clerk(cluster));
    reader.call(Call::Query(None));
    let newest = reader.history[0].output.clone().expect("a query returns a configuration");
    let mut list: Vec<Config> = (0..newest.num).map(|num| reader.clerk.query(Some(num))).collect();
    list.push(newest);
    ensure_eq!(
        list[0],
        Config::default(),
        WrongResult { index: 0 },
        "the result of query(Some(0)) (rule 2)"
    );
    for (num, config) in (0..).zip(&list) {
        ensure_eq!(
            config.num,
            num,
            WrongResult { index: num },
            "the number of the configuration that query(Some({num})) returns"
        );
    }
    history.append(&mut reader.history);
    check_list(&list, &history);
    ctx.state().post_run_check_with(move || verdict(list, &history));
}

/// Checks the rules that do not depend on the order of the calls. The check of the history
/// would only say that no order fits.
#[track_caller]
fn check_list(list: &[Config], history: &History) {
    for earlier in history.iter().filter_map(|call| call.output.as_ref()) {
        let num = earlier.num;
        if let Some(later) = list.get(num as usize)
            && later != earlier
        {
            fail!(
                WrongResult { index: num, expected: earlier, found: later },
                "configuration {num} breaks rule 1 (old configurations never change) or 7 (all \
                 servers compute the same one): two queries return different contents\n\
                 first {earlier:?}\nlater {later:?}"
            );
        }
    }
    check_changes(list, None, history);
}

/// Checks a history.
fn verdict(list: Vec<Config>, history: &History) -> (CheckResult, Finding) {
    let mut finding = tester::finding!(WrongHistory);
    let model = Nondeterministic(Controller(list));
    let report = check_operations_verbose(&model, history, Limits::REPLAYABLE);
    let result = match report.verdict {
        Verdict::Ok => CheckResult::Passed,
        Verdict::Unknown => CheckResult::Unknown("the check of the history gave up".to_owned()),
        Verdict::Illegal => {
            let longest = report.partitions[0].partial_linearizations.first();
            let explained = longest.map_or(&[][..], Vec::as_slice);
            let open = (0..history.len()).filter(|call| !explained.contains(call));
            let first = open.map(|call| &history[call]).min_by_key(|call| call.ret);
            let first = first.expect("a call fits no order");
            // The report's trace summary ends with this call.
            finding.operations.push(Default::default());
            let misfit = &mut finding.operations[0];
            misfit.client = first.client;
            misfit.call = first.call;
            misfit.ret = first.ret;
            misfit.text = format!("{:?}", first.input);
            CheckResult::Failed(
                stale_query(history, first)
                    .unwrap_or_else(|| explanation(&model.0.0, history, explained, &mut finding)),
            )
        }
    };
    (result, finding)
}

/// Describes a query whose result is too old. Each join and each leave makes a configuration.
fn stale_query(history: &History, query: &Operation<Call, Option<Config>>) -> Option<String> {
    let Call::Query(asked) = query.input else { return None };
    let found = query.output.as_ref()?.num;
    let earlier = history.iter().filter(|call| call.ret < query.call);
    let changes = earlier.filter(|call| matches!(call.input, Call::Join(_) | Call::Leave(_)));
    let changes = changes.count() as u64;
    (found < changes.min(asked.unwrap_or(u64::MAX))).then(|| {
        format!(
            "the history is not linearizable: a query returns an old configuration\n\
             client {}: query({asked:?}) returns configuration {found}, but {changes} joins and \
             leaves had returned before it began",
            query.client
        )
    })
}

/// Describes where the check stops: the calls that could come next, and the
/// configurations near that point.
fn explanation(
    list: &[Config],
    history: &History,
    explained: &[usize],
    finding: &mut Finding,
) -> String {
    let open = (0..history.len()).filter(|call| !explained.contains(call));
    let earliest = open.clone().map(|call| history[call].ret).min();
    // `open` has the calls that the check has not explained yet. A call can come next only if no
    // other call in `open` returned before it began.
    let next = open.filter(|&call| Some(history[call].call) <= earliest);
    let calls: String = next
        .map(|call| {
            let Operation { client, input, output, .. } = &history[call];
            format!("\n  client {client}: {input:?} -> {output:?}")
        })
        .collect();
    let changes = explained.iter().filter(|&&call| !matches!(history[call].input, Call::Query(_)));
    let num = changes.count().min(list.len() - 1);
    let configs: String = list[num.saturating_sub(1)..list.len().min(num + 2)]
        .iter()
        .map(|config| format!("\n  {config:?}"))
        .collect();
    let requested = history.iter().filter(|call| call.output.is_none()).count();
    let made = list.len() - 1;
    if made > requested {
        finding.hints.push("a change may have been executed twice (rule 8)".to_owned());
    }
    format!(
        "the history is not linearizable: after {} of {} calls, none of these can be next:{calls}\n\
         {requested} changes have made {made} configurations; \
         those near that point:{configs}",
        explained.len(),
        history.len(),
    )
}
