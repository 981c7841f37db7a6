#!/usr/bin/env bash
# kube-versions.sh api|smoke [RELEASE...]: runs the API tests, which install the CRDs, on the API server of each minor
# release of Kubernetes. smoke also runs the end-to-end smoke specs. See docs/testing.md#end-to-end-tests.
set -euo pipefail
cd "$(dirname "$0")/.."
export GOFLAGS=-trimpath CGO_ENABLED=0
suite=${1:-}
if [[ $suite != api && $suite != smoke ]]; then
  echo "usage: kube-versions.sh api|smoke [RELEASE...]" >&2
  exit 2
fi
shift
# 1.33 is the last release that overestimates the cost of CEL rules on int-or-string fields.
(($#)) || set -- oldest 1.33 newest

make --no-print-directory build
errors=$(mktemp)
trap 'rm -f "$errors"' EXIT
results=() status=0
for release in "$@"; do
  if ! KUBEBUILDER_ASSETS=$({ bin/highwater dev assets --kubernetes "$release" 2>&1 >&3 | tee "$errors" >&2; } 3>&1); then
    # highwater never exits 3, so only its message tells an unavailable download from any other error.
    if grep -q '^highwater: found no Kubernetes' "$errors"; then
      results+=("NOT RUN: no API server for Kubernetes $release; see the error above")
      ((status)) || status=3
    else
      results+=("FAILED: Kubernetes $release; see the error above")
      status=1
    fi
    continue
  fi
  export KUBEBUILDER_ASSETS
  version=$("$KUBEBUILDER_ASSETS/kube-apiserver" --version)
  echo "== $version"
  started=$SECONDS
  # -count=1: Go's test cache does not know which API server a result came from.
  if go test -count=1 ./api/... && { [[ $suite == api ]] || hack/e2e.sh local -label smoke; }; then
    results+=("ok: $version ($((SECONDS - started)) s)")
  elif (($? == 3)); then
    results+=("NOT RUN: $version; see the output above")
    ((status)) || status=3
  else
    results+=("FAILED: $version")
    status=1
  fi
done
printf '%s\n' "${results[@]}"
exit $status
