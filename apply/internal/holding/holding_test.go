package holding

import (
	"testing"

	"github.com/writ-dev/writ/cluster/object"
)

func TestExplains(t *testing.T) {
	holder, err := object.Parse([]byte(`{"apiVersion":"v1","kind":"Service","metadata":{"namespace":"shop","name":"old"},
		"spec":{"clusterIP":"10.0.0.17","healthCheckNodePort":30002,"ports":[{"nodePort":30001}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	rejected := object.Key{Kind: "Service", Namespace: "shop", Name: "new"}
	for message, want := range map[string]bool{
		"Invalid value: 30001: provided port is already allocated":          true,
		"30002 is already allocated":                                        true,
		"3000 is already allocated":                                         false,
		"failed to allocate IP 10.0.0.17: provided IP is already allocated": true,
		"10.0.0.1 is already allocated":                                     false,
		"exceeded quota: q, requested: services=1, used: services=1":        true,
		"exceeded quota: q, requested: requests.storage=5Gi, used: 5Gi":     false,
		`host "a" and path "/" is already defined in ingress shop/old`:      true,
		`host "a" and path "/" is already defined in ingress shop/older`:    false,
		"shop/old is invalid":                                               false,
	} {
		if got := Explains(holder, rejected, message); got != want {
			t.Errorf("%q: got %t", message, got)
		}
	}
	if Explains(holder, object.Key{Kind: "ConfigMap", Namespace: "shop", Name: "new"}, "30001 is already allocated") {
		t.Error("an object of another kind is explained")
	}
}
