name: CI
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  check:
    name: make ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        target: [lint, lint-workflows, generated-clean, crd-check, test, test-race, example-test, docs-check, demo]
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # git describe gives the version
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: make "$TARGET"
        env:
          TARGET: ${{ matrix.target }}
