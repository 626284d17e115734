package order

import (
	"fmt"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/apply/internal/routers"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// findLostAddress reports a route, a Gateway or a Service whose clients no longer get an answer
// at the public address that they know.
func (g gapFinder) findLostAddress(n *node) {
	hasAddress := n.is(api.Service) || n.isRoute || n.Key.Group == reference.GatewayGroup
	if !hasAddress || n.Live.IsZero() {
		return
	}

	hosts := reference.ListRouteHosts(n.Live)
	successors := slices.DeleteFunc(slices.Clone(g.nodes), func(next *node) bool {
		takesHost := next.isRoute && n.isRoute && mayShareHost(hosts, next.hosts)
		return next.Desired.IsZero() || (next != n && !takesHost)
	})
	if len(successors) == 0 && len(hosts) > 0 {
		return // see findRemovedHosts
	}

	i := Interruption{Key: n.Key, Reason: ReasonAddress, Hosts: hosts, Hint: hintKeepAddress(n, successors)}
	address := routers.ReadAddress(n.Live)
	keepsAddress := func(next *node) bool {
		requested := readRequestedIP(next.Desired)
		isMoved := next.IsReplaced || !slices.Contains([]string{"", address, readRequestedIP(n.Live)}, requested)
		return !isMoved && next.Router.IdentifyAddress(next.Desired) == n.LiveRouter.IdentifyAddress(n.Live)
	}

	isLost := func(heirs []*node) bool { return !slices.ContainsFunc(heirs, keepsAddress) }

	switch secret := findReissued(n, successors); {
	case address != "" && slices.ContainsFunc(listHeirs(n, successors), isLost):
		i.Why = "its clients lose their public address, " + address + ", and the interruption lasts until they know another"
	case !slices.ContainsFunc(n.liveCalls, g.isAnswered):
		return
	case n.MakesWayFor.Name != "":
		i.Reason = ReasonNoOverlap
		i.Why = "it is deleted before its controller accepts " + n.MakesWayFor.String()
	case secret != "" && g.IsKubernetes: // Writ's cluster copies the certificate
		i.Reason = ReasonCertificate
		i.Why = "its hosts have no certificate until a new Secret is issued"
		i.Hint = fmt.Sprintf("keep the name of the Secret; in an app, write ingress: tls: secret: %q", secret)
	default:
		return
	}
	g.addInterruption(i, nil)
}

// listHeirs returns groups of which one member each must keep an address: all successors, and
// those that take over each host and path.
func listHeirs(old *node, successors []*node) [][]*node {
	groups := [][]*node{successors}
	for _, rule := range reference.ListRouteRules(old.Live) {
		heirs := slices.DeleteFunc(slices.Clone(successors), func(n *node) bool {
			return !slices.ContainsFunc(reference.ListRouteRules(n.Desired), rule.HasSameRequests)
		})
		if len(heirs) > 0 {
			groups = append(groups, heirs)
		}
	}
	return groups
}

func readRequestedIP(service object.Object) string {
	return reference.Node{Value: service.Tree()}.Text("spec.loadBalancerIP")
}

func hintKeepAddress(n *node, successors []*node) string {
	isRenamed := func(next *node) bool {
		return next.Key.Kind == n.Key.Kind && next.Router.Name == n.LiveRouter.Name && (!n.LiveRouter.SharesAddress || n.MakesWayFor == next.Key)
	}

	const keep = "keep the object and its name; in an app, write "
	switch {
	case n.isDeleted() && n.is(api.Service):
		return fmt.Sprintf("%scompat: {service: %q}", keep, strings.TrimSuffix(n.Key.Name, "-public"))
	case n.isDeleted() && n.is(api.Ingress) && slices.ContainsFunc(successors, isRenamed):
		return fmt.Sprintf("%singress: name: %q", keep, n.Key.Name)
	}
	return "serve the new address with a second object first, and remove this one when the DNS records have moved"
}

// findReissued returns a Secret of a live Ingress whose hosts move to one that an issuer has yet to fill, or "".
func findReissued(old *node, successors []*node) string {
	live := decode[networkingv1.Ingress](api.Ingress, old.Live)
	if live == nil {
		return ""
	}

	for _, n := range successors {
		next := decode[networkingv1.Ingress](api.Ingress, n.Desired)
		if next == nil || (n != old && !n.isCreated()) {
			continue
		}

		for _, requested := range api.ListRequestedTLS(next) {
			i := slices.IndexFunc(live.Spec.TLS, func(t networkingv1.IngressTLS) bool { return mayShareHost(t.Hosts, requested.Hosts) })
			isKept := slices.ContainsFunc(live.Spec.TLS, func(t networkingv1.IngressTLS) bool { return t.SecretName == requested.SecretName })
			if i >= 0 && !isKept {
				return live.Spec.TLS[i].SecretName
			}
		}
	}
	return ""
}

// FindRouters sets who serves a route.
func (c *Change) FindRouters(cluster *facts.Set) {
	if !reference.IsRoute(c.Key) {
		return
	}

	if !c.Live.IsZero() {
		c.LiveRouter = cluster.FindRouter(c.Live, c.Live).Value.Controller
	}
	if !c.Desired.IsZero() {
		c.Router = cluster.FindRouter(c.Desired, c.Live).Value.Controller
	}
}
