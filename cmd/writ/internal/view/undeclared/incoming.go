package undeclared

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// adviseIncoming adds what a caller of a managed workload needs.
func (a *adviser) adviseIncoming(r record) {
	backend, caller := r.findWorkload(), r.findPeer()
	if a.has(caller) && a.isSameRelease(backend, caller) {
		return // it has an outgoing record
	}
	if a.isGone(caller) {
		a.report.note("%s no longer exists, so its connections are left out", r.Peer.String())
		return
	}

	switch verdict := a.evaluateIncoming(r); {
	case verdict == access.Allow:
	case !r.IsInUse() && !a.isDeclaredBy(caller, r):
		a.report.note("%s never got an answer from %s, so it is not admitted; see 'writ get refused'", r.Peer.String(), r.toAttempt().Target)
	case verdict == access.Unknown && !a.has(caller):
		a.report.note("it is unknown whether the policies admit %s to %s, because its labels or addresses were not read", r.Peer.String(), r.toAttempt().Target)
	default:
		a.admitCaller(r)
	}
}

// isDeclaredBy reports whether a caller has a Dependency for an incoming connection.
func (a *adviser) isDeclaredBy(caller object.Key, r record) bool {
	return slices.ContainsFunc(a.listExposing(r.findWorkload(), r), func(e access.Connection) bool {
		return a.isDeclared(caller, newServiceTarget(e.Service, e.Port))
	})
}

// evaluateIncoming returns the verdict of the callee's policies under enforcement.
func (a *adviser) evaluateIncoming(r record) access.Verdict {
	backend := r.findWorkload()
	if template, _ := api.PodTemplate(a.Objects[backend]); template != nil && template.Spec.HostNetwork {
		return access.Allow
	}
	if a.isEnforced(backend) {
		return a.evaluateAdmission(r)
	}

	isPublic := func(e access.Connection) bool {
		return access.IsExposed(a.findService(e.Service))
	}
	if slices.ContainsFunc(a.listExposing(backend, r), isPublic) {
		return access.Allow
	}
	return access.Deny
}

// evaluateAdmission returns what the callee's present policies say, whatever the caller's do.
func (a *adviser) evaluateAdmission(r record) access.Verdict {
	c := r.ObservedConnection
	if addresses := a.nodes[c.Peer.Node]; len(addresses) > 0 {
		c.Peer.Address = addresses[0].String()
	}

	obstacle := a.Policies.FindObstacle(r.findPeer(), r.findWorkload(), r.Port, string(r.Protocol))
	if obstacle != nil && obstacle.Workload != r.findWorkload() {
		return access.Allow
	}
	return a.Policies.EvaluateIncoming(r.namespace, c)
}

// admitCaller adds an Offer for a workload of another release, and a callers entry for any other source.
func (a *adviser) admitCaller(r record) {
	backend, caller, attempt := r.findWorkload(), r.findPeer(), a.describe(r)
	exposing := slices.DeleteFunc(a.listExposing(backend, r), func(e access.Connection) bool { return a.project != nil && !a.project.has(e.Service) })

	// Among several Services, take the one that the caller declares, or that a route names.
	i := slices.IndexFunc(exposing, func(e access.Connection) bool {
		return a.isDeclared(caller, newServiceTarget(e.Service, e.Port)) || a.routers[caller] && a.isRouted(e)
	})
	to := attempt.Target
	if len(exposing) > 0 {
		e := exposing[max(i, 0)]
		to = fmt.Sprintf("%s/%s:%d", e.Service.Namespace, e.Service.Name, e.Port)
		if a.adviseLabels(attempt, e) {
			return
		}
		isKnownUnlabeled := r.CallerLacksLabels && !a.has(caller)
		if !isKnownUnlabeled && a.offerService(attempt, e) {
			if !a.has(caller) {
				a.report.note("you may not read %s; the Offer admits it only if its release has kubernetes.dependencies provision or enforce; otherwise %s",
					r.Peer.String(), sketchCaller(r, to))
			}
			return
		}
	}

	// A callers entry opens only this end, and the caller could not declare the other.
	if a.isEnforced(caller) && a.Policies.IsConfined(caller) && len(a.listExposing(backend, r)) == 0 {
		a.report.skip(attempt, "the caller enforces its Dependencies, and %v", describeMissingService(backend, r.Port))
		return
	}

	c, err := a.identifyCaller(r)
	if err != nil {
		advice := sketchCaller(r, to)
		if r.Peer.Workload.Name != "" && !a.has(caller) && !r.CallerLacksLabels {
			advice = "if its release enforces Dependencies, it needs one on a Service with this port; " + advice
		}
		a.report.skip(attempt, "%v; %s", err, advice)
		return
	}
	c.Attempt = attempt
	c.Routes = a.routers[caller]
	if c.Routes {
		a.report.note("%s is assumed to serve the routes, by its name; if it does not, remove routes: true, which shuts out the controller that does", nameWorkload(caller))
	}
	a.report.addCaller(c, to, a.project)
}

