#!/usr/bin/env bash
# Usage: .ci/bench-build.sh COMMIT...
#
# Measures a first use of each commit, in a new clone with empty caches: the build
# of writ, and then 'make test'. Prints the times, and their ratios to the first commit's.
set -euo pipefail
repository=$(cd "$(dirname "$0")/.." && pwd)
if [ $# = 0 ]; then
	echo "usage: .ci/bench-build.sh COMMIT..." >&2
	exit 2
fi

work=$(mktemp -d)
trap 'chmod -R u+w "$work" && rm -rf "$work"' EXIT
status=0

# measure COMMIT STEP COMMAND... runs the command, and adds its times to the results.
measure() {
	local TIMEFORMAT="$1 $2 %R %U %S"
	if ! { time "${@:3}" 2>&1; } 2>>"$work/results"; then
		echo "$1: the $2 failed, so its times may not be comparable" >&2
		status=1
	fi
}

for name; do
	commit=$(git -C "$repository" rev-parse --short "$name^{commit}")
	export XDG_CACHE_HOME=$work/$commit/cache
	export GOCACHE=$XDG_CACHE_HOME/go-build
	export GOMODCACHE=$XDG_CACHE_HOME/modules

	git clone --quiet --no-checkout "$repository" "$work/$commit/writ"
	cd "$work/$commit/writ"
	git checkout --quiet "$commit"

	# This downloads the modules, which is not part of the build's time.
	go list -deps ./cmd/writ >/dev/null
	measure "$commit" build make build
	measure "$commit" test make test
done

awk '
function report(commit, step, wall, cpu) {
	if (!(step in firstWall)) {
		firstWall[step] = wall
		firstCPU[step] = cpu
	}
	printf "%-10s %-6s %6.0f s (%.2fx) %6.0f CPU s (%.2fx)\n", commit, step, wall, wall / firstWall[step], cpu, cpu / firstCPU[step]
}
{
	report($1, $2, $3, $4 + $5)
	totalWall[$1] += $3
	totalCPU[$1] += $4 + $5
}
$2 == "test" { report($1, "both", totalWall[$1], totalCPU[$1]) }
' "$work/results"
exit $status
