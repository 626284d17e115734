package api_test

import (
	"fmt"
	"log"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// This example builds a Dependency that lets the Deployment web connect to the
// Service redis. The result is ready to be passed to a Client.
func ExampleEncode() {
	o, err := api.Encode(api.DependencyKind, &api.Dependency{
		Namespace: "shop", Name: "web-redis",
		Spec: api.DependencySpec{
			Consumer: api.WorkloadReference{Kind: "Deployment", Name: "web"},
			Target:   api.DependencyTarget{Service: &api.ServiceTarget{Name: "redis"}},
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(o.APIVersion())
	fmt.Println(o.Key())
	fmt.Printf("%s\n", o.MemberJSON("spec"))
	// Output:
	// writ.dev/v1alpha1
	// Dependency.writ.dev shop/web-redis
	// {"consumer":{"kind":"Deployment","name":"web"},"target":{"service":{"name":"redis"}}}
}

func ExampleDecode() {
	o, err := object.Parse([]byte(`{
		"apiVersion": "writ.dev/v1alpha1",
		"kind": "Dependency",
		"metadata": {"namespace": "shop", "name": "web-payments"},
		"spec": {
			"consumer": {"kind": "Deployment", "name": "web"},
			"target": {"external": {"host": "payments.example.com", "ports": [443]}}
		}
	}`))
	if err != nil {
		log.Fatal(err)
	}

	// The result is shared. Call DeepCopy before modifying it.
	d, err := api.Decode[api.Dependency](o)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(d.Spec.Consumer.Name, "may connect to", d.Spec.Target.External.Destinations())
	// Output:
	// web may connect to [payments.example.com:443]
}
