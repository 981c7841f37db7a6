#!/usr/bin/env bash
# e2e.sh BACKEND [FLAG...]: builds test/e2e and runs it on local, kubelet or kubeconfig. See docs/testing.md#end-to-end-tests.
set -euo pipefail
cd "$(dirname "$0")/.."
export GOFLAGS=-trimpath CGO_ENABLED=0
backend=${1:?usage: e2e.sh local|kubelet|kubeconfig [FLAG...]}
shift

# Run the test binary directly, because go test would turn exit code 3 (NOT RUN) into 1.
suite=$PWD/bin/e2e.test
case $backend in
  local)
    command=("$suite" -bin bin)
    ;;
  kubelet)
    command=(hack/kubelet/with.sh "$suite" -backend kubeconfig -machine "$PWD/hack/kubelet"
      -baseline-image registry.local/highwater-baseline:1)
    ;;
  kubeconfig)
    if [[ -z ${KUBECONFIG:-} || -z ${HIGHWATER_IMAGE:-} || -z ${HIGHWATER_CLIENT_IMAGE:-} ]]; then
      echo "NOT RUN: set KUBECONFIG, and set HIGHWATER_IMAGE and HIGHWATER_CLIENT_IMAGE to images that the cluster can pull" >&2
      exit 3
    fi
    command=("$suite" -backend kubeconfig -image "$HIGHWATER_IMAGE" -client-image "$HIGHWATER_CLIENT_IMAGE"
      -baseline-image "${HIGHWATER_BASELINE_IMAGE:-}")
    ;;
  *)
    echo "unknown backend '$backend'; use local, kubelet or kubeconfig" >&2
    exit 2
    ;;
esac
make --no-print-directory build
hack/progress.sh "compiling the e2e suite" go test -c -vet=off -ldflags '-s -w' -o "$suite" ./test/e2e
[[ -t 1 ]] || command+=(-ginkgo.no-color)
exec "${command[@]}" -ginkgo.v -ginkgo.timeout=24h "$@"
