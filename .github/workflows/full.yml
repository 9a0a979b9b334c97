name: Full checks

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

# The version for which the lints are clean; ci.yml has it too. The variable overrides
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
          parts=$(.ci/full --list | jq --raw-input --null-input --compact-output '[inputs]')
          echo "parts=$parts" >> "$GITHUB_OUTPUT"

  part:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          # Some parts compare with the last release.
          fetch-depth: 0
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --no-self-update --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
        with:
          # The parts share one cache. This one builds all tests, which most others need.
          save-if: ${{ matrix.part == 'hunt-sweeps' }}
      # Ubuntu 24.04 denies user namespaces to bubblewrap, which the grader's tests need.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/full ${{ matrix.part }}

  # This is not a part of .ci/full, because the database of advisories needs a network.
  advisories:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command: check advisories
          rust-version: ${{ env.RUSTUP_TOOLCHAIN }}

  # Students use the newest Rust. When the gate passes with it, raise the version above.
  stable:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    env:
      RUSTUP_TOOLCHAIN: stable
    steps:
      - uses: actions/checkout@v7
        with:
          # A test of the grader reads the solution of an earlier release.
          fetch-depth: 0
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --no-self-update --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      # The job `part` says why the tests need this setting.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run
      # The grader depends most on Cargo.
      - run: .ci/full grader
