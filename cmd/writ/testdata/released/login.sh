# Prints the URI, with its user name and password, that a consumer gets for a Dependency.
#
#	sh login.sh NAMESPACE DEPENDENCY POD-SELECTOR
#
# The last word of DEPENDENCY is the name of its binding.
set -eu

if [ "$TARGET" = kube ]; then
	exec kubectl -n "$1" get secret "writ-binding-$2" -o 'go-template={{.data.uri | base64decode | println}}'
fi

# Writ's server derives passwords, and gives them only to a pod's node. So the script assigns
# one of the consumer's pods to a node, and then acts as that node.
pod=$(kubectl -n "$1" get pods -l "$3" -o 'jsonpath={.items[0].metadata.name} {.items[0].metadata.uid}')
name=${pod% *}
uid=${pod#* }

echo '{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n1"}, "spec": {"unschedulable": true}}' |
	kubectl apply --server-side --validate=false -f - >&2
[ -n "$(kubectl -n "$1" get pod "$name" -o 'jsonpath={.spec.nodeName}')" ] ||
	printf '{"apiVersion": "v1", "kind": "Binding", "metadata": {"name": "%s"}, "target": {"kind": "Node", "name": "n1"}}' "$name" |
	kubectl create --raw "/api/v1/namespaces/$1/pods/$name/binding" -f - >&2

kubectl --as system:node:n1 --as-group system:nodes get --raw "/writ/v1/binding-files/$1/$name?uid=$uid&variables=true" |
	grep -o "${2##*-}/uri\":\"[^\"]*" | cut -d '"' -f 3 | grep .
