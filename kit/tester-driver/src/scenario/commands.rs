//! Defines the scenario script commands that all labs share, such as `deliver` and `crash`.

use super::lab::Lab;
use super::parser::Arguments;
use super::pending_messages::Messages;

/// A command of the scenarios of a lab.
#[derive(Debug)]
pub struct Command<L> {
    /// How it is written, such as `elect SERVER by SERVERS`. The words in capitals are
    /// [`Arguments`]. Several commands may begin with the same word.
    pub form: &'static str,
    /// What it does, in a few words.
    pub help: &'static str,
    /// Calls its method.
    pub run: fn(&L, &Arguments),
}

/// The command that always prints the servers' states. After any other command, such as `tick S0`,
/// the player prints them only if they have changed.
pub(super) const SHOW: &str = "show";

pub(super) fn all<L: Lab>() -> Vec<Command<L>> {
    let mut all: Vec<Command<L>> = vec![
        Command {
            form: "tick PARTY",
            help: "run its clock until it sends",
            run: |lab, with| lab.stage().tick(with.party),
        },
        Command {
            form: "tick PARTY TIME",
            help: "run its clock for this time",
            run: |lab, with| lab.stage().tick_for(with.party, with.time),
        },
        Command {
            form: "deliver MESSAGES",
            help: "deliver waiting requests or replies",
            run: |lab, with| lab.stage().deliver(with.messages),
        },
        Command {
            form: "drop MESSAGES",
            help: "lose them",
            run: |lab, with| lab.stage().drop(with.messages),
        },
        Command {
            form: "copy MESSAGES",
            help: "add a copy of each request",
            run: |lab, with| lab.stage().copy(with.messages),
        },
        Command {
            form: "hold MESSAGES",
            help: "put them aside",
            run: |lab, with| lab.stage().hold(with.messages),
        },
        Command {
            form: "release",
            help: "deliver all held messages",
            run: |lab, _| lab.stage().release(Messages::All),
        },
        Command {
            form: "release MESSAGES",
            help: "deliver these held messages",
            run: |lab, with| lab.stage().release(with.messages),
        },
        Command {
            form: "crash SERVER",
            help: "stop it, and lose its calls",
            run: |lab, with| lab.crash(with.party),
        },
        Command {
            form: "restart SERVER",
            help: "start it from what it has saved",
            run: |lab, with| lab.restart(with.party),
        },
        Command {
            form: "run TIME",
            help: "run all clocks, and deliver all messages",
            run: |lab, with| lab.stage().run(with.time),
        },
        Command {
            form: "flow TIME",
            help: "the same in slow motion: a message takes 20ms",
            run: |lab, with| lab.flow(with.time),
        },
        Command {
            form: "partition PARTIES",
            help: "cut them off from all others",
            run: |lab, with| lab.stage().partition(&with.peers),
        },
        Command { form: "heal", help: "end all partitions", run: |lab, _| lab.stage().heal() },
        Command {
            form: record::search::ALLOW_REFUSALS,
            help: "stop and pass if a later command misses its goal",
            run: |lab, _| lab.stage().may_stop_early.with(|allows| *allows = true),
        },
        Command { form: SHOW, help: "print the states and the messages", run: |lab, _| show(lab) },
    ];
    all.extend(L::COMMANDS.iter().map(|command| Command { ..*command }));
    all
}

fn show(lab: &impl Lab) {
    let stage = lab.stage();
    stage.show_partition();
    stage.queue.with(|queue| match &queue.envelopes[..] {
        [] => stage.print("no message waits"),
        envelopes => stage.transcribe(&|transcript| transcript.add_waiting(envelopes)),
    });
}
