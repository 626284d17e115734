// Command netpol enforces NetworkPolicies on the test node. It is kube-router's
// policy controller without the routing and proxy controllers, which take minutes
// to compile. It needs iptables and ipset.
package main

import (
	"flag"
	"fmt"
	"log"
	"sync"

	"github.com/cloudnativelabs/kube-router/v2/pkg/controllers/netpol"
	"github.com/cloudnativelabs/kube-router/v2/pkg/healthcheck"
	"github.com/cloudnativelabs/kube-router/v2/pkg/options"
	"github.com/cloudnativelabs/kube-router/v2/pkg/svcip"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
)

func main() {
	config := options.NewKubeRouterConfig()
	config.EnableIPv4 = true
	flag.StringVar(&config.Kubeconfig, "kubeconfig", "", "path to the kubeconfig file")
	flag.StringVar(&config.HostnameOverride, "node", "", "name of this node")
	services := flag.String("service-cidr", "", "range of the cluster IPs")
	flag.Parse()
	config.ClusterIPCIDRs = []string{*services}
	if err := enforcePolicies(config); err != nil {
		log.Fatal(err)
	}
}

// enforcePolicies runs until the process is killed, unless it cannot start.
func enforcePolicies(config *options.KubeRouterConfig) error {
	rest, err := clientcmd.BuildConfigFromFlags("", config.Kubeconfig)
	if err != nil {
		return fmt.Errorf("load kubeconfig: %w", err)
	}
	client, err := kubernetes.NewForConfig(rest)
	if err != nil {
		return fmt.Errorf("create client: %w", err)
	}
	tables, sets, err := netpol.NewIPTablesHandlers(config)
	if err != nil {
		return fmt.Errorf("find iptables and ipset: %w", err)
	}

	ranges, err := svcip.NewValidator(svcip.Config{ClusterIPCIDRs: config.ClusterIPCIDRs, EnableIPv4: config.EnableIPv4})
	if err != nil {
		return fmt.Errorf("parse the range of the cluster IPs: %w", err)
	}

	controller, err := netpol.NewNetworkPolicyController(client, config, startInformers(client), new(sync.Mutex), nil, tables, sets, ranges, nil)
	if err != nil {
		return fmt.Errorf("create controller: %w", err)
	}

	// The controller blocks unless its heartbeats are received.
	heartbeats := make(chan *healthcheck.ControllerHeartbeat)
	var running sync.WaitGroup
	running.Add(1)
	go controller.Run(heartbeats, nil, &running)
	for range heartbeats {
	}
	return nil
}

// policyInformers implements netpol.Informers.
type policyInformers struct {
	pods, namespaces, policies cache.SharedIndexInformer
}

func (i policyInformers) Pods() cache.SharedIndexInformer            { return i.pods }
func (i policyInformers) Namespaces() cache.SharedIndexInformer      { return i.namespaces }
func (i policyInformers) NetworkPolicies() cache.SharedIndexInformer { return i.policies }

// startInformers returns when the informers have listed their objects.
func startInformers(client kubernetes.Interface) policyInformers {
	factory := informers.NewSharedInformerFactory(client, 0)
	started := policyInformers{
		pods:       factory.Core().V1().Pods().Informer(),
		namespaces: factory.Core().V1().Namespaces().Informer(),
		policies:   factory.Networking().V1().NetworkPolicies().Informer(),
	}

	factory.Start(nil)
	factory.WaitForCacheSync(nil)
	return started
}
