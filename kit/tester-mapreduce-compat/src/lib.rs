//! An empty package. The manifest of a MapReduce lab from release ac362291 names it, and that
//! release's updater keeps the line. Without the package, Cargo could not load such a workspace.
//!
//! Today's updater removes the line, so the next release can delete this package.
