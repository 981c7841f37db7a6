#!/usr/bin/env bash
# deploy.sh registry|kind [HELM FLAG...]: builds the image, makes it available to a cluster, and installs or upgrades the
# chart. make deploy and make deploy-kind run it; docs/install.md lists the variables.
set -euo pipefail
cd "$(dirname "$0")/.."
mode=${1:?usage: deploy.sh registry|kind [HELM FLAG...]}
shift
release=${RELEASE:-highwater} namespace=${NAMESPACE:-highwater-system}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() { echo "$*" >&2; exit 2; }
dist() { go -C hack/dist run . "$@" -root "$PWD" -out "$work" -version "${VERSION:-dev}"; }

if [[ -n ${HELM:-} ]]; then
  helm=("$HELM")
elif command -v helm >/dev/null; then
  helm=(helm)
else
  echo "helm is not in PATH; building the version in hack/tools/helm takes several minutes the first time" >&2
  helm=(go tool -modfile=hack/tools/helm/go.mod helm)
fi

case $mode in
  registry)
    [[ -n ${REGISTRY:-} ]] || fail "REGISTRY is not set; use a registry that the cluster can pull from, such as make deploy REGISTRY=registry.example.com/team"
    digest=$(dist push -registry "$REGISTRY" -platforms "${PLATFORMS:-}")
    # The digest makes the nodes pull a rebuilt image even if its version is the same.
    repository=${REGISTRY%/}/highwater tag=${VERSION:-dev}
    ;;
  kind)
    command -v kind >/dev/null || fail "kind is not in PATH; install it from https://kind.sigs.k8s.io"
    cluster=${KIND_CLUSTER:-kind}
    clusters=$(kind get clusters)
    grep -qxF -- "$cluster" <<<"$clusters" || kind create cluster --name "$cluster" --config hack/kind.yaml
    image=$(dist image -platforms "${PLATFORMS:-linux/$(go env GOHOSTARCH)}")
    { read -r archive && read -r tag; } <<<"$image"
    kind load image-archive "$archive" --name "$cluster"
    # The current kubectl context may be another cluster.
    (umask 077 && kind get kubeconfig --name "$cluster" >"$work/kubeconfig")
    unset HELM_KUBECONTEXT
    helm+=(--kubeconfig "$work/kubeconfig")
    # The full name spares the chart's warning about an image that may not be loaded.
    repository=docker.io/library/highwater digest=
    ;;
  *) fail "unknown mode '$mode'; use registry or kind" ;;
esac

chart=$(dist chart)
"${helm[@]}" upgrade "$release" "$chart" --install --namespace "$namespace" --create-namespace --reset-then-reuse-values --wait \
  --set-string "image.repository=$repository" --set-string "image.tag=$tag" --set-string "image.digest=$digest" "$@"
