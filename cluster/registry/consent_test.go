package registry_test

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

// consentDocuments are a consumer in "other" and a provider in "default".
var consentDocuments = func() map[string]string {
	const (
		dependency = `{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: d, namespace: other}, spec: {consumer: {kind: Pod, name: guest}, start: %s, target: {service: {%s}}}, status: {consent: {services: [{namespace: default, name: web, by: forged}]}}}`
		offer      = `{apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {name: web, namespace: default}, spec: {backend: {workload: {kind: Pod, name: web}}, %s}}`
	)
	return map[string]string{
		"namespace":  `{apiVersion: v1, kind: Namespace, metadata: {name: other}}`,
		"guest":      `{apiVersion: v1, kind: Pod, metadata: {name: guest, namespace: other}, spec: {containers: [{name: c, image: i}]}}`,
		"service":    `{apiVersion: v1, kind: Service, metadata: {name: web, namespace: default}, spec: {ports: [{port: 80}]}}`,
		"alias":      `{apiVersion: v1, kind: Service, metadata: {name: alias, namespace: other}, spec: {type: ExternalName, externalName: web.default.svc.cluster.local}}`,
		"role":       `{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: r, namespace: default}, rules: [{apiGroups: [""], resources: [services], verbs: [update]}]}`,
		"binding":    `{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: r, namespace: default}, roleRef: {kind: Role, name: r}, subjects: [{kind: User, name: owner}]}`,
		"dependency": fmt.Sprintf(dependency, "none", "namespace: default, name: web"),
		"waiting":    fmt.Sprintf(dependency, "ready", "namespace: default, name: web"),
		"wrong-port": fmt.Sprintf(dependency, "none", "namespace: default, name: web, ports: ['81']"),
		"by-alias":   fmt.Sprintf(dependency, "none", "name: alias"),
		"on-api":     fmt.Sprintf(dependency, "none", "namespace: default, name: kubernetes"),
		"offer":      fmt.Sprintf(offer, "visibility: ['//other:guest']"),
		"narrow":     fmt.Sprintf(offer, "visibility: ['//other:guest2', '//third:*']"),
		"invalid":    fmt.Sprintf(offer, "visibility: [other]"),
		"manual":     fmt.Sprintf(offer, "visibility: [public], approval: manual"),
	}
}()

func TestConsent(t *testing.T) {
	const hidden = "Service default/web is not visible to other/Pod/guest, or does not exist"
	for name, c := range map[string]struct{ steps, want string }{
		"a hidden Service":                    {"tenant create wrong-port", hidden},
		"an absent Service":                   {"owner delete service, tenant create wrong-port", hidden},
		"the API":                             {"tenant create on-api", "allowed"},
		"the owner writes":                    {"owner create dependency", "allowed"},
		"the tenant edits something else":     {"owner create dependency, tenant update waiting", "allowed"},
		"the tenant edits the target":         {"owner create dependency, tenant update wrong-port", hidden},
		"offered":                             {"owner create offer, tenant create dependency", "allowed"},
		"an Offer overrides the writer":       {"owner create narrow, admin create dependency", hidden},
		"invalid visibility":                  {"owner create invalid", `invalid visibility "other"`},
		"not approved":                        {"owner create manual, tenant create dependency", "NotApproved"},
		"narrowed":                            {"owner create offer, tenant create dependency, owner update narrow", "NotVisible, cuts off other/Pod/guest"},
		"withdrawn":                           {"owner create offer, admin create dependency, owner delete offer", "NotVisible, cuts off other/Pod/guest"},
		"a recreated Offer":                   {"owner create offer, tenant create dependency, owner delete offer, owner create offer", "InstanceReplaced"},
		"a recreated Service":                 {"owner create dependency, owner delete service, owner create service", "InstanceReplaced"},
		"a recreated consumer":                {"owner create dependency, tenant delete guest, tenant create guest", "InstanceReplaced"},
		"recreated by the owner of both ends": {"admin create dependency, admin delete guest, admin create guest, admin delete service, admin create service", "allowed"},
		"an alias":                            {"tenant create alias, tenant create by-alias", hidden},
		"an alias added later":                {"tenant create by-alias, tenant create alias", "NotVisible"},
		"an administrator's alias":            {"admin create by-alias, admin create alias", "allowed"},
		"a forged status":                     {"tenant create by-alias, tenant updateStatus by-alias, tenant create alias", "NotVisible"},
	} {
		t.Run(name, func(t *testing.T) {
			got := runConsentSteps(t, "admin create namespace, admin create guest, admin create service, admin create role, admin create binding, "+c.steps)
			if !strings.Contains(got, c.want) || strings.Contains(got, "has no port") {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// runConsentSteps runs "USER ACTION DOCUMENT" steps. It returns the first error, or
// the decision and the last step's warnings.
func runConsentSteps(t *testing.T, steps string) string {
	w := newWorld(t, nil)
	var warnings []string
	for step := range strings.SplitSeq(steps, ", ") {
		f := strings.Fields(step)
		u := registry.User{Name: f[0], Groups: map[string][]string{"admin": {"system:masters"}}[f[0]]}
		text, err := yaml.YAMLToJSON([]byte(consentDocuments[f[2]]))
		expectError(t, err, "")
		if _, warnings, err = w.As(u).TransactWith(t.Context(), api.Transaction{Operations: []api.Operation{{Action: api.Action(f[1]), Object: doc(t, "%s", text)}}}); err != nil {
			return err.Error()
		}
	}
	var all []object.Object
	for _, k := range []api.Kind{api.DependencyKind, api.OfferKind, api.Service, api.Pod} {
		list, err := w.As(registry.System).List(t.Context(), k, api.ListOptions{})
		expectError(t, err, "")
		all = append(all, list.Items...)
	}
	if e := access.Resolve(access.NewObjects(all), "other").Edges[0]; e.Spec.ServiceName == "" {
		return e.Reason + ", " + strings.Join(warnings, ", ")
	}
	return "allowed"
}
