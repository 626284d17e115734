package content

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/api/meta"
	runtimeschema "k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render/internal/schema"
	"github.com/writ-dev/writ/render/internal/typo"
)

var versionPattern = regexp.MustCompile(`^v\d+((alpha|beta)\d*)?$`)

var verbs = []string{"create", "delete", "deletecollection", "escalate", "get", "impersonate", "list", "patch", "update", "watch"}

// listResources returns the built-in resources by API group.
var listResources = sync.OnceValue(func() map[string][]string {
	resources := map[string][]string{}
	for _, k := range schema.Kinds() {
		plural, _ := meta.UnsafeGuessKindToResource(runtimeschema.GroupVersionKind{Kind: k.Kind})
		resources[k.Group()] = append(resources[k.Group()], plural.Resource)
	}
	return resources
})

var listGroups = sync.OnceValue(func() []string { return slices.Sorted(maps.Keys(listResources())) })

// checkGroup checks the current string, which is an API group.
func (w *walker) checkGroup(text string) {
	if IsVariable(text) {
		return
	}

	group, version, _ := strings.Cut(text, "/")
	switch near := cmp.Or(typo.Find(text, listGroups()), findKnownDomain(text)); {
	case versionPattern.MatchString(version):
		w.warn(CodeSuspicious, w.formatPath(), api.DidYouMean(group), "%q matches nothing: an API group has no version", text)
	case text == "v1":
		w.warn(CodeSuspicious, w.formatPath(), api.DidYouMean(""), "%q matches nothing: the core API group has an empty name", text)
	case near != "":
		w.warn(CodeSuspicious, w.formatPath(), api.DidYouMean(near), "%q looks like a misspelling of a well-known API group", text)
	case strings.ContainsAny(text, ", /"):
		w.warn(CodeSuspicious, w.formatPath(), "use a domain name, one for each item", "%q is not an API group", text)
	}
}

// checkPermission checks a rule of a role.
func (w *walker) checkPermission(rule reference.Node) {
	for _, verb := range rule.Find("verbs") {
		if near := typo.Find(verb.Text(""), verbs); near != "" && verb.Text("") != "set" {
			w.warn(CodeSuspicious, verb.Path, api.DidYouMean(near), "%q is not a verb of Kubernetes", verb.Text(""))
		}
	}

	var known []string
	for _, group := range rule.Find("apiGroups") {
		resources, isBuiltIn := listResources()[group.Text("")]
		if !isBuiltIn {
			return
		}
		known = append(known, resources...)
	}

	// Published roles often list a surplus resource. That matters if the rule grants nothing.
	resources := rule.Find("resources")
	grantsNothing := !slices.ContainsFunc(resources, func(r reference.Node) bool { return slices.Contains(known, r.Text("")) })
	for _, resource := range resources {
		name := resource.Text("")
		if near := typo.Find(name, known); near != "" {
			w.warn(CodeSuspicious, resource.Path, api.DidYouMean(near), "the rule's API groups have no resource %q", name)
			continue
		}
		for _, group := range listGroups() {
			if grantsNothing && len(known) > 0 && slices.Contains(listResources()[group], name) {
				w.warn(CodeSuspicious, resource.Path, fmt.Sprintf("add %q to apiGroups", group), "the rule's API groups have no resource %q", name)
				break
			}
		}
	}
}

// CheckIdentity checks the apiVersion, name and namespace of an object without a schema.
// It may belong to an aggregated API with other rules, so these are warnings too.
func CheckIdentity(o object.Object) []api.Problem {
	w := &walker{}
	group, version, _ := strings.Cut(o.APIVersion(), "/")
	stage := strings.Trim(strings.TrimPrefix(version, "v"), "0123456789")
	switch near := findKnownDomain(group); {
	case IsVariable(o.APIVersion()):
	case near != "":
		w.warn(CodeSuspicious, ".apiVersion", api.DidYouMean(near+"/"+version), "%q looks like a misspelling of a well-known API group", group)
	case len(validation.IsDNS1123Subdomain(group)) > 0, len(validation.IsDNS1035Label(version)) > 0, typo.Find(stage, []string{"alpha", "beta"}) != "":
		w.warn(CodeSuspicious, ".apiVersion", "use GROUP/VERSION, such as example.com/v1beta1", "%q is malformed", o.APIVersion())
	}

	const hint = "use lower-case letters, digits and hyphens"
	allowsAnyName := strings.HasSuffix(group, ".openshift.io")
	if name := o.Name(); name != "" && !allowsAnyName && !IsVariable(name) && len(validation.IsDNS1123Subdomain(name)) > 0 {
		w.warn(CodeSuspicious, ".metadata.name", hint, "%q is not a valid name for a custom resource", name)
	}
	if name := o.Namespace(); name != "" && !IsVariable(name) && len(validation.IsDNS1123Label(name)) > 0 {
		w.warn(CodeSuspicious, ".metadata.namespace", hint, "%q is not a valid name for a namespace", name)
	}
	return w.Warnings
}
