# shellcheck shell=bash
# Sourced from the repository root by the scripts that compare this tree with earlier ones. It sets:
#   releases   the names in hack/releases.txt, oldest first
#   baselines  the releases or commits in $BASELINE, or else all releases
#   work       a directory that is removed on exit
if grep -HnvE '^(#.*|[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)? +[0-9a-f]{40})?$' hack/releases.txt >&2; then
  echo "hack/releases.txt is malformed; each line needs a name without a v, such as 0.3.0, a space and the full commit hash" >&2
  exit 2
fi
read -ra releases <<<"$(awk '/^[0-9]/ {printf "%s ", $1}' hack/releases.txt)"
read -ra baselines <<<"${BASELINE:-${releases[*]}}"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# commit_of BASELINE prints the commit of a release, and any other argument unchanged.
commit_of() { awk -v name="$1" '$1 == name {name = $2} END {print name}' hack/releases.txt; }

# require_commits BASELINE... exits 3 if the checkout lacks one. Call it before a loop, where that exit would hide an earlier failure.
require_commits() {
  local name
  for name in "$@"; do
    if ! git cat-file -e "$(commit_of "$name")^{commit}" 2>/dev/null; then
      echo "NOT RUN: $name is not in this checkout; use a full clone (git fetch --unshallow) and a commit or one of: ${releases[*]}" >&2
      exit 3
    fi
  done
}

# extract BASELINE writes that tree to $work/src, or exits 3 if the checkout lacks it.
extract() {
  require_commits "$1"
  rm -rf "$work/src"
  mkdir "$work/src"
  git archive "$(commit_of "$1")" | tar -x -C "$work/src"
}

# build_baseline BASELINE COMMAND=BINARY... builds commands of the extracted tree, once, and sets baseline_bin to their directory.
build_baseline() {
  local name=$1 command ldflags
  shift
  baseline_bin=$PWD/bin/baseline-$(git rev-parse --short "$(commit_of "$name")")
  ldflags="-s -w -X $(go list -m)/internal/buildinfo.Version=baseline-$name"
  mkdir -p "$baseline_bin"
  for command in "$@"; do
    [[ ! -x $baseline_bin/${command#*=} ]] || continue
    go -C "$work/src" build -ldflags "$ldflags" -o "$work/binary" "./cmd/${command%=*}"
    mv "$work/binary" "$baseline_bin/${command#*=}"
  done
}
