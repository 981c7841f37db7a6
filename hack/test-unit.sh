#!/usr/bin/env bash
# test-unit.sh [go test flags]: runs the fast packages for `make test-unit`, with the seeds and sweeps of `make test`.
set -euo pipefail
cd "$(dirname "$0")/.."

# A package is left out if its tests depend, directly or not, on:
#   os/exec    They can start processes. So can client-go, which also takes seconds to link into each test binary.
#   wait       They wait in real time.
#   simulator  They simulate whole clusters.
slow='^(os/exec|.*/internal/testkit/wait|.*/test/sim/simulator)$'
# Each line has the package under test, then a package that is compiled for its tests, and that package's dependencies.
packages=$(go list -test -f '{{if .ForTest}}{{.ForTest}} {{.ImportPath}} {{join .Deps " "}}{{end}}' ./... |
  awk -v slow="$slow" '
    { all[$1]; for (i = 1; i <= NF; i++) if ($i ~ slow) out[$1] }
    END { for (p in all) if (!(p in out)) print p }' | sort)
mapfile -t packages <<<"$packages"
RAPID_SEED=1 CGO_ENABLED=0 GOGC=400 exec go test -short -timeout 5m "$@" "${packages[@]}"