// adviseLabels explains why an Offer does not admit a caller that it is visible to. It returns
// true if the Offer names the caller, which then needs no other entry.
func (a *adviser) adviseLabels(attempt Attempt, e access.Connection) bool {
	caller := attempt.FindConsumer()
	offer, _ := a.FindOffer(e.Service)
	lacksLabels := a.has(caller) && a.FindPodRelease(caller) == "" && !a.isManaged(caller) && !a.routers[caller]
	if offer == nil || !lacksLabels || !access.IsVisible(offer, caller.Namespace, caller.Name) {
		return false
	}

	advice := fmt.Sprintf("Offer %s/%s is visible to %s, but its policy does not select those pods; set kubernetes.dependencies to provision or enforce in the caller's project and apply it",
		e.Service.Namespace, e.Service.Name, nameWorkload(caller))
	if !slices.Contains(offer.Spec.Visibility, "//"+caller.Namespace+":"+caller.Name) {
		a.report.note("%s, or use the entry of kubernetes.callers", advice)
		return false
	}
	a.report.skip(attempt, "%s; if Writ does not deploy the caller, move it from the Offer to kubernetes.callers", advice)
	return true
}

// isAppliedByWrit reports whether a workload belongs to a release, whose pods need no label for that.
func (a *adviser) isAppliedByWrit(workload object.Key) bool {
	if !a.has(workload) {
		return false
	}

	owner, _ := diff.OwnersOf(a.Objects[workload]).Of(".spec.selector")
	return owner.Manager == api.ManagerApply
}

// offerService suggests an Offer, unless that would not admit the caller or would narrow the Service.
func (a *adviser) offerService(attempt Attempt, e access.Connection) bool {
	caller := attempt.FindConsumer()
	offer, _ := a.FindOffer(e.Service)
	isWrits := a.FindPodRelease(caller) != "" || a.isManaged(caller) || a.isAppliedByWrit(caller)
	isManual := offer != nil && offer.Spec.Approval == api.ApprovalManual

	// The labels of a caller that was not read are unknown, and an Offer needs only its name.
	mayHaveLabels := caller.Name != "" && !a.has(caller) && !a.isGone(caller) && !routerName.MatchString(caller.Name)
	if !(isWrits || mayHaveLabels) || isManual || a.routers[caller] || len(a.Outlook.ListBackends(e.Service)) > 1 {
		return false
	}

	a.report.addOffer(Offer{Attempt: attempt, Service: e.Service, Backend: e.Backend, Exists: offer != nil})
	return true
}

// sketchCaller describes an entry of kubernetes.callers whose labels or addresses are unknown.
func sketchCaller(r record, to string) string {
	source := "cidrs: [ADDRESS/32]"
	if r.Peer.Namespace != "" {
		source = "namespace: " + r.Peer.Namespace + ", selector: {LABEL: VALUE}"
	}
	return fmt.Sprintf("add to kubernetes.callers in %s:  NAME: {%s, to: [%q]}", render.ProjectFile, source, to)
}

