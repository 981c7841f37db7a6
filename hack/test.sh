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

# go test starts packages in this order. Those that depend on timeouts come first, because the controller specs then
# occupy every core. The many short packages fill the gaps at the end.
first=(./pkg/node ./test/e2e ./internal/localkube ./test/badinput ./test/idempotence ./pkg/node/internal/replicas ./controllers ./pkg/log)
# Without goroutines, the race detector only slows a package's tests and their linking. A package may have goroutines
# if its files match this pattern, or if its tests start servers or wait in real time. Tests do not run main.go.
concurrent='^[[:space:]]*go [[:alpha:]]|\.(Go|AfterFunc|Parallel)\(|<-|httptest|synctest'
waiting=$(go list -test -f '{{if .ForTest}}{{.ForTest}} {{join .Deps " "}} {{end}}' ./... |
  awk '/\/internal\/(localkube|testkit\/testscale) / { print $1 }')
raced=() plain=()
while read -r package dir; do
  if grep -qxF "$package" <<<"$waiting" || grep -qE --exclude=main.go "$concurrent" "$dir"/*.go; then
    raced+=("$package")
  elif [[ $package != */pkg/sim ]]; then
    plain+=("$package")
  fi
done < <(go list -f '{{.ImportPath}} {{.Dir}}' "${first[@]}" ./...)

# The tag removes the CLI's indirect import of "plugin", which nearly doubles the time to link with the race detector.
flags=("-short=$short" -timeout 40m -tags kustomize_disable_go_plugin_support "$@")
# A package can need 2 GB and several cores, for the linker or for its servers, so at most 4 + 2 run at a time.
cores=$(getconf _NPROCESSORS_ONLN)
jobs=$((cores < 4 ? cores : 4))
# By default, every binary with the race detector sleeps for 1 s before it exits.
export GORACE="atexit_sleep_ms=0 ${GORACE:-}"
status=0
if ! $short; then
  make --no-print-directory sim SEED="$seed" SIM_ARGS="-quorum=1000 -isr=500 -groups=200 -transactions=200 -mirrors=200 -tier=200" || status=1
fi
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
test_sequential() {
  local failed=0
  export CGO_ENABLED=0 GOGC=400
  # The group and transaction tests keep their fixed seeds, because they require rare events that a few random
  # schedules can miss. With --long, make sim has already run their random schedules.
  go test "${flags[@]}" ./pkg/sim -quorum.first="$seed" -isr.first="$seed" || failed=1
  go test -p $(((jobs + 1) / 2)) "${flags[@]}" "${plain[@]}" || failed=1
  return $failed
}
# The sequential packages only compute, so they run while the first of the others wait. Unlike a background job,
# a pipeline stops as a whole on Ctrl-C.
test_sequential >"$logs/plain" 2>&1 | CGO_ENABLED=1 go test -race -p $jobs "${flags[@]}" "${raced[@]}" 2>&1 | tee "$logs/raced" || status=1
cat "$logs/plain"
if ((status)); then
  # CI systems often show only the end of the output, where the passing packages would hide the failure.
  echo "make test: failed; the last output of the failing packages follows"
  grep -ahvE '^(ok|\?) ' "$logs/plain" "$logs/raced" | tail -n 100 || true
fi
exit $status
