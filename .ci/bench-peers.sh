# What bench-api.sh and bench-servers.sh share.
set -euo pipefail
cd "$(dirname "$0")/.."
peers=${PEERS:-$PWD/bin/kube-peers}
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

go build -ldflags "-s -w" -o "$dir/writ" ./cmd/writ
go build -o "$dir/load" ./.ci/load

now() { date +%s%N; }
since() { echo $((($(now) - $1) / 1000000)); }
memory() { awk '/VmRSS/{sum += $2} END {print sum / 1024}' $(printf '/proc/%s/status ' "$@"); }

# until_ready URL CURL-OPTION… waits for an answer of ok.
until_ready() {
	until curl -skf --max-time 2 "$@" | grep -q ok; do
		kill -0 "${running[-1]}"
		sleep 0.01
	done
}

# ask COLUMN PORT TOKEN OPTION… measures one thing.
ask() {
	"$dir/load" -address "127.0.0.1:$2" -token "$3" -pids "$(IFS=,; echo "${running[*]}")" "${@:4}" >>"$dir/rows/$1"
}

openssl genrsa -out "$dir/sa.key" 2048 2>/dev/null
echo 'bench,admin,admin,"system:masters"' >"$dir/tokens.csv"

# start_apiserver ETCD-URLS PORT
start_apiserver() {
	"$peers/kube-apiserver" --etcd-servers "$1" --bind-address 127.0.0.1 --secure-port "$2" --cert-dir "$dir/kube" \
		--token-auth-file "$dir/tokens.csv" --authorization-mode RBAC --service-account-issuer https://kubernetes.default.svc \
		--service-account-key-file "$dir/sa.key" --service-account-signing-key-file "$dir/sa.key" --service-cluster-ip-range 10.0.0.0/24 \
		--disable-admission-plugins ServiceAccount --endpoint-reconciler-type none 2>>"$dir/kube.log" &
	running+=($!)
	until_ready "https://127.0.0.1:$2/readyz" -H "Authorization: Bearer bench"
}

# create_token DATA prints an administrator's token.
create_token() {
	local kubectl
	kubectl="$(.ci/kubectl/find.sh) --kubeconfig $1/admin.kubeconfig"
	$kubectl create serviceaccount load >/dev/null
	$kubectl create clusterrolebinding load --clusterrole=cluster-admin --serviceaccount=default:load >/dev/null
	$kubectl create token load
}

# median COLUMN ROW
median() { sed -n "s/^$2 //p" "$dir/rows/$1" 2>/dev/null | sort -n | awk '{v[NR] = $1} END {if (NR) printf "%.1f", v[int((NR + 1) / 2)]}'; }
line() {
	local a b
	a=$(median writ "$3") b=$(median "$2" "$3")
	printf '%-58s %10s %10s %7s\n' "$1" "$a" "$b" "$(awk -v a="$a" -v b="$b" 'BEGIN {if (b) printf "%.2f", a / b}')"
}
