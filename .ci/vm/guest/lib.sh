# What all steps share. Each process is slow under emulation, so steps start few.
set -euo pipefail
trap 'echo "${BASH_SOURCE[0]:-$0}:$LINENO: failed: $BASH_COMMAND" >&2' ERR
export KUBECONFIG=/var/lib/writ-server/admin.kubeconfig
cd /share/guest

# expect WHAT GOT PATTERN compares with a glob pattern.
expect() {
	if [[ $2 != $3 ]]; then
		printf '%s:\n  got:  %s\n  want: %s\n' "$@" >&2
		return 1
	fi
	echo "ok: $1"
}

# retry repeats a command until it succeeds, for two minutes.
retry() {
	local deadline=$((SECONDS + 120)) output
	until output=$("$@" 2>&1); do
		if ((SECONDS > deadline)); then
			printf 'timed out: %s\n%s\n' "$*" "$output" >&2
			return 1
		fi
		sleep 3
	done
	echo "$output"
}

# expectOutput PATTERN COMMAND...
expectOutput() {
	expect "${*:2}" "$("${@:2}" 2>&1)" "$1"
}

# runManual TEXT [PAGE] runs the first code block of docs/servers.md, or another page, that contains a text.
runManual() {
	local block page=${2:-servers.md}
	block=$(awk -v text="$1" '
		/^```/ && inside && index(block, text) { printf "%s", block; exit }
		/^```/ { inside = !inside; block = ""; next }
		{ block = block $0 "\n" }' "/share/$page")
	if [ -z "$block" ]; then
		echo "docs/$page has no code block with '$1'" >&2
		return 1
	fi
	sh -ec "$block"
}

runOutside() {
	nsenter --net=/run/netns/outside "$@"
}

# fetch requests a URL from the second machine.
fetch() {
	runOutside timeout 3 busybox wget -q -O - "$1"
}

# listContainers prints a field of the container's status for each pod of pods.yaml.
listContainers() {
	kubectl get pods client store stubborn -o "jsonpath={.items[*].status.containerStatuses[0].$1}"
}

# awaitPods waits until the pods of pods.yaml serve, after that many restarts.
awaitPods() {
	retry fetch http://192.0.2.1:30080/name
	retry expectOutput "$1 $1 $1" listContainers restartCount
	retry expectOutput 'true true true' listContainers ready
}

# expectHealthy allows one problem: the suite makes no backup.
expectHealthy() {
	local status
	status=$(writ status 2>&1)
	expect 'writ status' "$status" '*backup: none is recorded*not healthy: 1 problem'
}
