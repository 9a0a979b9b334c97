//! Defines [`Policy`], which has all differences between the plans of the two commands.

/// How an update treats what a user has changed.
pub(super) struct Policy {
    /// What happens to an edited provided file, such as a test, and to the edited code of a lab
    /// that is to get its solution.
    pub(super) on_edit: OnEdit,
    /// Whether an edited README gets the new text too. Otherwise it stays as it is.
    pub(super) merges_readme: bool,
    /// Whether a begun lab gets its skeleton's new manifest, if its own is unedited. Otherwise it
    /// gets only the missing lines.
    pub(super) replaces_unedited_manifest: bool,
    /// Whether a folder or a settings file may be a symbolic link.
    pub(super) follows_links: bool,
    /// Formats the error for a user's file whose path the update needs.
    pub(super) in_the_way: fn(&str) -> String,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum OnEdit {
    /// The update stops, and changes nothing.
    Refuse,
    /// The update saves the file, and replaces it. A top-level or hidden file stays instead,
    /// because files such as `rustfmt.toml` and `.github/workflows` are for settings too.
    Replace,
}

/// `handout --update`. An instructor may have edited a test for the whole class, and must not lose
/// that edit unawares.
pub(super) const FROM_KIT: Policy = Policy {
    on_edit: OnEdit::Refuse,
    merges_readme: true,
    // A skeleton keeps the dependencies that the code of the latest release may use.
    replaces_unedited_manifest: true,
    follows_links: true,
    in_the_way: |path| format!("the kit now needs the path of your file {path}: move the file"),
};

/// `lab update`. A student must get the class's tests, even after adding a debug line to one.
pub(super) const FROM_CLASS: Policy = Policy {
    on_edit: OnEdit::Replace,
    merges_readme: false,
    // An instructor may remove a dependency that the student's code uses.
    replaces_unedited_manifest: false,
    // The class's repository chooses the paths, so none of them may lead out of the workspace.
    follows_links: false,
    in_the_way: |path| {
        format!("your {path} is in the way of the update: rename it, and run this again")
    },
};
