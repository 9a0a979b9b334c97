//! Chooses the sandbox for the submissions, and refuses to go on if none protects the instructor.

use std::path::Path;

use anyhow::{Result, bail, ensure};
use toolbox::files::is_regular_file;

use super::points;
use super::scheme::PlannedTest;
use super::session::RUN_LIMITS;
use crate::grader::options::{Options, Outputs, SandboxArgs};
use crate::sandbox::{Isolation, Limits, Sandbox};

/// Whose code runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Code {
    Ours,
    Students,
}

/// Returns the sandbox. A submission must read neither the kit nor the `private` paths.
pub(super) fn choose(
    kit: &Path,
    host: &SandboxArgs,
    private: &[&Path],
    code: Code,
) -> Result<Sandbox> {
    let limits = Limits { memory: host.memory.unwrap_or(RUN_LIMITS.memory), ..RUN_LIMITS };
    let mut sandbox = Sandbox::new(limits, host.user_id);
    sandbox.hidden_folder = Some(kit.to_owned());
    if host.no_isolation {
        return Ok(sandbox);
    }
    let bubblewrap = sandbox.enable_isolation();
    protect(sandbox, bubblewrap, host, &[&[kit], private].concat(), code)
}

/// Accepts bubblewrap, or else makes up for it.
fn protect(
    mut sandbox: Sandbox,
    bubblewrap: Result<()>,
    host: &SandboxArgs,
    private: &[&Path],
    code: Code,
) -> Result<Sandbox> {
    match bubblewrap {
        Ok(()) if sandbox.isolation == Isolation::NoTmpfsLimit => printing::error_line!(
            "warning: bubblewrap before 0.7.0 cannot limit the sum of temporary files"
        ),
        Ok(()) => {}
        Err(reason) if host.require_isolation => return Err(reason),
        Err(_) if host.user_id.is_some() => {
            private.iter().try_for_each(|path| sandbox.check_closed(path))?;
            sandbox.deny_network()?;
        }
        Err(reason) if code == Code::Ours => {
            printing::error_line!("warning: `lab grade` will need a sandbox: {reason:#}");
        }
        Err(reason) => bail!(
            "nothing is graded without a sandbox: {reason:#}. As root in a container, pass \
             --user-id instead. For code that you trust, pass --no-isolation"
        ),
    }
    Ok(sandbox)
}

/// Returns an error if, with only `--user-id`, a file could show a hidden test to a submission.
pub(super) fn check_hidden_tests(
    sandbox: &Sandbox,
    plan: &[PlannedTest],
    options: &Options,
) -> Result<()> {
    let has_hidden_tests = plan.iter().any(|planned| points::is_hidden(&planned.test));
    if !has_hidden_tests || sandbox.is_isolated() || sandbox.user.is_none() {
        return Ok(());
    }
    ensure!(
        !options.all,
        "without bubblewrap, a submission can leave a hidden test in /tmp for the next one: \
         install bubblewrap, or grade each submission in a new container, without --all"
    );
    let Outputs { json, junit, page, csv, .. } = &options.files;
    for file in [json, junit, page, csv].into_iter().flatten().filter(|it| is_regular_file(it)) {
        // Each save creates a new file, so only the folder's permissions last.
        sandbox.check_closed(file.canonicalize()?.parent().expect("a file has a folder"))?;
    }
    Ok(())
}

#[cfg(all(test, target_os = "linux"))]
mod tests;
