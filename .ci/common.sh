# shellcheck shell=bash
# What the scripts of this folder share. They source it first.
set -euo pipefail
cd "$(dirname "$0")/.."

# Variables that a developer's shell has set must not change the checks.
unset "${!LAB_@}" VERBOSE RUST_LOG CARGO_TARGET_DIR
tools=$PWD/target/tools
PATH=$tools/bin:$PATH

# Runs tests of the README's build. With -p instead, Cargo would choose other features for
# some libraries, and build most packages again.
# shellcheck disable=SC2034
built=(cargo test --workspace --all-features --exclude starter-tests)
# shellcheck disable=SC2034
docs=(env RUSTDOCFLAGS="-D warnings" cargo doc --all-features --no-deps --document-private-items)
# With its own target folder, which rustdoc shares, no test waits for the lock of a check.
clippy=(cargo clippy --target-dir target/checks)
# Users may have a newer compiler, for which a planned deprecation is already a warning.
deny_warnings=(-D warnings -D deprecated_in_future)
# The plain solutions are correct, so a test fails if it warns about one. A test with small
# cases also fails if it plays less than its package's percentage of them whole.
# shellcheck disable=SC2034
strict=(env DENY_WARNINGS_OF=plain-tests
    MIN_WHOLE_CASES="plain-tests:96 raft:96 shardkv:96 shardkv1:88 shardtxn:96")

fail() {
    printf 'error: %s\n' "$1" >&2
    exit 1
}

# print_help SCRIPT FILE...: prints the comment at the top of the script. Then prints each part that
# the files define, with the comment above its function `check_PART`.
print_help() {
    sed -n '1d; /^# shellcheck/q; s/^# \{0,1\}//p' "$1"
    printf '\nParts:\n'
    awk '
        /^# / { comment = comment "      " substr($0, 3) "\n"; next }
        /^check_[a-z_]*\(\)/ {
            part = substr($1, 7, length($1) - 8)
            gsub("_", "-", part)
            printf "  %s\n%s", part, comment
        }
        { comment = "" }
    ' "${@:2}"
}

# fails_with TEXT COMMAND...: the command must fail and print the text. Sets `output`.
fails_with() {
    ! output=$("${@:2}" 2>&1) || fail "${*:2} has not failed"
    grep -F -m1 "$1" <<<"$output" || fail "${*:2} has not printed '$1': $output"
}

# all_labs: prints the labs of course.toml, one in a line.
all_labs() {
    sed -n 's/^\[labs\.\([^.]*\)\]$/\1/p' course/course.toml | grep . || fail "course.toml has no lab"
}

# labs_with KEY: prints the labs that set a key in course.toml, one in a line.
labs_with() {
    awk -F '[].[ ]' -v key="$1" '/^\[/ { lab = $3 } $1 == key && $3 != "false" { print lab }' \
        course/course.toml | grep . || fail "no lab of course.toml has the key $1"
}

# A script may set this to a file, which then gets a row for each step. Its steps must be programs,
# because a function would run without `set -e`.
step_times=

# step COMMAND...: prints the command, runs it, and prints how long it took.
step() {
    printf '\n== %s\n' "$*"
    local TIMEFORMAT='== took %0R s, CPU %0U + %0S s'
    if [ -z "$step_times" ]; then
        time "$@"
        return
    fi
    local took status=0 verdict=
    # Only the line of `time` is captured.
    { took=$({ time "$@" >&3 2>&4 3>&- 4>&-; } 2>&1) || status=$?; } 3>&1 4>&2
    printf '%s\n' "$took" >&2
    [ $status = 0 ] || verdict='FAILED: '
    # Before the time, the shell may have named a signal.
    printf '%-26s %s\n' "${took##*== took }" "$verdict$*" >>"$step_times"
    return $status
}

# need PROGRAM COMMAND...: if the program is missing, installs it with the command. Only CI
# may change the machine; a developer gets the command instead.
need() {
    command -v "$1" >/dev/null && return
    [ -n "${CI:-}" ] || fail "$1 is missing: install it, or set CI=true to run: ${*:2}"
    step "${@:2}"
    command -v "$1" >/dev/null || fail "$1 is still missing"
}

# With DENY_SKIPS, the gate's tests fail if they lack a program. Otherwise they print a warning.
need_for_tests() {
    need bwrap debian bubblewrap
    export DENY_SKIPS=1
}

# debian PACKAGE...: installs packages of Debian or Ubuntu.
debian() {
    local root=()
    [ "$(id -u)" = 0 ] || root=(sudo)
    "${root[@]}" apt-get update -qq
    "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -qq "$@" >/dev/null
}

# crate PACKAGE: installs a Rust program under target/tools. A ready build saves minutes.
crate() {
    if command -v micromamba >/dev/null; then
        micromamba create --yes --prefix "$tools/$1" --channel conda-forge "$1"
        mkdir -p "$tools/bin"
        ln -sf "$tools/$1/bin/$1" "$tools/bin/"
    else
        cargo install --locked --debug --root "$tools" "$1"
    fi
}

# The code is formatted, and passes Clippy. The shell, Python and JavaScript files pass
# their linters, except the older files in .ci/unlinted. .ci/quick begins with this part too.
# Needs rustfmt, Clippy, ShellCheck, Ruff, mypy, and Node.js 26 with the packages of package.json.
check_lint() {
    local tool
    for tool in cargo rustfmt cargo-clippy; do
        command -v "$tool" >/dev/null ||
            fail "$tool is missing; install Rust with rustup, then: rustup component add rustfmt clippy"
    done
    step cargo fmt --all --check
    step cargo fmt --manifest-path course/adapters/Cargo.toml -p register -p on-omnipaxos --check
    step .ci/lint
    step "${clippy[@]}" --workspace --all-features --all-targets -- "${deny_warnings[@]}"
    # These tests run only on request, so --all-targets leaves them out.
    step "${clippy[@]}" --workspace --all-features --test browser --test workspaces -- "${deny_warnings[@]}"
    # No other step builds the tools as their aliases do.
    for tool in dslogs dstest lab; do
        step "${clippy[@]}" -p scripts --no-default-features --features $tool --bin $tool -- "${deny_warnings[@]}"
    done
}

# Builds the tools in target/debug. Only a command that names a test gets the features of the tests.
build_tools() {
    step cargo build --workspace --all-features --bin bughunt --bin grader --bin handout --bin lab --test stderr
}
