#!/usr/bin/env bash
# upgrade-test.sh: upgrades a cluster from each release, or from $BASELINE, to bin/. Arguments go to test/upgrade.
set -euo pipefail
cd "$(dirname "$0")/.."
source hack/baseline.sh
require_commits "${baselines[@]}"

go build -o bin/proofs/ ./test/upgrade
results=() status=0
for baseline in "${baselines[@]}"; do
  echo "== building $baseline"
  extract "$baseline"
  build_baseline "$baseline" highwater=highwater node=highwater-node operator=highwater-operator
  rm -rf "$work/installed"
  cp -R "$baseline_bin" "$work/installed"
  flags=()
  # 0.1.0 has no TLS, Users, Topics or groups.
  [[ ! -d $work/src/config/samples/secured ]] || flags+=(-secured -samples test/upgrade/secured)
  # Transactions came with 0.3.0.
  [[ ! -d $work/src/internal/txn ]] || flags+=(-transactional)
  [[ $baseline != "${releases[${#releases[@]} - 1]}" ]] || flags+=(-rollback)
  if bin/proofs/upgrade -bin "$work/installed" -old-bin "$baseline_bin" -old-config "$work/src/config" ${flags[@]+"${flags[@]}"} "$@"; then
    results+=("ok: $baseline")
  elif (($? == 3)); then
    results+=("NOT RUN: $baseline")
    ((status)) || status=3
  else
    results+=("FAILED: $baseline")
    status=1
  fi
done
printf 'upgrade-test: %s\n' "${results[@]}"
exit $status
