name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  check:
    name: make ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        target: [test-long, e2e, e2e-versions, sim, sim-mutants, crash-log, chaos, soak, limits, upgrade-test, dist-test, compat-clients, kafka-diff]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # upgrade-test builds the released commit
          persist-credentials: false
      - uses: ./.github/actions/setup
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 17
      - run: sudo apt-get update && sudo apt-get install -y kcat
      - run: make "$TARGET"
        env:
          LABEL: "!root" # the e2e specs for disk faults need loop devices
          TARGET: ${{ matrix.target }}
