//! What `handout --update` does only for the workspaces of older releases.
//!
//! | file | contents |
//! |---|---|
//! | `features` | leaves out the dependencies and features that older code cannot take |
//! | `harness_compat` | a harness function whose signature differs between releases |
//! | `labstd` | the labs from before labstd, and the records from before skeletons had hashes |
//! | `notes` | what the user must do after such an update |

pub(super) mod features;
pub(super) mod harness_compat;
pub(super) mod labstd;
pub(super) mod notes;
