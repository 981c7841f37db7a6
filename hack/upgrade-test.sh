#!/usr/bin/env bash
# upgrade-test.sh: upgrades a cluster from each release, or from $BASELINE, to bin/. $ONLY selects the checks whose names
# contain it, and arguments go to test/upgrade.
set -euo pipefail
cd "$(dirname "$0")/.."
source hack/baseline.sh
require_commits "${baselines[@]}"

go build -o bin/proofs/ ./test/upgrade ./test/chaos
results=() status=0

# check NAME COMMAND ARG... runs a program, or a command of one, on a scratch copy of the baseline's binaries, and records its result.
check() {
  [[ $1 == *"${ONLY:-}"* ]] || return 0
  rm -rf "$work/installed"
  cp -R "$baseline_bin" "$work/installed"
  # shellcheck disable=SC2086 # the program and its command
  if bin/proofs/$2 -bin "$work/installed" "${@:3}"; then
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
  flags=(-old-bin "$baseline_bin" -old-config "$work/src/config")
  # Transactions came with 0.3.0.
  [[ ! -d $work/src/internal/txn && ! -d $work/src/pkg/txn ]] || flags+=(-transactional)
  # Queues came with 0.4.0.
  [[ ! -d $work/src/internal/share && ! -d $work/src/pkg/share ]] || flags+=(-queues)
  # 0.1.0 has no TLS, Users, Topics or groups.
  secured=()
  [[ ! -d $work/src/config/samples/secured ]] || secured=(-secured -samples test/upgrade/secured)
  if git merge-base --is-ancestor "$(commit_of "${releases[${#releases[@]} - 1]}")" "$(commit_of "$baseline")"; then
    flags+=(-previous)
    check "$baseline, rolling, anonymous clients, never finalized" upgrade "${flags[@]}" -rolling -unfinalized -samples test/upgrade/open "$@"
    check "$baseline, rolling, secured" upgrade "${flags[@]}" -rolling ${secured[@]+"${secured[@]}"} "$@"
  fi
  check "$baseline, stop and start" upgrade "${flags[@]}" ${secured[@]+"${secured[@]}"} "$@"
  if [[ -d $work/src/internal/tier || -d $work/src/internal/storage/tier ]]; then
    journey=(-new-bin bin -seed 1)
    # Secure defaults and format versions came with 0.5.0.
    [[ -d $work/src/pkg/release ]] || journey+=(-earlier-release)
    check "$baseline, buckets and Mirrors" "chaos journeys" "${journey[@]}" -steps mirror,evict,upgrade,restore,promote,restore-topic
  fi
done
((${#results[@]})) || { echo "upgrade-test: no check has \"$ONLY\" in its name" >&2; exit 2; }
printf 'upgrade-test: %s\n' "${results[@]}"
exit $status
