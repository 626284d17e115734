//go:build unix

package apply_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/render"
)

// This example applies two revisions of a release to an in-process control plane.
func Example() {
	ctx := context.Background()
	kubeconfig, stop := startServer()
	defer stop()
	conn, err := client.Connect(client.ConnectOptions{Kubeconfig: kubeconfig})
	check(err)

	for _, greeting := range []string{"hello", "goodbye"} {
		// A bundle usually comes from package render/project.
		settings, err := object.Parse(fmt.Appendf(nil, `{
			"apiVersion": "v1",
			"kind": "ConfigMap",
			"metadata": {"name": "settings", "namespace": "default"},
			"data": {"greeting": %q}
		}`, greeting))
		check(err)
		bundle := render.FromObjects([]object.Object{settings})

		plan, err := apply.Compute(ctx, conn.Client, bundle, apply.Options{Release: "shop"})
		check(err)
		check(plan.Print(os.Stdout, false))

		result, err := apply.Apply(ctx, conn.Client, plan, apply.CommitOptions{})
		check(err)
		fmt.Println("applied revision", result.Release)
	}
	// Output:
	// release default/shop: 1 to create
	//   + ConfigMap default/settings
	// applied revision 1
	// release default/shop: 1 to change
	//   ~ ConfigMap default/settings
	//       .data.greeting: hello -> goodbye
	// applied revision 2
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
