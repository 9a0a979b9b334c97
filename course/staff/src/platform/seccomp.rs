//! Takes the network from a process without the namespaces that containers forbid.

use std::collections::BTreeMap;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition,
    SeccompFilter, SeccompRule,
};

/// On x86-64, each system call has a second number with this bit.
const X32_SYSCALL_BIT: i64 = 0x4000_0000;

/// Lets a command and its descendants create only Unix sockets, which the tests need for their
/// processes. If the filter cannot be installed, the command does not start.
pub(crate) fn deny_network(command: &mut Command) {
    let program = compile();
    let install = move || match &program {
        Ok(program) => seccompiler::apply_filter(program).map_err(|_| io::Error::last_os_error()),
        Err(_) => Err(io::Error::from_raw_os_error(libc::ENOSYS)),
    };
    // SAFETY: the closure only makes system calls, and allocates nothing.
    unsafe { command.pre_exec(install) };
}

/// Fails on an architecture that the library does not know.
#[allow(clippy::useless_conversion, reason = "`c_long` has 32 bits on some targets")]
fn compile() -> Result<BpfProgram, BackendError> {
    let unix = libc::AF_UNIX.cast_unsigned().into();
    let is_not_unix = SeccompCondition::new(0, SeccompCmpArgLen::Dword, SeccompCmpOp::Ne, unix)?;
    let mut denied = BTreeMap::new();
    for bit in [0, X32_SYSCALL_BIT] {
        denied.insert(
            i64::from(libc::SYS_socket) | bit,
            vec![SeccompRule::new(vec![is_not_unix.clone()])?],
        );
        // io_uring can create a socket without that system call.
        denied.insert(i64::from(libc::SYS_io_uring_setup) | bit, Vec::new());
    }
    let error = SeccompAction::Errno(libc::EACCES.cast_unsigned());
    SeccompFilter::new(denied, SeccompAction::Allow, error, std::env::consts::ARCH.try_into()?)?
        .try_into()
}
