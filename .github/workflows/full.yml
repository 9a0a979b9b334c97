name: Full checks

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v7
        with:
          # Some parts compare with the last release.
          fetch-depth: 0
      - run: rustup toolchain install --no-self-update
      - uses: Swatinem/rust-cache@v2
      # Ubuntu 24.04 denies user namespaces to bubblewrap, which the grader's tests need.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/full
