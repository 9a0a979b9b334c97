//! Chooses the sandbox for the submissions, and refuses to go on if none protects the instructor.

use std::path::Path;

use anyhow::{Result, bail};

use super::session::RUN_LIMITS;
use crate::lab::options::SandboxArgs;
use crate::runner::sandbox::{Isolation, Limits, Sandbox};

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
    match sandbox.enable_isolation() {
        Ok(()) if sandbox.isolation == Isolation::NoTmpfsLimit => printing::error_line!(
            "warning: bubblewrap before 0.7.0 cannot limit the sum of temporary files"
        ),
        Ok(()) => {}
        Err(reason) if host.require_isolation => return Err(reason),
        Err(_) if host.user_id.is_some() => {
            sandbox.check_closed(kit)?;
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
