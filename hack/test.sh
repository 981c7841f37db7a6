#!/usr/bin/env bash
# test.sh [--race | --long SEED] [go test flags]: runs the Go tests for `make test`, `test-race` and `test-long`.
# Without --long, seeds are fixed and sweeps are short. With it, sweeps have their full length and SEED seeds them;
# 0 picks a seed. Needs Go and git, but neither root nor Java.
set -euo pipefail
cd "$(dirname "$0")/.."

run=test_all seed=1 short=true specs=(-ginkgo.label-filter=core -shards=2)
case ${1:-} in
  --race)
    run=test_concurrent
    shift
    if ! command -v "${CC:-gcc}" >/dev/null; then
      echo "NOT RUN: the race detector needs a C compiler; install gcc, or set CC=clang" >&2
      exit 3
    fi
    ;;
  --long)
    seed=$2 short=false specs=(-shards=4)
    shift 2
    if [[ $seed == 0 ]]; then seed=$((RANDOM * 32768 + RANDOM + 1)); fi
    echo "repeat this run with: make test-long SEED=$seed"
    ;;
esac
export RAPID_SEED=$seed

KUBEBUILDER_ASSETS=$(go run ./cmd/highwater dev assets)
export KUBEBUILDER_ASSETS
echo "make test: API server in $KUBEBUILDER_ASSETS; building the binaries that process tests run" >&2
make --no-print-directory build
export HIGHWATER_BIN=$PWD/bin

# go test starts packages in this order: the long ones first, so that the many short ones fill the gaps at the end.
packages=(./internal/node ./test/e2e ./internal/localkube ./test/nodes ./internal/node/replicas
  ./controllers ./internal/storage/log ./...)
# A package can need 2 GB and several cores, for the linker or for its servers.
cores=$(getconf _NPROCESSORS_ONLN)
# make lint runs vet.
flags=("-short=$short" -vet=off -timeout 40m -p $((cores < 4 ? cores : 4)) "$@")

# test_with_own_flags tests the packages whose flags the others would reject.
test_with_own_flags() {
  local failed=0
  # The group and transaction tests keep their fixed seeds, because they require rare events that a few random
  # schedules can miss. make sim runs their random schedules.
  GOGC=400 go test "${flags[@]}" ./test/sim/simulator -quorum.first="$seed" -isr.first="$seed" || failed=1
  go test "${flags[@]}" ./controllers "${specs[@]}" || failed=1
  return $failed
}

test_all() {
  local others failed=0
  others=$(go list "${packages[@]}" | grep -vE '/(test/sim/simulator|controllers)$') || return
  # The simulator computes while the first of the others wait. Unlike a background job, a pipeline stops as a whole
  # on Ctrl-C.
  # shellcheck disable=SC2086 # one package per word
  test_with_own_flags >"$logs/own" 2>&1 | go test "${flags[@]}" $others || failed=1
  cat "$logs/own"
  go -C test/flux test "${flags[@]}" ./... || failed=1
  # This needs the machine to itself.
  $short || go test "${flags[@]}" ./internal/node -run TestISRsAreFullAFewRoundsAfterARestart -isr-partitions=2000 || failed=1
  return $failed
}

# A package may have goroutines if its files match the pattern, or if its tests start servers or wait in real time.
# Tests do not run main.go.
test_concurrent() {
  local concurrent='^[[:space:]]*go [[:alpha:]]|\.(Go|AfterFunc|Parallel)\(|<-|httptest|synctest'
  local tested waiting package dir raced=()
  waiting=$(go list -test -f '{{if .ForTest}}{{.ForTest}} {{join .Deps " "}} {{end}}' ./... |
    awk '/\/internal\/(localkube|testkit\/wait) / { print $1 }') || return
  tested=$(go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}} {{.Dir}}{{end}}' "${packages[@]}") || return
  while read -r package dir; do
    # Its nodes and operator are the processes that make test runs, without the race detector.
    [[ $package != */test/e2e ]] || continue
    if grep -qxF "$package" <<<"$waiting" || grep -qE --exclude=main.go "$concurrent" "$dir"/*.go; then
      raced+=("$package")
    fi
  done <<<"$tested"
  # By default, every binary with the race detector sleeps for 1 s before it exits. The tag removes the CLI's indirect
  # import of "plugin", which nearly doubles the time to link with the race detector.
  GORACE="atexit_sleep_ms=0 ${GORACE:-}" CGO_ENABLED=1 \
    go test -race -tags kustomize_disable_go_plugin_support "${flags[@]}" "${raced[@]}"
}

logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT
if ! $run 2>&1 | tee "$logs/all"; then
  # CI systems often show only the end of the output, where the passing packages would hide the failure.
  echo "make test: failed; the last output of the failing packages follows"
  grep -ahvE '^(ok|\?) ' "$logs/all" | tail -n 100 || true
  exit 1
fi
