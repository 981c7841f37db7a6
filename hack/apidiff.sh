#!/usr/bin/env bash
# apidiff.sh: fails if the Go API of a non-internal package has changed incompatibly since any release, or since $BASELINE.
set -euo pipefail
cd "$(dirname "$0")/.."
source hack/baseline.sh
require_commits "${baselines[@]}"

module=$(go list -m)
go -C hack/tools build -o "$work/apidiff" golang.org/x/exp/cmd/apidiff
"$work/apidiff" -m -w "$work/new.api" "$module"
status=0
for baseline in "${baselines[@]}"; do
  extract "$baseline"
  (cd "$work/src" && "$work/apidiff" -m -w "$work/old.api" "$module")
  # apidiff exits 0 whatever it finds, and lists the internal packages that it skips on stderr.
  if ! changes=$("$work/apidiff" -m -incompatible "$work/old.api" "$work/new.api" 2>"$work/stderr"); then
    cat "$work/stderr" >&2
    exit 1
  fi
  # A main package cannot be imported, so removing a test program breaks no caller.
  go -C "$work/src" list -f '{{if eq .Name "main"}}- package {{.ImportPath}}: removed{{end}}' ./test/... >"$work/programs"
  changes=$(grep -vxFf "$work/programs" <<<"$changes" || [[ $? == 1 ]])
  if [[ -n $changes ]]; then
    printf 'apidiff: incompatible changes since %s; keep the old declarations and add new ones:\n%s\n' "$baseline" "$changes" >&2
    status=1
  else
    echo "apidiff: no incompatible change since $baseline"
  fi
done
exit $status
