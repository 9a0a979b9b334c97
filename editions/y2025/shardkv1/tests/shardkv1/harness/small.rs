//! Small cases with the servers and the `ShardConfig` of this package.

use shardkv1::shardcfg::ShardConfig;
pub(crate) use shardkv1_harness::small::*;
use shardkv1_harness::{Solution, shardcfg, small};

/// The cases of a test, simplest first.
pub(crate) type Cases = small::Cases<OwnLab>;

/// The service of one case.
pub(crate) type Service = small::Service<OwnLab>;

/// The lab of this package.
pub(crate) struct OwnLab;

impl Configs for OwnLab {
    type Config = ShardConfig;

    fn export(config: &shardcfg::ShardConfig) -> ShardConfig {
        super::to_lab(config)
    }

    fn import(config: &ShardConfig) -> shardcfg::ShardConfig {
        super::from_lab(config)
    }
}

impl Lab for OwnLab {
    fn solution() -> Solution {
        super::solution()
    }
}