// identifyCaller returns an entry with a name and a source.
func (a *adviser) identifyCaller(r record) (c Caller, _ error) {
	if r.Peer.Workload.Name == "" {
		addresses := r.listAddresses()
		c.Name = "ip-" + r.Peer.Address
		if r.Peer.Node != "" {
			addresses = a.nodes[r.Peer.Node]
			c.Name = "node-" + r.Peer.Node
		}
		if len(addresses) == 0 {
			return c, errors.New("the node's address is unknown")
		}

		for _, address := range addresses {
			c.Source.CIDRs = append(c.Source.CIDRs, toPrefix(address))
		}
		return c, nil
	}

	if !a.has(r.findPeer()) {
		return c, errors.New("you may not read the caller's labels, or Writ does not know its kind")
	}
	c.Name = r.Peer.Workload.Name
	c.Source = render.Caller{Namespace: r.Peer.Namespace, Selector: selectPods(a.Objects[r.findPeer()])}
	if len(c.Source.Selector) == 0 {
		return c, errors.New("the caller's pods have no labels, and need one")
	}
	return c, nil
}

// selectPods returns labels that a workload's pods keep from one version to the next.
func selectPods(workload object.Object) map[string]string {
	selector, _, _ := unstructured.NestedStringMap(workload.Tree(), "spec", "selector", "matchLabels")
	if len(selector) > 0 && !api.Job.Is(workload) {
		return selector
	}

	template, _ := api.PodTemplate(workload)
	if template == nil {
		return nil
	}
	selector = maps.Clone(template.Labels)
	maps.DeleteFunc(selector, func(name, _ string) bool { return changingLabel.MatchString(name) })
	return selector
}

var changingLabel = regexp.MustCompile(`(controller-uid|version|helm\.sh/chart|-hash)$`)

// routerName matches the names of ingress controllers and gateways.
var routerName = regexp.MustCompile(`ingress|gateway|router|proxy|traefik|contour|envoy|kong|apisix|emissary`)

func (a *adviser) mayBeRouter(r record) bool {
	return r.isIncoming && r.IsInUse() && a.has(r.findPeer()) && routerName.MatchString(r.Peer.Workload.Name)
}

// readRoutes finds the backends of routes, if any caller may be their controller.
func (a *adviser) readRoutes(ctx context.Context, c *client.Client) error {
	if !slices.ContainsFunc(a.records, a.mayBeRouter) {
		return nil
	}
	if a.project != nil {
		for _, d := range a.project.bundle.Documents {
			a.routed = append(a.routed, reference.ListRouteBackends(d.Object)...)
		}
	}

	kinds, err := c.Kinds(ctx)
	if err != nil {
		return err
	}
	for _, kind := range kinds {
		if !reference.IsRoute(kind.Key("", "")) {
			continue
		}

		list, err := c.List(ctx, kind, api.ListOptions{Namespace: a.namespace})
		if apierrors.IsForbidden(err) {
			a.report.note("you may not list %s, so their controller is not recognized", kind.Resource)
			continue
		} else if err != nil {
			return fmt.Errorf("read %s: %w", kind.Resource, err)
		}
		for _, route := range list.Items {
			a.routed = append(a.routed, reference.ListRouteBackends(route)...)
		}
	}
	return nil
}

// findRouters takes an unmanaged workload for a router if it is named like one, and was seen
// to call the backend of a route.
func (a *adviser) findRouters() {
	a.routers = map[object.Key]bool{}
	for _, r := range a.records {
		isCandidate := a.mayBeRouter(r) && a.isManaged(r.findWorkload()) && !a.isManaged(r.findPeer())
		if isCandidate && slices.ContainsFunc(a.listExposing(r.findWorkload(), r), a.isRouted) {
			a.routers[r.findPeer()] = true
		}
	}
}

func (a *adviser) isRouted(e access.Connection) bool {
	return slices.ContainsFunc(a.routed, func(r reference.Reference) bool {
		number := e.Port
		if r.Is(reference.TargetPort) {
			number = e.TargetPort
		}
		return r.Target == e.Service && (r.Port == "" || r.Port == e.PortName || r.Port == strconv.Itoa(int(number)))
	})
}
