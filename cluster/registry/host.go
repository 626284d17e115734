package registry

import (
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// An Ingress host belongs to the namespace that named it first, for as long as any
// Ingress is served under it. Its record is written with those Ingresses, so of two
// concurrent claims only one commits.
var hostPool = pool{name: "ingress-hosts"}

// hostClaim is the content of a host's record.
type hostClaim struct {
	Owner    string `json:"owner"`
	OwnerUID string `json:"ownerUID"`
	// SharedWith is from the annotations of the owner's Ingresses. It outlasts them.
	SharedWith api.Namespaces `json:"sharedWith,omitempty"`
	// Admitted namespaces were let in by a user with rights in the owner's, or
	// used the host before hosts had owners.
	Admitted []string `json:"admitted,omitempty"`
	// Ingresses makes the record change whenever its users do.
	Ingresses []string `json:"ingresses"`
}

// allows reports whether a namespace may route the host. c may be nil.
func (c *hostClaim) allows(namespace string) bool {
	return c != nil && (c.Owner == namespace || c.SharedWith.Contains(namespace) || slices.Contains(c.Admitted, namespace))
}

// hostTable holds the claims while one transaction is decided.
type hostTable struct {
	t *tx
	// before and after have the Ingresses of each host, the oldest first.
	before, after map[string][]*networkingv1.Ingress
	// claims has nil for a free host.
	claims map[string]*hostClaim
}

// claimHosts decides who may route the hosts of changed Ingresses. Run it when
// everything is staged.
func (t *tx) claimHosts(outs []outcome, errs []error) {
	var changed []int
	for i, o := range outs {
		if s := t.staged[o.key]; s != nil && o.key == api.Ingress.Key(o.key.Namespace, o.key.Name) && changesRouting(s) {
			changed = append(changed, i)
		}
	}
	if len(changed) == 0 {
		return
	}
	// Of several that name a free host together, one that shares it is its owner.
	rank := func(i int) int {
		if next := t.staged[outs[i].key].next; !next.IsZero() && next.Meta().Annotations[api.AnnotationShareHosts] != "" {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(changed, func(a, b int) int { return rank(a) - rank(b) })
	h := &hostTable{
		t: t, claims: map[string]*hostClaim{},
		before: indexByHost(t.snap.List(api.Ingress.Group, api.Ingress.Kind, "")), after: indexByHost(t.each(api.Ingress.Group, api.Ingress.Kind, "")),
	}
	causes := map[string]*outcome{}
	for _, i := range changed {
		s := t.staged[outs[i].key]
		for _, host := range slices.Concat(listHosts(s.live), listHosts(s.next)) {
			causes[host] = &outs[i]
		}
	}
	for _, i := range changed {
		s := t.staged[outs[i].key]
		for _, host := range listHosts(s.next) {
			errs[i] = cmp.Or(errs[i], h.claim(host, outs[i].key, !slices.Contains(listHosts(s.live), host)))
		}
	}
	affected := map[object.Key]bool{}
	for _, i := range changed {
		affected[outs[i].key] = true
	}
	for _, host := range slices.Sorted(maps.Keys(causes)) {
		causes[host].warnings = append(causes[host].warnings, h.stageClaim(host)...)
		for _, in := range h.after[host] {
			affected[api.Ingress.Key(in.Namespace, in.Name)] = true
		}
	}
	for key := range affected {
		errs[changed[0]] = cmp.Or(errs[changed[0]], h.stageDenials(key))
	}
}

func changesRouting(s *staged) bool {
	return s.live.IsZero() || s.next.IsZero() || !isSameSpec(s.live, s.next) || !maps.Equal(s.live.Meta().Annotations, s.next.Meta().Annotations)
}

// listHosts returns the hosts of an Ingress, which may be zero.
func listHosts(o object.Object) []string {
	if !o.IsZero() {
		if in, err := api.Decode[networkingv1.Ingress](o); err == nil {
			return api.ListIngressHosts(in)
		}
	}
	return nil
}

func indexByHost(ingresses iter.Seq[object.Object]) map[string][]*networkingv1.Ingress {
	byHost := map[string][]*networkingv1.Ingress{}
	for _, o := range slices.SortedFunc(ingresses, func(a, b object.Object) int {
		return cmp.Or(cmp.Compare(a.Meta().CreationTimestamp, b.Meta().CreationTimestamp), compareNames(a, b))
	}) {
		if in, err := api.Decode[networkingv1.Ingress](o); err == nil {
			for _, host := range api.ListIngressHosts(in) {
				byHost[host] = append(byHost[host], in)
			}
		}
	}
	return byHost
}

// find returns the claim on a host as the staged Ingresses leave it, or nil.
func (h *hostTable) find(host string) *hostClaim {
	c, known := h.claims[host]
	if known {
		return c
	}
	if c = h.readClaim(host); c != nil {
		h.updateSharing(host, c)
	}
	if !slices.ContainsFunc(h.after[host], func(in *networkingv1.Ingress) bool { return c.allows(in.Namespace) }) {
		c = nil
	}
	h.claims[host] = c
	return c
}

// readClaim returns a host's record. Without one, or if its owner was deleted, the
// oldest Ingress decides.
func (h *hostTable) readClaim(host string) (c *hostClaim) {
	if o, ok := h.t.snap.Get(hostPool.key(host)); ok {
		if json.Unmarshal([]byte(o.Meta().Annotations["claim"]), &c) == nil && c.OwnerUID == h.findNamespaceUID(c.Owner) {
			return c
		}
		c = nil
	}
	for _, in := range h.before[host] {
		switch {
		case slices.Contains(api.ListDeniedHosts(in), host):
		case c == nil:
			c = &hostClaim{Owner: in.Namespace, OwnerUID: h.findNamespaceUID(in.Namespace)}
		case !c.allows(in.Namespace):
			c.Admitted = append(c.Admitted, in.Namespace)
		}
	}
	return c
}

func (h *hostTable) findNamespaceUID(name string) string {
	if o, ok := h.t.get(api.Namespace.Key("", name)); ok {
		return o.Meta().UID
	}
	return ""
}

func (h *hostTable) updateSharing(host string, c *hostClaim) {
	own := slices.DeleteFunc(slices.Clone(h.after[host]), func(in *networkingv1.Ingress) bool { return in.Namespace != c.Owner })
	if len(own) > 0 {
		c.SharedWith = nil
	}
	for _, in := range own {
		c.SharedWith = append(c.SharedWith, api.ListHostSharers(in)...)
	}
}

// claim lets an Ingress route a host. If it cannot, that is an error only for a
// host that the Ingress gains: one that it lost must not block other edits.
func (h *hostTable) claim(host string, ingress object.Key, gained bool) error {
	c := h.find(host)
	ruling := c
	if c == nil && host != api.AnyHost {
		ruling = h.find(api.FindWildcardHost(host))
	}
	switch {
	case ruling == nil || ruling.allows(ingress.Namespace):
	case !gained:
		return nil
	case !h.t.mayUpdate(api.Ingress, api.Ingress.Key(ruling.Owner, "")):
		return apierrors.NewForbidden(resourceOf(api.Ingress), ingress.Name, fmt.Errorf(
			"%s belongs to another namespace; use another host, or ask its owner to annotate their Ingress with %s=%s", describeHost(host), api.AnnotationShareHosts, ingress.Namespace))
	case c != nil:
		c.Admitted = append(c.Admitted, ingress.Namespace)
	}
	if c == nil {
		h.claims[host] = &hostClaim{Owner: ingress.Namespace, OwnerUID: h.findNamespaceUID(ingress.Namespace)}
		h.updateSharing(host, h.claims[host])
	}
	return nil
}

func describeHost(host string) string {
	if host == api.AnyHost {
		return "the route for all hosts"
	}
	return "host " + host
}

// stageClaim writes a host's record, and returns warnings for the writer.
func (h *hostTable) stageClaim(host string) (warnings []string) {
	c := h.find(host)
	if c == nil {
		h.t.stage(hostPool.key(host), object.Object{})
		return nil
	}
	c.Ingresses = nil
	users := map[string]bool{}
	for _, in := range h.after[host] {
		c.Ingresses, users[in.Namespace] = append(c.Ingresses, in.Namespace+"/"+in.Name), true
		if !c.allows(in.Namespace) && !slices.Contains(api.ListDeniedHosts(in), host) {
			warnings = append(warnings, fmt.Sprintf("cuts off Ingress %s/%s from %s", in.Namespace, in.Name, describeHost(host)))
		}
	}
	c.Admitted = slices.DeleteFunc(c.Admitted, func(namespace string) bool { return !users[namespace] })
	if slices.ContainsFunc(c.Admitted, func(namespace string) bool { return !c.SharedWith.Contains(namespace) }) {
		warnings = append(warnings, fmt.Sprintf("%s is shared between namespaces, and each can take the other's requests; its owner can confirm that with the annotation %s", describeHost(host), api.AnnotationShareHosts))
	}
	text, _ := json.Marshal(c) // strings always encode
	tree := newRecord(hostPool.key(host))
	child(metadata(tree), "annotations")["claim"] = string(text)
	h.t.stageRecord(tree)
	return warnings
}

// stageDenials tells the nodes, which cannot read records, which hosts of an
// Ingress they must not serve.
func (h *hostTable) stageDenials(key object.Key) error {
	o, _ := h.t.get(key)
	denied := strings.Join(slices.DeleteFunc(listHosts(o), func(host string) bool { return h.find(host).allows(key.Namespace) }), ",")
	if o.IsZero() || o.Meta().Annotations[api.AnnotationDeniedHosts] == denied {
		return nil
	}
	tree := o.Versioned(0).Tree()
	annotations := child(metadata(tree), "annotations")
	if annotations[api.AnnotationDeniedHosts] = denied; denied == "" {
		delete(annotations, api.AnnotationDeniedHosts)
	}
	if len(annotations) == 0 {
		delete(metadata(tree), "annotations")
	}
	next, err := object.FromTree(tree)
	if err == nil {
		h.t.stage(key, next)
	}
	return err
}
