//! Attributes stack frames to crates, to report which crate has bypassed the simulator.

use std::path::Path;

use printing::with_slashes;

use super::{
    StackFrame, full_path, is_framework, is_framework_package, parse_frames, workspace_dir,
};

/// The line that makes a crate use labstd instead of std.
pub(crate) const LABSTD_IMPORT: &str = "extern crate labstd as std;";

/// The kind of crate that a stack frame belongs to.
enum FrameOwner {
    /// std or the operating system.
    System,
    Framework,
    Library(String),
    UserCode,
}

impl StackFrame<'_> {
    fn owner(&self, cwd: &str) -> FrameOwner {
        // A dependency may be built without source lines.
        let Some(location) = self.location else { return self.owner_by_name() };
        let location = full_path(location, cwd);
        let has = |parts: &[&str]| parts.iter().any(|part| location.contains(part));
        if has(&["/rustc/", "/rustlib/src/", "/rust/deps/"]) || !location.contains(".rs:") {
            FrameOwner::System
        } else if is_framework(&location) {
            FrameOwner::Framework
        } else if let Some(name) = downloaded_crate(&location) {
            FrameOwner::Library(name)
        } else {
            FrameOwner::UserCode
        }
    }

    fn owner_by_name(&self) -> FrameOwner {
        let Some((start, _)) = self.function.split_once("::") else { return FrameOwner::System };
        let name = start.rsplit(['<', '&', ' ', '[', '(']).next().unwrap_or(start);
        if ["std", "core", "alloc", "__rustc"].contains(&name) {
            FrameOwner::System
        } else if is_framework_package(&name.replace('_', "-")) {
            FrameOwner::Framework
        } else {
            FrameOwner::Library(name.to_owned())
        }
    }
}

/// Returns the crate of a source file that Cargo has taken from a registry or from Git.
fn downloaded_crate(location: &str) -> Option<String> {
    let name = if let Some((_, below)) = location.split_once("/registry/src/") {
        let (up_to_major_version, _) = below.split('/').nth(1)?.split_once('.')?;
        up_to_major_version.rsplit_once('-')?.0
    } else {
        let (_, below) = location.split_once("/git/checkouts/")?;
        below.split('/').next()?.rsplit_once('-')?.0
    };
    Some(name.replace('-', "_"))
}

/// Returns the owner of each frame of a std backtrace, innermost first.
fn frame_owners(backtrace: &str) -> Vec<FrameOwner> {
    let cwd = std::env::current_dir().unwrap_or_default();
    let cwd = with_slashes(&cwd.to_string_lossy()).into_owned();
    parse_frames(&with_slashes(backtrace)).iter().map(|frame| frame.owner(&cwd)).collect()
}

/// Returns the library that the program's innermost function has called. Users know their direct
/// dependencies, but perhaps not the transitive ones.
pub(crate) fn called_library(backtrace: &str) -> Option<String> {
    let mut library = None;
    for owner in frame_owners(backtrace) {
        match owner {
            FrameOwner::System => {}
            FrameOwner::Framework => library = None,
            // Programs use this crate only through re-exports, such as parking_lot's.
            FrameOwner::Library(name) if name == "lock_api" => {}
            FrameOwner::Library(name) => library = Some(name),
            FrameOwner::UserCode => return library,
        }
    }
    None
}

/// Prints an error if a library has spawned the calling OS thread outside the simulation. Bypasses
/// libtest's output capture, because rayon aborts the process when a job panics.
#[track_caller]
pub(crate) fn report_foreign_thread(what: &str) {
    let outermost = frame_owners(&super::capture_unfiltered())
        .into_iter()
        .rfind(|it| !matches!(it, FrameOwner::System));
    if let Some(FrameOwner::Library(name)) = outermost {
        printing::to_stderr(format!(
            "error: a thread of the crate {name} uses a {what} of a simulation at {}; the \
             simulator cannot see that thread: use std::thread instead\n",
            std::panic::Location::caller()
        ));
    }
}

/// Whether the crate that contains this source location has the [`LABSTD_IMPORT`].
pub(crate) fn imports_labstd(location: &str) -> bool {
    let Some((file, _)) = location.rsplit_once(".rs:") else { return false };
    let file = Path::new(&workspace_dir()).join(format!("{file}.rs"));
    let folders = file.ancestors().take_while(|folder| !folder.join("Cargo.toml").exists());
    let mut roots = folders.flat_map(|folder| [folder.join("lib.rs"), folder.join("main.rs")]);
    file_imports_labstd(&file)
        || roots.find(|root| root.exists()).is_some_and(|it| file_imports_labstd(&it))
}

fn file_imports_labstd(file: &Path) -> bool {
    let source = std::fs::read(file).unwrap_or_default();
    String::from_utf8_lossy(&source).lines().any(|line| {
        line.split_once(LABSTD_IMPORT).is_some_and(|(before, _)| !before.contains(['/', '"']))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_library_is_the_one_that_the_program_calls() {
        let called = |calls: &str| {
            let inner = "0: labrt::answer\n1: syscall\n2: parking_lot_core::park";
            called_library(&format!("{inner}\n{calls}\n9: tick\nat /home/raft/src/lib.rs:7:1"))
        };
        for (calls, name) in [
            ("3: <dashmap::lock::RawRwLock as lock_api::RawRwLock>::lock", "dashmap"),
            ("3: f\nat /c/registry/src/r-1a/rayon-core-1.0.0-rc.1/src/a.rs:1:1", "rayon_core"),
            ("3: f\nat C:\\c\\git\\checkouts\\raft-rs-42ab\\5f1c\\src\\a.rs:1", "raft_rs"),
        ] {
            assert_eq!(called(calls).as_deref(), Some(name));
        }
        assert_eq!(called("3: tester::Context::check"), None);
    }

    #[test]
    fn the_labstd_import_is_found_in_the_crate_root() {
        let folder = std::env::temp_dir().join(format!("labrt-line-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        for (start, is_found) in [("", true), ("#[macro_use] ", true), ("// ", false)] {
            std::fs::write(folder.join("lib.rs"), format!("{start}{LABSTD_IMPORT}\r\n")).unwrap();
            assert_eq!(imports_labstd(&format!("{}/log/entry.rs:7:1", folder.display())), is_found);
        }
        std::fs::remove_dir_all(folder).unwrap();
    }
}
