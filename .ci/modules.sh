#!/bin/sh
# Checks that the modules of test programs require the same versions as go.mod. With any
# other version of a shared dependency, Kubernetes' packages are compiled again.
#
#	.ci/modules.sh [--fix]
set -eu
cd "$(dirname "$0")/.."

# kube-router needs an unreleased commit of netlink, which Kubernetes' packages do not import.
listDifferences() {
	awk '{ sub(/^require /, "") }
		$2 !~ /^v[0-9]/ || $1 == "github.com/vishvananda/netlink" { next }
		NR == FNR { wanted[$1] = $2; next }
		$1 in wanted && wanted[$1] != $2 { print $1 "@" wanted[$1] }' go.mod "$1/go.mod"
}

status=0
for module in cluster/apiserver/testdata/operator .ci/kubectl .ci/flux .ci/netpol .ci/kube/netpol; do
	if [ "${1:-}" = --fix ]; then
		for requirement in $(listDifferences $module); do
			go -C $module mod edit -require="$requirement"
		done
		go -C $module mod tidy
	fi

	for requirement in $(listDifferences $module); do
		echo "$module/go.mod must require $requirement: run '.ci/modules.sh --fix', or else upgrade it in go.mod" >&2
		status=1
	done
done
exit $status
