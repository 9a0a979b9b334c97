//! Tests how the reference controller handles invalid configurations and unresponsive groups.

use shardkv1::ConfigError;
use shardkv1::shardcfg::{GID_1, ShardConfig};
use tester::{Net, ensure, ensure_eq};

use crate::harness::{Harness, Table, join_or_leave, ms, reference};

/// Nothing changes if the number is not the next one, or if a shard has no group.
#[test]
fn invalid_configurations_change_nothing() {
    tester::test("Test: invalid configurations", |ctx| {
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, None);
        let (controller, client) = (h.controller(), h.client(0));
        let table = Table::put(&client);
        let (current, gid) = (controller.query(), h.new_gid());
        let mut next = current.clone();
        join_or_leave(&mut next, gid);

        let numbered = |num| ShardConfig { num, ..next.clone() };
        let without_groups = ShardConfig { num: next.num, ..ShardConfig::default() };
        let mut without_servers = next.clone();
        without_servers.groups.insert(gid, Vec::new());
        let unknown_group = ShardConfig { groups: current.groups.clone(), ..next.clone() };
        let refused = [
            (numbered(current.num), ConfigError::NotNext(next.num)),
            (numbered(next.num + 1), ConfigError::NotNext(next.num)),
            (without_groups, ConfigError::UnknownGroup(0)),
            (without_servers, ConfigError::UnknownGroup(gid)),
            (unknown_group, ConfigError::UnknownGroup(gid)),
        ];
        for (config, error) in refused {
            ensure_eq!(
                controller.ctrler().change_config_to(&config),
                Err(error),
                WrongResult { index: config.num },
                "the result of change_config_to({config:?})"
            );
            ensure_eq!(
                controller.query(),
                current,
                WrongResult,
                "the configuration after the refusals"
            );
        }
        table.check(&client);
    });
}

/// While a group joins that does not answer, clients can use all keys, and other controllers
/// cannot make another change. When the group starts, it joins.
#[test]
fn an_absent_group_disturbs_no_client() {
    tester::test("Test: a group joins that does not answer", |ctx| {
        let h = Harness::with_group_1(ctx, reference(), Net::Reliable, None);
        let client = h.client(0);
        let table = Table::put(&client);
        let (first, second, gid) = (h.controller(), h.controller(), h.new_gid());
        let (before, mut next) = (second.query(), second.query());
        let joining = ctx.spawn("controller", move || first.join(gid));
        labrt::thread::sleep(ms(5000));
        table.check(&client);
        ensure_eq!(second.query(), before, WrongResult, "query() while the new group is down");
        join_or_leave(&mut next, GID_1 + 7);
        let refused = second.ctrler().change_config_to(&next);
        ensure_eq!(
            refused,
            Err(ConfigError::NotNext(next.num)),
            WrongResult { index: next.num },
            "the result of the change"
        );

        h.start_group(gid);
        joining.join();
        ensure!(
            second.query().is_member(gid),
            NoProgress { waiting: "a join" },
            "group {gid} has not joined: change_config_to has returned, but in the result of \
             query() the group has no shard"
        );
        table.check(&client);
    });
}
