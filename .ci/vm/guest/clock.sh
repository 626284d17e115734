# A pod whose token was issued by a clock that was ahead gets a new one.
file=/var/run/secrets/kubernetes.io/serviceaccount/token

callAPI() {
	kubectl --kubeconfig=/dev/null --server=https://127.0.0.1:6443 --insecure-skip-tls-verify --token="$1" get --raw /api
}

date --set='2 hours'
kubectl run early --image=busybox:1 -- sleep 1d
token=$(retry kubectl exec early -- cat $file)
callAPI "$token"

date --set='2 hours ago'
expectOutput '*must be logged in*' callAPI "$token"

# Polling in the pod is much cheaper than repeating kubectl.
token=$(kubectl exec early -- timeout 120 sh -c "while grep -qF $token $file; do sleep 2; done; cat $file")
callAPI "$token"
kubectl delete pod early --now
