#!/usr/bin/env bash
# Gradescope runs this script once, as root, when it builds the image. The script builds all that
# does not depend on a submission, and fails if the kit's own solution does not pass.
set -euo pipefail
# shellcheck source=course/staff/src/grader/gradescope/common.sh
. "${AUTOGRADER:-/autograder}/source/common.sh"

if ! command -v cc || ! command -v git || ! command -v curl; then
    apt-get update
    apt-get install --yes --no-install-recommends ca-certificates curl gcc git libc6-dev
fi
if ! command -v cargo; then
    curl --proto '=https' --tlsv1.2 -sSf https://sh.rustup.rs |
        sh -s -- -y --no-modify-path --profile minimal --component clippy,rustfmt
fi
cargo fetch --locked
cargo build --locked -p staff --bin grader
"$lab" check "${options[@]}"
