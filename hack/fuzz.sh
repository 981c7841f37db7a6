#!/usr/bin/env bash
# fuzz.sh NAME PACKAGE...: runs every fuzz target of the packages, each for FUZZTIME (30s), and reports under NAME
# how many inputs were tried. It continues after a failure, prints the input's file and how to try it again, and
# exits 1. Inputs that failed stay in testdata/fuzz of the package: commit them with the fix.
set -euo pipefail
cd "$(dirname "$0")/.."
label=$1 packages=("${@:2}")
time=${FUZZTIME:-30s}
output=$(mktemp)
trap 'rm -f "$output"' EXIT
fuzz() { go test -run '^$' -fuzz "^$name\$" -fuzztime "$1" -fuzzminimizetime 100x -parallel "${FUZZPARALLEL:-2}" "$package" >"$output" 2>&1; }
# Go's fuzzing engine sometimes reports the end of -fuzztime as a failure. Such a run is repeated once.
time_was_up() { grep -qx '    context deadline exceeded' "$output" && ! grep -q 'Failing input written' "$output"; }
run() { fuzz "$1" || { time_was_up && fuzz "$1"; }; }
last_count() { { echo 0; sed -n "s|.*$1.*|\1|p" "$output"; } | tail -n 1; }
execs() { last_count 'execs: \([0-9]*\)'; }
# On a busy machine, replaying the corpus can use up the time, and Go then passes the target. It gets one longer run.
# Go's count of executions includes the replay.
tried_inputs() { [ "$(execs)" -gt "$(last_count '/\([0-9]*\) completed')" ]; }
run_longer() {
	[[ $time != *x ]] || return 0 # A count of executions, such as 100x, does not depend on the load.
	run 5m || return
	tried_inputs || { echo "no new input was tried in 5m: run 'go clean -fuzzcache', or raise FUZZTIME" >>"$output"; false; }
}
targets=0 failed=0 total=0
for package in "${packages[@]}"; do
	names=$(go test -list '^Fuzz' "$package" | grep '^Fuzz') || { echo "$label: no fuzz target in $package" >&2; exit 1; }
	for name in $names; do
		targets=$((targets + 1))
		if run "$time" && { tried_inputs || run_longer; }; then
			verdict=ok
		else
			verdict=FAILED failed=$((failed + 1))
		fi
		total=$((total + $(execs)))
		printf '%s: %-26s %-22s %10s execs  %s\n' "$label" "$package" "$name" "$(execs)" "$verdict"
		[ $verdict = ok ] || tail -n 40 "$output"
	done
done
echo "$label: $targets targets, $total execs, $failed failed"
[ $failed -eq 0 ]
