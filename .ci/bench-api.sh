#!/usr/bin/env bash
# Measures Writ's API beside kube-apiserver with etcd, and beside etcd itself, on this
# machine: make bench-api, which builds them into PEERS first. The servers take turns,
# ROUNDS times (3), and the table has the medians: compare the columns, not the figures
# with those of other machines.
set -euo pipefail
cd "$(dirname "$0")/.."
peers=${PEERS:-$PWD/bin/kube}
rounds=${ROUNDS:-3}
objects=${OBJECTS:-100000}
dir=$(mktemp -d)
running=()
stop() { # the last first: kube-apiserver waits a minute for an etcd that is gone
	for ((i = ${#running[@]} - 1; i >= 0; i--)); do
		kill "${running[i]}" 2>/dev/null || true
		wait "${running[i]}" 2>/dev/null || true
	done
	running=()
}
trap 'stop; rm -rf "$dir"' EXIT
mkdir "$dir/rows"
: >"$dir/rows/none" # for what has no peer
export GOFLAGS=-buildvcs=false

go build -ldflags "-s -w" -o "$dir/writ" ./cmd/writ
go build -o "$dir/load" ./.ci/load

now() { date +%s%N; }
since() { echo $((($(now) - $1) / 1000000)); }
memory() { awk '/VmRSS/{sum += $2} END {print sum / 1024}' $(printf '/proc/%s/status ' "$@"); }

# until_ready URL CURL-OPTION… waits for an answer of ok.
until_ready() {
	until curl -sk --max-time 2 "$@" | grep -q ok; do
		kill -0 "${running[-1]}"
		sleep 0.01
	done
}

# ask COLUMN PORT TOKEN OPTION… measures one thing.
ask() {
	"$dir/load" -address "127.0.0.1:$2" -token "$3" -pids "$(IFS=,; echo "${running[*]}")" "${@:4}" >>"$dir/rows/$1"
}

# measure COLUMN PORT TOKEN: what both API servers are asked for.
measure() {
	ask warm "${@:2}" -mode create -n 2000 -prefix warm
	ask "$@" -mode create -n 11000 -prefix c
	ask "$@" -mode list -n 10
	ask "$@" -mode watch -n 100 -clients 100 -prefix w
}

start_etcd() {
	rm -rf "$dir/etcd"
	"$peers/etcd" --name bench --data-dir "$dir/etcd" --listen-client-urls http://127.0.0.1:23790 --advertise-client-urls http://127.0.0.1:23790 \
		--listen-peer-urls http://127.0.0.1:23800 --initial-advertise-peer-urls http://127.0.0.1:23800 \
		--initial-cluster bench=http://127.0.0.1:23800 --log-level error 2>>"$dir/etcd.log" &
	running+=($!)
	until_ready http://127.0.0.1:23790/readyz
}

kubernetes() {
	start_etcd
	[ -f "$dir/sa.key" ] || openssl genrsa -out "$dir/sa.key" 2048 2>/dev/null
	echo 'bench,admin,admin,"system:masters"' >"$dir/tokens.csv"
	local begin
	begin=$(now)
	"$peers/kube-apiserver" --etcd-servers http://127.0.0.1:23790 --bind-address 127.0.0.1 --secure-port 23791 --cert-dir "$dir/kube" \
		--token-auth-file "$dir/tokens.csv" --authorization-mode RBAC --service-account-issuer https://kubernetes.default.svc \
		--service-account-key-file "$dir/sa.key" --service-account-signing-key-file "$dir/sa.key" --service-cluster-ip-range 10.0.0.0/24 \
		--disable-admission-plugins ServiceAccount --endpoint-reconciler-type none 2>>"$dir/kube.log" &
	running+=($!)
	until_ready https://127.0.0.1:23791/readyz -H "Authorization: Bearer bench"
	echo "ready-ms $(since "$begin")" >>"$dir/rows/kube"
	sleep 8
	echo "idle-MiB $(memory "${running[@]}")" >>"$dir/rows/kube"
	measure kube 23791 bench
	stop
}

# start_writ ROW: the time until it serves is noted as ROW.
start_writ() {
	local begin
	begin=$(now)
	"$dir/writ" server --data "$dir/data" --listen 127.0.0.1:23792 2>>"$dir/writ.log" &
	running+=($!)
	until_ready https://127.0.0.1:23792/readyz
	echo "$1 $(since "$begin")" >>"$dir/rows/writ"
}

writ() {
	rm -rf "$dir/data"
	start_writ ready-ms
	sleep 8
	echo "idle-MiB $(memory "${running[@]}")" >>"$dir/rows/writ"
	local kubectl token
	kubectl="$(.ci/kubectl/find.sh) --kubeconfig $dir/data/admin.kubeconfig"
	$kubectl create serviceaccount load >/dev/null
	$kubectl create clusterrolebinding load --clusterrole=cluster-admin --serviceaccount=default:load >/dev/null
	token=$($kubectl create token load)
	measure writ 23792 "$token"
	ask writ.2k 23792 "$token" -mode create -n 20000 -size 2048 -prefix put
	sed -n 's/^create/put/p' "$dir/rows/writ.2k" >>"$dir/rows/writ"
	if [ "$1" = "$rounds" ]; then
		ask warm 23792 "$token" -mode create -n "$objects" -size 2048 -prefix many
		echo "full-MiB $(memory "${running[@]}")" >>"$dir/rows/writ"
		stop
		start_writ again-ms
	fi
	stop
}

etcd() {
	start_etcd
	ask warm 23790 - -mode put -n 2000 -size 2048 -prefix warm
	ask etcd 23790 - -mode put -n 20000 -size 2048 -prefix put
	stop
}

for round in $(seq "$rounds"); do
	kubernetes "$round"
	writ "$round"
	etcd "$round"
done

# median COLUMN ROW
median() { sed -n "s/^$2 //p" "$dir/rows/$1" 2>/dev/null | sort -n | awk '{v[NR] = $1} END {if (NR) printf "%.1f", v[int((NR + 1) / 2)]}'; }
line() {
	local a b
	a=$(median writ "$3") b=$(median "$2" "$3")
	printf '%-58s %10s %10s %7s\n' "$1" "$a" "$b" "$(awk -v a="$a" -v b="$b" 'BEGIN {if (b) printf "%.2f", a / b}')"
}
printf '%-58s %10s %10s %7s\n' "" writ peer of
echo "beside kube-apiserver with etcd"
line "ready after, ms" kube ready-ms
line "idle memory, MiB" kube idle-MiB
line "durable creates of 1 KiB by 64 clients, /s" kube create.per-s
line "  99th percentile, ms" kube create.p99-ms
line "  CPU time of each, us" kube create.cpu-us
line "list of 13000 objects, ms" kube list.p50-ms
line "a change reaches 100 watchers, median, ms" kube watch.p50-ms
echo "beside etcd"
line "writes of 2 KiB by 64 clients, /s" etcd put.per-s
line "  CPU time of each, us" etcd put.cpu-us
echo "with $objects objects of 2 KiB more"
line "memory, MiB" none full-MiB
line "ready again after, ms" none again-ms
