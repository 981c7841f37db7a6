#!/usr/bin/env bash
# baseline-node.sh: builds highwater-node and highwater-operator of the oldest release, or of $BASELINE, and prints their
# directory. Exits with 3 if the checkout lacks that commit.
set -euo pipefail
cd "$(dirname "$0")/.."
export GOFLAGS=-trimpath CGO_ENABLED=0
source hack/baseline.sh

extract "${baselines[0]}"
build_baseline "${baselines[0]}" node=highwater-node operator=highwater-operator
echo "$baseline_bin"
