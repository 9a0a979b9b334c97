name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

# The version for which the lints are clean; full.yml has it too. The variable overrides
# rust-toolchain.toml, so that a new Rust cannot fail an unchanged commit.
env:
  RUSTUP_TOOLCHAIN: "1.100.1"

jobs:
  list:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        shell: bash
        run: |
          parts=$(.ci/run --list | jq --raw-input --null-input --compact-output '[inputs]')
          echo "parts=$parts" >> "$GITHUB_OUTPUT"

  gate:
    needs: list
    strategy:
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --no-self-update --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.part }}
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # Ubuntu 24.04 denies user namespaces to bubblewrap, which the grader's tests need.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run ${{ matrix.part }}

  platform:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, ubuntu-24.04-arm, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --no-self-update --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - run: .ci/platforms hashes > hashes.txt
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.os }}
          path: hashes.txt
      - run: cargo check --workspace --all-features --all-targets
      # The reports of mistakes depend most on the system.
      - run: cargo test -p raft --all-features --test raft
      - run: cargo test -p mapreduce MR
        if: runner.os != 'Windows'
      - run: cargo handout ../labs --year 2026 --lab raft --with-solution raft
      - run: cargo dstest -n 10 3A && cargo lab status
        working-directory: ../labs

  equal-runs:
    needs: platform
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/download-artifact@v8
      - run: diff --from-file ubuntu-latest/hashes.txt ./*/hashes.txt

  deny:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command: check licenses bans sources
          rust-version: ${{ env.RUSTUP_TOOLCHAIN }}
