#!/usr/bin/env bash
# baseline-node.sh: builds highwater-node and highwater-operator of the last release, or of $BASELINE, and prints their
# directory. Exits with 3 if the checkout lacks that commit.
set -euo pipefail
cd "$(dirname "$0")/.."
export GOFLAGS=-trimpath CGO_ENABLED=0
source hack/baseline.sh

last=${baselines[${#baselines[@]} - 1]}
extract "$last"
build_baseline "$last" node=highwater-node operator=highwater-operator
echo "$baseline_bin"
