#!/usr/bin/env bash
# kube-versions.sh api|smoke [RELEASE...]: runs the API tests, which install the CRDs, on the API server of each minor
# release of Kubernetes. smoke also runs the end-to-end smoke specs. See docs/e2e.md.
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
results=() status=0
for release in "$@"; do
  if ! KUBEBUILDER_ASSETS=$(bin/highwater dev assets --kubernetes "$release"); then
    results+=("NOT RUN: no API server for Kubernetes $release; see the error above")
    ((status)) || status=3
    continue
  fi
  export KUBEBUILDER_ASSETS
  version=$("$KUBEBUILDER_ASSETS/kube-apiserver" --version)
  echo "== $version"
  started=$SECONDS
  # -count=1: Go's test cache does not know which API server a result came from.
  if go test -count=1 ./api/... && { [[ $suite == api ]] || hack/e2e.sh local -label smoke; }; then
    results+=("ok: $version ($((SECONDS - started)) s)")
  else
    results+=("FAILED: $version")
    status=1
  fi
done
printf '%s\n' "${results[@]}"
exit $status
