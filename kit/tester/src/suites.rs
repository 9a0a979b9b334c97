//! Workloads and checks that similar labs share.
//!
//! | file | contents |
//! |---|---|
//! | [`clients`] | the clients of a test, and the history of their calls |
//! | [`kv`] | shared tests and checks of the key/value labs of 2018 to 2024 |
//! | [`versioned`] | the same for the labs of 2025 and 2026, whose keys have versions |
//! | [`register`] | clients of a single register, for systems outside the course |
//! | [`sharded`] | groups of servers that hand shards over, for the sharded labs |
//! | [`rebalancing`] | exhaustive tests of rebalancing, for their controllers |

mod clerk_processes;
pub mod clients;
pub mod kv;
pub mod rebalancing;
pub mod register;
pub mod sharded;
pub mod versioned;
