# The settings of both scripts. `lab gradescope` adds the lines with its options.
# shellcheck shell=bash disable=SC2034
top=${AUTOGRADER:-/autograder}
export CARGO_HOME=$top/build/cargo RUSTUP_HOME=$top/build/rustup CARGO_TARGET_DIR=$top/build/target
export PATH=$CARGO_HOME/bin:$PATH SCRIPTS_WORKSPACE=$top/source/kit
lab=$CARGO_TARGET_DIR/debug/grader
umask 022
chmod o= "$top/source"
cd "$SCRIPTS_WORKSPACE" || exit
options=(--user-id 60001)
seconds=
