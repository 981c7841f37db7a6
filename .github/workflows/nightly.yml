name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - id: list
        run: |
          suites=$(go run ./hack/releasecheck -full list)
          echo "suites=$suites" >>"$GITHUB_OUTPUT"
  check:
    name: ${{ matrix.suite.name }}
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 135 # release-check stops a suite after 120
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.list.outputs.suites) }}
    env:
      SUITE: ${{ matrix.suite.name }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # several suites build the releases
          persist-credentials: false
      - uses: ./.github/actions/setup
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: sudo apt-get update && sudo apt-get install -y kcat prometheus
      - if: ${{ matrix.suite.name == 'e2e-gateway' }}
        run: |
          "$CONDA/bin/conda" create -y -p "$RUNNER_TEMP/traefik" --override-channels -c conda-forge traefik=3.7
          echo "$RUNNER_TEMP/traefik/bin" >>"$GITHUB_PATH"
      - if: ${{ !matrix.suite.root }}
        run: make release-check SUITES="$SUITE"
      - if: ${{ matrix.suite.root }}
        run: sudo --preserve-env env PATH="$PATH" make release-check SUITES="$SUITE"
      - if: ${{ failure() }}
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.suite.name }}
          path: out/
