//go:build unix

package kube_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/render"
)

// This example applies a release through the Kubernetes API. An in-process Writ server,
// which serves that API, stands in for a cluster. To use a real one, pass its kubeconfig
// to Connect.
func Example() {
	ctx := context.Background()
	kubeconfig, stop := startServer()
	defer stop()
	cluster, err := kube.Connect(kubeconfig, "")
	check(err)

	account, err := object.Parse([]byte(`{
		"apiVersion": "v1",
		"kind": "ServiceAccount",
		"metadata": {"name": "web", "namespace": "default"}
	}`))
	check(err)
	bundle := render.FromObjects([]object.Object{account})

	plan, err := apply.Compute(ctx, cluster, bundle, apply.Options{Release: "shop", Target: apply.Kube})
	check(err)
	result, err := apply.Apply(ctx, cluster, plan, apply.CommitOptions{})
	check(err)
	for _, o := range result.Objects {
		fmt.Println("applied", o.Key())
	}

	// The release and its history are stored as ConfigMaps.
	records, err := cluster.List(ctx, api.ConfigMap, api.ListOptions{
		Namespace:     "default",
		LabelSelector: "app.kubernetes.io/managed-by=" + api.ManagerApply,
	})
	check(err)
	for _, o := range records.Items {
		fmt.Println("recorded in", o.Key())
	}
	// Output:
	// applied ServiceAccount default/web
	// recorded in ConfigMap default/writ-release-shop
	// recorded in ConfigMap default/writ-revision-shop.1
}

// startServer runs a control plane on a loopback port, with its data in a temporary
// directory. It returns the administrator's kubeconfig and a function that cleans up.
func startServer() (kubeconfig string, stop func()) {
	dir, err := os.MkdirTemp("", "writ-example-")
	check(err)
	s, err := server.New(server.Options{Data: dir, Listen: "127.0.0.1:0"})
	check(err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- errors.Join(s.Run(ctx), os.RemoveAll(dir)) }()
	select {
	case <-s.Ready():
	case err := <-done:
		log.Panicf("start the server: %v", err)
	}
	return s.AdminKubeconfig(), func() {
		cancel()
		check(<-done)
	}
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}
