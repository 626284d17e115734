#!/usr/bin/env bash
# bench-idle.sh OLD NEW compares the idle servers of two binaries. Both run at the same
# time, each with two nodes and 20 Deployments without replicas.
set -euo pipefail
binaries=("$(realpath "$1")" "$(realpath "$2")")
warmup=150 # longer than the period of Go's garbage collector
samples=240

dir=$(mktemp -d)
cd "$dir"
export HOME=$dir XDG_CACHE_HOME= XDG_STATE_HOME=
servers=()
trap 'kill $(jobs -p); wait; rm -rf "$dir"' EXIT

mkdir app
cat >app/app.jsonnet <<'END'
[
  local labels = { app: 'app' + i };
  {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: labels.app },
    spec: {
      replicas: 0,
      selector: { matchLabels: labels },
      template: { metadata: { labels: labels }, spec: { containers: [{ name: 'main', image: 'app:1' }] } },
    },
  }
  for i in std.range(1, 20)
]
END

for i in 0 1; do
	# How much of a binary is resident depends on how it entered the page cache.
	writ=$dir/bin$i/writ
	install -D "${binaries[i]}" "$writ"

	export KUBECONFIG=$dir/data$i/admin.kubeconfig
	"$writ" server --data data$i --listen 127.0.0.1:0 2>server$i.log &
	servers+=($!)
	timeout 60 sh -c "until grep -q ^serving server$i.log; do sleep 0.2; done"

	for node in a b; do
		"$writ" agent --kubeconfig data$i/node.kubeconfig --name $node --dir $node$i 2>$node$i.log &
	done
	"$writ" apply app --yes --no-wait >/dev/null
	"$writ" backup backup$i/ >/dev/null
done

sleep $warmup
for i in 0 1; do
	"${binaries[i]}" get nodes --kubeconfig data$i/admin.kubeconfig | grep -c ' Ready' | grep -qx 2
done

for second in $(seq 0 $samples); do
	for i in 0 1; do
		awk -v server=$i '/^VmRSS/ { kib = $2 } /^RssAnon/ { own = $2 } FILENAME ~ /schedstat/ { ns += $1 } END { printf "%d %.0f %d %d\n", server, ns, kib, own }' \
			/proc/"${servers[i]}"/{status,task/*/schedstat}
	done
	[ "$second" = $samples ] || sleep 1
done | awk '
	!($1 in first) { first[$1] = $2 }
	{ cpu[$1] = ($2 - first[$1]) / 1e6; memory[$1] += $3 / 1024; own[$1] += $4 / 1024; count[$1]++ }
	END {
		printf "CPU time:    old %.0f ms, new %.0f ms, ratio %.2f\n", cpu[0], cpu[1], cpu[1] / cpu[0]
		printf "mean memory: old %.0f MiB, new %.0f MiB, ratio %.2f\n", memory[0] / count[0], memory[1] / count[1], memory[1] / memory[0]
		printf "  anonymous: old %.0f MiB, new %.0f MiB, ratio %.2f\n", own[0] / count[0], own[1] / count[1], own[1] / own[0]
	}'
