//! One group of servers.

mod client;
mod server;
mod shardrpc;

pub(crate) use client::Clerk;
pub use server::KvServer;
pub(crate) use shardrpc::PutArgs;
