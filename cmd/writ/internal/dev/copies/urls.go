package copies

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/isolate"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/published"
	"github.com/writ-dev/writ/render"
)

// listURLs returns the addresses of a copy's routes, and then those of its public Services.
func listURLs(ctx context.Context, c *deploy.Cluster, documents []render.Document) ([]string, error) {
	var routes, services []string
	for _, d := range documents {
		isPublic := isPublicService(d.Object)
		if !isPublic && len(isolate.ListHosts(d)) == 0 {
			continue
		}

		live, err := c.Direct.GetLive(ctx, d.Object)
		if err != nil {
			return nil, fmt.Errorf("read the address of %s: %w", formatName(d.Object), err)
		}
		if !isPublic {
			routes = append(routes, listRouteURLs(live, !c.IsKubernetes())...)
			continue
		}

		urls, err := listServiceURLs(ctx, c.Direct, live)
		if err != nil {
			return nil, err
		}
		services = append(services, urls...)
	}

	slices.Sort(routes)
	return append(slices.Compact(routes), services...), nil
}

func isPublicService(o object.Object) bool {
	if !api.Service.Is(o) {
		return false
	}

	service, err := api.Decode[corev1.Service](o)
	return err == nil && access.IsExposed(service)
}

// listRouteURLs returns one URL for each host. Writ's cluster lists its HTTP and HTTPS ports in
// an Ingress's status.
func listRouteURLs(route object.Object, hasPortsInStatus bool) (urls []string) {
	root := reference.Node{Value: route.Tree()}
	ports := root.Texts("status.loadBalancer.ingress.ports.port")
	for _, host := range isolate.ListHosts(render.Document{Object: route}) {
		if strings.HasPrefix(host, "*") {
			continue
		}

		scheme := "http"
		standardPort := "80"
		portIndex := 0
		if hasTLS(route, root, host) {
			scheme = "https"
			standardPort = "443"
			portIndex = 1
		}

		if hasPortsInStatus && portIndex < len(ports) && ports[portIndex] != standardPort {
			host = net.JoinHostPort(host, ports[portIndex])
		}
		urls = append(urls, scheme+"://"+host+"/")
	}
	return urls
}

func hasTLS(route object.Object, root reference.Node, host string) bool {
	if route.Meta().Annotations[api.AnnotationRequiresTLS] == "true" {
		return true
	}
	if !api.Ingress.Is(route) {
		return root.Has("spec.tls") || root.Has("spec.virtualhost.tls") || route.Kind() == "TLSRoute"
	}

	_, domain, _ := strings.Cut(host, ".")
	covered := root.Texts("spec.tls.hosts")
	return slices.Contains(covered, host) || slices.Contains(covered, "*."+domain)
}

func listServiceURLs(ctx context.Context, c api.Client, live object.Object) (urls []string, _ error) {
	service, err := api.Decode[corev1.Service](live)
	if err != nil {
		return nil, err
	}

	balancers := service.Status.LoadBalancer.Ingress
	node := ""
	if len(balancers) == 0 {
		node, err = findNodeAddress(ctx, c)
		if err != nil || node == "" {
			return nil, err
		}
	}

	for i, port := range service.Spec.Ports {
		host, number := node, port.NodePort
		if len(balancers) > 0 {
			host, number = cmp.Or(balancers[0].Hostname, balancers[0].IP), port.Port
		}
		if len(balancers) > 0 && i < len(balancers[0].Ports) {
			number = balancers[0].Ports[i].Port
		}
		if number != 0 {
			urls = append(urls, cmp.Or(published.GuessScheme(port), "tcp://")+net.JoinHostPort(host, strconv.Itoa(int(number))))
		}
	}
	return urls, nil
}

// findNodeAddress returns "" if the user may not list nodes, or none has an address.
func findNodeAddress(ctx context.Context, c api.Client) (string, error) {
	nodes, err := c.List(ctx, api.Node, api.ListOptions{})
	if apierrors.IsForbidden(err) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("read the address of a node: %w", err)
	}

	for _, addressType := range []corev1.NodeAddressType{corev1.NodeExternalIP, corev1.NodeInternalIP} {
		for _, node := range nodes.Items {
			for _, address := range (reference.Node{Value: node.Tree()}).Find("status.addresses") {
				if address.Text("type") == string(addressType) {
					return address.Text("address"), nil
				}
			}
		}
	}
	return "", nil
}
