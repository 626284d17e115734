#!/usr/bin/env bash
# Measures three Writ servers beside three etcd members with a kube-apiserver each:
# make bench-servers. The table has the medians of ROUNDS (3) alternating rounds.
source "$(dirname "$0")/bench-peers.sh"

# Member N has the client port 2370N, and its process ID is running[N].
start_etcd() {
	local client=http://127.0.0.1:2370$1 peer=http://127.0.0.1:2371
	"$peers/etcd" --name "e$1" --data-dir "$dir/state/$1" --listen-client-urls "$client" --advertise-client-urls "$client" \
		--listen-peer-urls "$peer$1" --initial-advertise-peer-urls "$peer$1" \
		--initial-cluster "e0=${peer}0,e1=${peer}1,e2=${peer}2" --log-level error 2>>"$dir/etcd.log" &
	running[$1]=$!
}

# start_writ N FLAG… returns when the server is a voter.
start_writ() {
	: >"$dir/writ$1.log"
	"$dir/writ" server --data "$dir/state/$1" --listen "127.0.0.1:2370$1" "${@:2}" 2>>"$dir/writ$1.log" &
	running[$1]=$!
	until grep -q ^serving "$dir/writ$1.log"; do
		kill -0 "${running[$1]}"
		sleep 0.05
	done
}

# find_leader SCHEME prints the member whose metrics say that it leads.
find_leader() {
	for ((n = 0; ; n = (n + 1) % 3)); do
		curl -sk -H "Authorization: Bearer $token" "$1://127.0.0.1:2370$n/metrics" | grep '_is_leader 1' >/dev/null && break
	done
	echo $n
}

# measure_failover COLUMN START SCHEME PATH BODY times from SIGKILL of the leader to
# the next write through a follower. Each attempt has 100 ms.
measure_failover() {
	local leader begin header=(-H "Content-Type: application/json")
	[ "$3" = http ] || header+=(-H "Authorization: Bearer $token")
	for _ in 1 2 3 4 5; do
		leader=$(find_leader "$3")
		kill -KILL "${running[leader]}"
		begin=$(now)
		wait "${running[leader]}" 2>/dev/null || true
		until curl -skf --max-time 0.1 "${header[@]}" -d "$5" "$3://127.0.0.1:2370$(((leader + 1) % 3))$4" >/dev/null; do :; done
		echo "failover-ms $(since "$begin")" >>"$dir/rows/$1"
		"$2" "$leader"
		sleep 3
	done
}

# measure_creates COLUMN PORT
measure_creates() {
	ask warm "$2" "$token" -n 2000 -prefix warm
	ask "$1" "$2" "$token" -n 11000 -prefix c
	echo "MiB $(memory "${running[@]}")" >>"$dir/rows/$1"
}

measure_kubernetes() {
	token=bench
	for n in 0 1 2; do start_etcd $n; done
	until_ready http://127.0.0.1:23700/readyz
	measure_failover kube start_etcd http /v3/kv/put '{"key":"YQ==","value":"YQ=="}'
	# First with a single kube-apiserver, which is not highly available.
	local members=http://127.0.0.1:23700,http://127.0.0.1:23701,http://127.0.0.1:23702
	start_apiserver $members 23720
	sleep 8 # until its default namespace exists and start-up work has ended
	measure_creates single 23720
	start_apiserver $members 23721
	start_apiserver $members 23722
	sleep 10
	echo "MiB $(memory "${running[@]}")" >>"$dir/rows/kube"
}

measure_writ() {
	start_writ 0
	token=$(create_token "$dir/state/0")
	read -ra join < <("$dir/writ" token create --server --kubeconfig "$dir/state/0/admin.kubeconfig" 2>/dev/null | grep -o -e '--join.*')
	for n in 1 2; do start_writ $n "${join[@]}"; done
	measure_failover writ start_writ https /api/v1/namespaces/default/configmaps '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"generateName":"f"}}'
	local leader
	leader=$(find_leader https)
	measure_creates writ "2370$leader"
	ask follower "2370$(((leader + 1) % 3))" "$token" -n 11000 -prefix f
	[ "$1" != "$rounds" ] || measure_catch_up "2370$leader"
}

# measure_catch_up PORT adds a fourth server while eight clients write.
measure_catch_up() {
	local begin writer
	ask warm "$1" "$token" -n "$objects" -prefix many
	"$dir/load" -address "127.0.0.1:$1" -token "$token" -n 1000000 -clients 8 -prefix during &
	writer=$! begin=$(now)
	start_writ 3 "${join[@]}"
	echo "join-ms $(since "$begin")" >>"$dir/rows/writ"
	kill $writer # fails if a write has failed
}

for round in $(seq "$rounds"); do
	for system in kubernetes writ; do
		"measure_$system" "$round"
		stop
		rm -rf "$dir/state"
	done
done

printf '%-58s %10s %10s %7s\n' "" writ peer of
line "durable creates of 1 KiB by 64 clients, /s" single create.per-s
line "  beside the same through a Writ follower" follower create.per-s
line "memory afterwards, beside one kube-apiserver, MiB" single MiB
line "  beside three" kube MiB
line "failover, beside etcd, ms" kube failover-ms
line "a new member votes, with $objects objects more, ms" none join-ms
