//! The syntax, help text and handler of each command in Raft's scenario files.

use std::ops::Deref;

use tester::scenario::{Command, Lab};

use super::Play;

/// Returns the commands for a lab that wraps a [`Play`].
pub const fn commands<L: Deref<Target = Play>>() -> &'static [Command<L>] {
    const {
        &[
            Command {
                form: "timeout SERVER",
                help: "make it a candidate; its requests wait",
                run: |play, with| play.timeout(with.party),
            },
            Command {
                form: "elect SERVER by SERVERS",
                help: "deliver its calls to them until it leads",
                run: |play, with| play.elect(with.party, &with.peers),
            },
            Command {
                form: "elect SERVER",
                help: "the same without other voters",
                run: |play, with| play.elect(with.party, &[]),
            },
            Command {
                form: "campaign SERVER to SERVERS",
                help: "as `elect`, but it may lose",
                run: |play, with| _ = play.campaign(with.party, &with.peers),
            },
            Command {
                form: "campaign SERVER to SERVERS briefly",
                help: "give up after about two elections",
                run: |play, with| play.campaign_briefly(with.party, &with.peers),
            },
            Command {
                form: "try start SERVER COMMAND",
                help: "offer a command to a server, which may refuse it",
                run: |play, with| _ = play.try_start(with.party, &with.words[0]),
            },
            Command {
                form: "start SERVER COMMAND...",
                help: "give commands to a leader",
                run: |play, with| {
                    with.words.iter().for_each(|command| play.start(with.party, command));
                },
            },
            Command {
                form: "replicate SERVER to SERVERS",
                help: "deliver its calls to them until nothing changes",
                run: |play, with| play.replicate(with.party, &with.peers),
            },
            Command {
                form: "replicate SERVER to SERVERS until COMMAND",
                help: "stop when the leader applies this command",
                run: |play, with| play.replicate_until(with.party, &with.peers, &with.words[0]),
            },
            Command {
                form: "replicate SERVER to SERVERS once",
                help: "deliver one of its calls to each of them",
                run: |play, with| play.replicate_once(with.party, &with.peers),
            },
            Command {
                form: "send SERVER COMMAND to SERVERS",
                help: "replicate until it sends this command, which waits",
                run: |play, with| play.send(with.party, &with.words[0], &with.peers),
            },
            Command {
                form: "try send SERVER COMMAND to SERVERS",
                help: "the same, but it need not send the command",
                run: |play, with| _ = play.try_send(with.party, &with.words[0], &with.peers),
            },
            Command {
                form: "heartbeat SERVER to PEER with SERVERS",
                help: "replicate to these servers until it calls the peer; this request waits",
                run: |play, with| play.heartbeat(with.party, with.peers[0], &with.peers[1..]),
            },
            Command {
                form: "heartbeat SERVER to PEER with SERVERS for TIME",
                help: "run its clock and the peer's; only the peer's replies are lost",
                run: |play, with| {
                    play.heartbeat_for(with.party, with.peers[0], &with.peers[1..], with.time);
                },
            },
            Command {
                form: "pause SERVER",
                help: "stop its service from receiving",
                run: |play, with| play.pause(with.party),
            },
            Command {
                form: "take SERVER",
                help: "let its service take one message, and then pause",
                run: |play, with| play.take(with.party),
            },
            Command {
                form: "resume SERVER",
                help: "let its service receive again",
                run: |play, with| play.resume(with.party),
            },
            Command {
                form: "snapshot SERVER",
                help: "take a snapshot of all that it has applied",
                run: |play, with| play.snapshot(with.party, None),
            },
            Command {
                form: "snapshot SERVER through COMMAND",
                help: "take one that ends with this command",
                run: |play, with| play.snapshot(with.party, Some(&with.words[0])),
            },
            Command {
                form: "offer SERVER to PEER",
                help: "replicate until it sends its snapshot, which waits",
                run: |play, with| play.offer(with.party, with.peers[0]),
            },
            Command {
                form: "try offer SERVER to PEER",
                help: "the same, but it need not send a snapshot",
                run: |play, with| _ = play.try_offer(with.party, with.peers[0]),
            },
            Command {
                form: "offer SERVER to PEER with SERVERS",
                help: "if it keeps covered entries, first commit more with these servers",
                run: |play, with| play.offer_with(with.party, with.peers[0], &with.peers[1..]),
            },
            Command {
                form: "expect SERVER applied nothing",
                help: "check that it has applied nothing",
                run: |play, with| play.expect_applied(with.party, &with.words),
            },
            Command {
                form: "expect SERVER applied COMMAND...",
                help: "check all that it has applied since its start",
                run: |play, with| play.expect_applied(with.party, &with.words),
            },
            Command {
                form: "expect SERVER applied",
                help: "the same as `applied nothing`",
                run: |play, with| play.expect_applied(with.party, &with.words),
            },
            Command {
                form: "expect SERVER not applied COMMAND",
                help: "check that it has not applied this command",
                run: |play, with| play.expect_not_applied(with.party, &with.words[0]),
            },
            Command {
                form: "expect SERVER leader",
                help: "check that it believes that it leads",
                run: |play, with| play.expect_leader(with.party, true),
            },
            Command {
                form: "expect SERVER not leader",
                help: "check the opposite",
                run: |play, with| play.expect_leader(with.party, false),
            },
            Command {
                form: "expect SERVER elected",
                help: "run its clock until its election ends, and check that it leads",
                run: |play, with| play.expect_elected(with.party),
            },
            Command {
                form: "expect progress",
                help: "run all servers, which must catch up and commit a new command",
                run: |play, _| play.expect_progress(),
            },
        ]
    }
}
