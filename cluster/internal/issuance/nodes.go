package issuance

import (
	"context"
	"io"
	"net"
	"net/http"
	"strconv"
	"time"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/internal/sleep"
)

const (
	// nodePatience bounds the wait for the nodes. A firewall may keep the leader from a node
	// that the authority reaches, so the order then goes ahead.
	nodePatience = 10 * time.Second
	probePause   = 200 * time.Millisecond
)

// awaitNodes waits until all nodes answer the challenges of a request, because authorities
// limit failed ones. It returns the address of a node that does not, or "".
func (i *issuer) awaitNodes(ctx context.Context, r *request, thumbprint string) (unprepared string) {
	ctx, cancel := context.WithTimeout(ctx, nodePatience)
	defer cancel()

	for {
		addresses := i.listNodeAddresses(ctx, r.ingresses[0])
		if len(addresses) > 0 {
			unprepared = findUnpreparedNode(ctx, addresses, r.hosts, thumbprint)
			if unprepared == "" {
				return ""
			}
		}

		if !sleep.For(ctx, probePause) {
			return unprepared
		}
	}
}

// listNodeAddresses returns the HTTP ports that nodes have reported for an Ingress.
func (i *issuer) listNodeAddresses(ctx context.Context, listed *networkingv1.Ingress) (addresses []string) {
	in, err := controller.Get[networkingv1.Ingress](ctx, i.Client, api.Ingress.Key(listed.Namespace, listed.Name))
	if err != nil {
		return nil
	}

	for _, entry := range in.Status.LoadBalancer.Ingress {
		if entry.IP != "" && len(entry.Ports) > 0 {
			addresses = append(addresses, net.JoinHostPort(entry.IP, strconv.Itoa(int(entry.Ports[0].Port))))
		}
	}
	return addresses
}

func findUnpreparedNode(ctx context.Context, addresses, hosts []string, thumbprint string) string {
	for _, address := range addresses {
		for _, host := range hosts {
			if !answersChallenge(ctx, address, host, thumbprint) {
				return address
			}
		}
	}
	return ""
}

func answersChallenge(ctx context.Context, address, host, thumbprint string) bool {
	const token = "writ-probe"

	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+api.ChallengePath+token, nil)
	if err != nil {
		return false
	}
	request.Host = host

	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()

	want := token + "." + thumbprint
	body, err := io.ReadAll(io.LimitReader(response.Body, int64(len(want))+1))
	return err == nil && string(body) == want
}
