#!/usr/bin/env bash
# test-jitter.sh ROUNDS [go test flags]: runs the tests that start nodes, with random delays compiled into the node.
set -euo pipefail
cd "$(dirname "$0")/.."
rounds=$1
shift
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
overlay=$(go run ./test/jitter "$dir")
KUBEBUILDER_ASSETS=$(go run ./cmd/highwater dev assets)
GOFLAGS="${GOFLAGS:-} -overlay=$overlay"
export KUBEBUILDER_ASSETS GOFLAGS HIGHWATER_BIN=$dir/bin
make --no-print-directory build BIN="$HIGHWATER_BIN" GOFLAGS="$GOFLAGS"
for ((round = 1; round <= rounds; round++)); do
  go test -short -count=1 -p 2 -timeout 20m "$@" ./internal/node/... ./internal/wire/observer ./test/nodes ./test/e2e
done
