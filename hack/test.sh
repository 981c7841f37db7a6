#!/usr/bin/env bash
# test.sh [--long SEED] [go test flags]: runs the Go tests for `make test` and `make test-long`.
# Without --long, seeds are fixed and sweeps are short. With it, sweeps have their full length and SEED seeds them;
# 0 picks a seed. Needs Go, git and a C compiler for the race detector, but neither root nor Java.
set -euo pipefail
cd "$(dirname "$0")/.."
if ! command -v "${CC:-gcc}" >/dev/null; then
  echo "make test: the race detector needs a C compiler (gcc, or CC=clang)" >&2
  exit 2
fi

seed=1 short=true
if [[ ${1:-} == --long ]]; then
  seed=$2 short=false
  shift 2
  if [[ $seed == 0 ]]; then seed=$((RANDOM * 32768 + RANDOM + 1)); fi
  echo "repeat this run with: make test-long SEED=$seed"
fi
export RAPID_SEED=$seed

KUBEBUILDER_ASSETS=$(go run ./cmd/highwater dev assets)
export KUBEBUILDER_ASSETS
echo "make test: API server in $KUBEBUILDER_ASSETS; building the binaries that process tests run" >&2
make --no-print-directory build
export HIGHWATER_BIN=$PWD/bin

# The tests of these packages and of pkg/sim start no goroutines. The race detector would only slow them tenfold.
sequential='/(pkg/(batch|metadata|replication|quorum/controller|quorum/raft)|internal/assignment/.*|test/(crashlog|imports))$'
mapfile -t plain < <(go list ./... | grep -E "$sequential")
# go test starts packages in this order. Those that depend on timeouts come first, because the controller specs then
# occupy every core. The many short packages fill the gaps at the end.
first=(./pkg/node ./test/e2e ./internal/localkube ./test/badinput ./test/idempotence ./pkg/node/internal/replicas ./controllers ./pkg/log)
mapfile -t raced < <(go list "${first[@]}" ./... | grep -vE "$sequential|/pkg/sim\$")
flags=("-short=$short" -timeout 20m "$@")
# By default, every binary with the race detector sleeps for 1 s before it exits.
export GORACE="atexit_sleep_ms=0 ${GORACE:-}"
status=0
if ! $short; then
  make --no-print-directory sim SEED="$seed" SIM_ARGS="-quorum=1000 -isr=500 -groups=200" || status=1
fi
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
test_sequential() {
  local failed=0
  CGO_ENABLED=0 go test "${flags[@]}" ./pkg/sim -quorum.first="$seed" -isr.first="$seed" -groups.first="$seed" || failed=1
  CGO_ENABLED=0 go test -p 1 "${flags[@]}" "${plain[@]}" || failed=1
  return $failed
}
# The sequential packages only compute, so they run while the first of the others wait. Unlike a background job,
# a pipeline stops as a whole on Ctrl-C.
test_sequential >"$logs/plain" 2>&1 | CGO_ENABLED=1 go test -race "${flags[@]}" "${raced[@]}" 2>&1 | tee "$logs/raced" || status=1
cat "$logs/plain"
if ((status)); then
  # CI systems often show only the end of the output, where the passing packages would hide the failure.
  echo "make test: failed; the last output of the failing packages follows"
  grep -ahvE '^(ok|\?) ' "$logs/plain" "$logs/raced" | tail -n 100 || true
fi
exit $status
