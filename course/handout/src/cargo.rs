//! Generates a workspace's manifests and settings.
//!
//! | file | contents |
//! |---|---|
//! | `manifest_gen`, `lints` | the `Cargo.toml` files |
//! | `settings` | the build profile, Cargo's aliases, the labs' dependencies, the editor's settings |
//! | `facades` | labstd and the facades of other crates, and their features |
//! | `harnesses` | the libraries of the labs' tests |
//! | `pins` | the package that keeps `cargo remove` from editing the top manifest |
//! | `cluster_stores` | the binaries behind `lab cluster` |

pub(crate) mod cluster_stores;
pub mod facades;
pub(crate) mod harnesses;
pub(crate) mod lints;
pub(crate) mod manifest_gen;
pub(crate) mod pins;
pub(crate) mod settings;
