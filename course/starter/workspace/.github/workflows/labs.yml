# Runs the tests of each part after a push, and shows the points in the summary of the run.
name: labs
on: [push]

permissions:
  contents: read

# A later push ends the run of an earlier one.
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install --no-self-update
      # Cargo rebuilds what is newer than the cache, and a checkout makes every file new. So the
      # kit gets an old date, and the key of the cache changes with the kit instead.
      - run: find kit labrpc scripts -exec touch -t 200001010000 {} +
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ hashFiles('kit/**', 'labrpc/**', 'scripts/**', 'Cargo.toml') }}
          cache-workspace-crates: true
          # Until the last lab is done, some tests fail.
          cache-on-failure: true
      - name: Test
        timeout-minutes: 25
        run: |
          status=0
          part() { cargo test --no-fail-fast -p "$@" || status=1; }
{{jobs}}
          exit "$status"
      - name: Points
        if: ${{ !cancelled() }}
        shell: bash
        run: scripts/lab points | tee -a "$GITHUB_STEP_SUMMARY"
