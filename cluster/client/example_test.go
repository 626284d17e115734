//go:build unix

package client_test

import (
	"context"
	"fmt"
	"log"
	"os"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/server"
)

// This example creates a ConfigMap, lists it, and watches its deletion.
func Example() {
	kubeconfig, stop := startServer()
	defer stop()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	c, err := client.FromKubeconfig(kubeconfig)
	if err != nil {
		log.Panic(err)
	}
	defer c.Close()

	settings, err := api.Encode(api.ConfigMap, &corev1.ConfigMap{
		Namespace: "default", Name: "settings", Labels: map[string]string{"app": "web"},
		Data: map[string]string{"color": "blue"},
	})
	if err != nil {
		log.Panic(err)
	}
	created, err := c.Create(ctx, settings)
	if err != nil {
		log.Panic(err)
	}

	selection := api.ListOptions{Namespace: "default", LabelSelector: "app=web"}
	list, err := c.List(ctx, api.ConfigMap, selection)
	if err != nil {
		log.Panic(err)
	}
	for _, o := range list.Items {
		configMap, err := api.Decode[corev1.ConfigMap](o)
		if err != nil {
			log.Panic(err)
		}
		fmt.Println(configMap.Name, configMap.Data)
	}

	// A watch from the list's revision reports every change after the list.
	events, err := c.Watch(ctx, api.ConfigMap, list.Revision, selection)
	if err != nil {
		log.Panic(err)
	}
	if err := c.Delete(ctx, created.Key(), created.Meta().UID); err != nil {
		log.Panic(err)
	}
	for e := range events {
		if e.Type == api.Deleted {
			fmt.Println(e.Type, e.Object.Key())
			break
		}
	}
	// Output:
	// settings map[color:blue]
	// DELETED ConfigMap default/settings
}

// startServer starts a control plane on a free loopback port. It returns the path of
// the administrator's kubeconfig, and a function that stops the server and removes
// its data.
func startServer() (kubeconfig string, stop func()) {
	data, err := os.MkdirTemp("", "writ-example-")
	if err != nil {
		log.Panic(err)
	}
	s, err := server.New(server.Options{Data: data, Listen: "127.0.0.1:0"})
	if err != nil {
		log.Panic(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	select {
	case <-s.Ready():
	case err := <-done:
		log.Panic(err)
	}
	return s.AdminKubeconfig(), func() {
		defer os.RemoveAll(data)
		cancel()
		if err := <-done; err != nil {
			log.Panic(err)
		}
	}
}
