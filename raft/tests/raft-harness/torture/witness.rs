//! Raft's commands for `Walk::isolate_witness`.

use tester::faults::{Kind, Moments, Parties};
use tester::{Amount, Context};

use super::stage::Stage;
use crate::{MakeRaft, Snapshots, ms, random};

/// What the servers do when the witness is isolated.
#[derive(Clone, Copy, PartialEq)]
pub enum Command {
    /// They commit commands.
    Write,
    /// They elect a leader.
    Elect,
    /// The old leader votes too, so the winner's entries can overtake the other vote's save.
    ElectAndWrite,
    /// A deposed leader's entries are replaced.
    Replace,
    /// A follower has missed a snapshot.
    CatchUp,
}

/// One server is cut off while the others write, so only the witness belongs to both majorities.
pub fn isolate(ctx: &Context, make: MakeRaft, command: Command) {
    Amount::Servers.need(3);
    let snapshots = if command == Command::CatchUp { Snapshots::On } else { Snapshots::Off };
    let stage = Stage::new(ctx, make, 3, snapshots);
    let leader = stage.h.cluster().leader().unwrap_or_else(|| stage.h.check_one_leader());
    let [near, far] = [1, 2].map(|i| (leader + i) % 3);
    let offer = || (0..3).for_each(|i| stage.offer(i, random));
    let write = |count| {
        for _ in 0..count {
            offer();
            stage.run(ms(30));
        }
    };
    let await_leader = |among: &[usize]| {
        let end = ctx.elapsed() + ms(5000);
        while !among.iter().any(|&i| stage.leads(i)) {
            if ctx.elapsed() > end {
                return ctx
                    .cases()
                    .cut_case_short("two servers elected no leader within five seconds");
            }
            stage.run(ms(10));
        }
    };
    let cut_off = |i: usize| stage.faults.set([Kind::Partition.of(i)]);
    match command {
        Command::Write => cut_off(far),
        Command::Elect => cut_off(leader),
        Command::ElectAndWrite => stage.faults.set([Kind::Deaf.of(Parties::ALL).against(leader)]),
        Command::Replace => {
            cut_off(leader);
            write(2);
            await_leader(&[near, far]);
            write(1);
            cut_off(if stage.leads(near) { far } else { near });
        }
        Command::CatchUp => {
            cut_off(near);
            write(12);
            cut_off(far);
        }
    }
    // The service takes a snapshot only after every ten commands.
    let saves = if command == Command::CatchUp { 14 } else { 3 };
    let moments = Moments { duration: ms(2000), replies: 3, outside_messages: 0, saves };
    let mut awaits_winner = command == Command::ElectAndWrite;
    let end = ctx.elapsed() + moments.duration;
    let side = stage.walk.isolate_witness(moments, || {
        if !awaits_winner {
            offer();
        } else if stage.leads(near) || stage.leads(far) {
            cut_off(leader);
            awaits_winner = false;
        } else if ctx.elapsed() + ms(100) > end {
            ctx.cases().cut_case_short("two servers elected no leader within two seconds");
        }
    });
    await_leader(&Vec::from_iter(side.ids()));
    write(5);
    stage.heal();
}
