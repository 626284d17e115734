#!/usr/bin/env bash
# Usage: fuzz.sh TIME [REGEXP]
# Runs the fuzz targets one by one, since 'go test -fuzz' takes only one. Go saves a
# failing input in the package's testdata/fuzz, where it becomes a regression test.
set -uo pipefail
cd "$(dirname "$0")/.."
targets=$(git grep --untracked -oE '^func Fuzz\w+' -- '*_test.go' | sed 's/:func / /' | grep -E -- "${2:-.}") ||
	{ echo "no fuzz target matches '${2:-}'" >&2; exit 2; }

# runTarget TIME fuzzes $name of $package, and sets $out. Go's fuzzer sometimes reports the end
# of TIME as a failure, without an input. Only that is retried.
runTarget() {
	for _ in 1 2 3; do
		out=$("${GO:-go}" test -vet=off -run '^$' -fuzz "^$name\$" -fuzztime "$1" -fuzzminimizetime 2s "$package" 2>&1 </dev/null) && return

		if grep -q 'Failing input' <<<"$out" || ! grep -qx ' *context deadline exceeded' <<<"$out"; then
			break
		fi
	done
	return 1
}

failed=()
while read -r file name; do
	package=./$(dirname "$file")
	if runTarget "$1"; then
		# With a short TIME, a slow target can end while it still replays its corpus.
		echo "ok   $package $name: $(grep -oE 'execs: [0-9]+' <<<"$out" | tail -n 1 | grep . || echo 'only its corpus; raise FUZZTIME')"
	else
		printf 'FAIL %s %s\n%s\n' "$package" "$name" "$out"
		failed+=("$name")
	fi
done <<<"$targets"
[ ${#failed[@]} = 0 ] || { echo "failed: ${failed[*]}" >&2; exit 1; }
