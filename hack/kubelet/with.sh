#!/usr/bin/env bash
# with.sh COMMAND...: starts the cluster, loads the project's images, runs the command there and removes the cluster.
set -euo pipefail
. "$(dirname "$0")/settings.sh"

"$HERE/require.sh"
# Fail before the trap is set, or it would remove a cluster that another run is using.
[ -n "${HIGHWATER_KUBELET_STAY:-}" ] || require_no_cluster
ended() {
  local code=$?
  trap - EXIT
  [ -n "${HIGHWATER_KUBELET_STAY:-}" ] || "$HERE/down.sh" || true
  exit "$code"
}
trap ended EXIT
trap 'exit 130' INT TERM
if [ -n "${HIGHWATER_KUBELET_STAY:-}" ] && [ -e "$STATE" ]; then
  say "using the cluster that is up"
else
  "$HERE/up.sh"
fi
go -C "$ROOT/hack/dist" mod download # the Helm specs build it, and the cluster has no external network
# Without these, the Gateway specs report NOT RUN.
awk '$1 == "gateway" {print $2}' "$ROOT/test/e2e/security/testdata/crd-modules.txt" | xargs go -C / mod download || true
"$HERE/images.sh" highwater client baseline
"$HERE/load.sh"
"$HERE/in.sh" "$@"
