# A pod whose token was issued by a clock that was ahead gets a new one.
readToken() {
	kubectl exec early -- cat /var/run/secrets/kubernetes.io/serviceaccount/token
}

callAPI() {
	kubectl --kubeconfig=/dev/null --server=https://127.0.0.1:6443 --insecure-skip-tls-verify --token="$1" get --raw /api
}

callWithCurrentToken() {
	callAPI "$(readToken)"
}

date --set='2 hours'
kubectl run early --image=busybox:1 -- sleep 1d
token=$(retry readToken)
callAPI "$token"

date --set='2 hours ago'
expectOutput '*must be logged in*' callAPI "$token"
retry callWithCurrentToken
kubectl delete pod early --now
