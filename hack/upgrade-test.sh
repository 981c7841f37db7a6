#!/usr/bin/env bash
# upgrade-test.sh: upgrades a cluster from each release, or from $BASELINE, to bin/. Arguments go to test/upgrade.
set -euo pipefail
cd "$(dirname "$0")/.."
source hack/baseline.sh
require_commits "${baselines[@]}"

go build -o bin/proofs/ ./test/upgrade ./test/internal/journeys
results=() status=0

# check NAME PROGRAM ARG... runs a program on a scratch copy of the baseline's binaries, and records its result.
check() {
  rm -rf "$work/installed"
  cp -R "$baseline_bin" "$work/installed"
  if "bin/proofs/$2" -bin "$work/installed" "${@:3}"; then
    results+=("ok: $1")
  elif (($? == 3)); then
    results+=("NOT RUN: $1")
    ((status)) || status=3
  else
    results+=("FAILED: $1")
    status=1
  fi
}

for baseline in "${baselines[@]}"; do
  echo "== building $baseline"
  extract "$baseline"
  build_baseline "$baseline" highwater=highwater node=highwater-node operator=highwater-operator
  flags=()
  # 0.1.0 has no TLS, Users, Topics or groups.
  [[ ! -d $work/src/config/samples/secured ]] || flags+=(-secured -samples test/upgrade/secured)
  # Transactions came with 0.3.0.
  [[ ! -d $work/src/internal/txn ]] || flags+=(-transactional)
  old=(-old-bin "$baseline_bin" -old-config "$work/src/config")
  if [[ $baseline == "${releases[${#releases[@]} - 1]}" ]]; then
    check "$baseline, anonymous clients" upgrade "${old[@]}" -samples test/upgrade/open -transactional -rollback "$@"
    flags+=(-rollback)
  fi
  check "$baseline" upgrade "${old[@]}" ${flags[@]+"${flags[@]}"} "$@"
  if [[ -d $work/src/internal/tier ]]; then
    check "$baseline, buckets and Mirrors" journeys -new-bin bin -seed 1 -steps mirror,evict,upgrade,restore,promote,restore-topic
  fi
done
printf 'upgrade-test: %s\n' "${results[@]}"
exit $status
