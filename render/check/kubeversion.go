package check

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render/internal/lifecycle"
	"github.com/writ-dev/writ/render/internal/schema"
)

// CodeUnavailable is the code of an API that is newer than Subject.KubeVersion.
const CodeUnavailable = "UnavailableAPI"

// ValidateKubeVersion returns an error if text cannot be a Subject.KubeVersion.
func ValidateKubeVersion(text string) error {
	_, err := parseKubeVersion(text)
	return err
}

// parseKubeVersion returns nil for "".
func parseKubeVersion(text string) (*lifecycle.Release, error) {
	if text == "" {
		return nil, nil
	}
	release, err := lifecycle.ParseRelease(text)
	return &release, err
}

// applyKubeVersion replaces what found says about the lifecycle of a built-in kind
// with what holds in c.release. It returns false if the release serves a kind that
// Writ no longer has a schema for.
func (c *checker) applyKubeVersion(o object.Object, found *schema.Result) (checked bool) {
	release := *c.release
	status, ok := lifecycle.Lookup(o.APIVersion(), o.Kind(), release)
	if !ok {
		return true
	}
	kind, _ := schema.Lookup(o.APIVersion(), o.Kind())
	if status.Served && c.subject.Target != Kubernetes {
		return true // Writ's cluster has only the current APIs
	}
	isLifecycle := func(p api.Problem) bool {
		return p.Path == ".apiVersion" && (p.Code == schema.CodeRemoved || p.Code == schema.CodeDeprecated)
	}
	found.Problems, found.Warnings = slices.DeleteFunc(found.Problems, isLifecycle), slices.DeleteFunc(found.Warnings, isLifecycle)
	name := o.APIVersion() + " " + o.Kind()
	p := api.Problem{Code: schema.CodeDeprecated, Path: ".apiVersion", Hint: suggestAlternative(status.Alternative)}
	deprecated, err := lifecycle.ParseRelease(kind.Deprecated)
	switch {
	case release < status.Introduced:
		p.Code, p.Message = CodeUnavailable, fmt.Sprintf("Kubernetes %s does not serve %s: it was introduced in %s", release, name, status.Introduced)
		if p.Hint == "" {
			p.Hint = fmt.Sprintf("upgrade the cluster to %s, or remove the document", status.Introduced)
		}
		found.Problems = append(found.Problems, p)
	case !status.Served:
		p.Code, p.Message = schema.CodeRemoved, fmt.Sprintf("Kubernetes %s does not serve %s: it was removed in %s", release, name, status.Removed)
		if p.Hint == "" {
			p.Hint = "remove the document: no other version of this kind is served"
		}
		found.Problems = append(found.Problems, p)
	case kind.Removed != "":
		p.Message = fmt.Sprintf("%s is removed in Kubernetes %s, and its fields are not checked", name, kind.Removed)
		found.Warnings = append(found.Warnings, p)
		return false
	case err == nil && deprecated <= release:
		p.Message = fmt.Sprintf("%s is deprecated since Kubernetes %s", name, deprecated)
		if strings.Contains(kind.Replacement, " ") { // another kind replaces it
			p.Hint = "use " + kind.Replacement
		}
		found.Warnings = append(found.Warnings, p)
	}
	return true
}

func suggestAlternative(apiVersion string) string {
	switch {
	case apiVersion == "":
		return ""
	case strings.Contains(apiVersion, "alpha"), strings.Contains(apiVersion, "beta"):
		return "use " + apiVersion + ", if the cluster enables it"
	}
	return "use " + apiVersion
}

// findNewFields warns of the fields of a built-in object that a release does not have.
// Whether its API server drops or rejects them depends on the client.
func findNewFields(o object.Object, release lifecycle.Release) (warnings []api.Problem) {
	fields := slices.Clone(lifecycle.ListAddedFields(o.APIVersion(), o.Kind()))
	if template, _ := reference.FindPodTemplate(o.Key()); template != "" {
		for _, f := range lifecycle.ListAddedFields("v1", "Pod") {
			if f.Introduced > release {
				fields = append(fields, lifecycle.Field{Path: template + "." + f.Path, Introduced: f.Introduced})
			}
		}
	}

	decode := sync.OnceValue(o.Tree)
	for _, f := range fields {
		if f.Introduced <= release {
			continue
		}
		for _, n := range (reference.Node{Value: decode()}).Find(f.Path) {
			warnings = append(warnings, api.Problem{
				Code: CodeUnavailable, Path: n.Path,
				Message: fmt.Sprintf("Kubernetes %s does not have this field: it was introduced in %s", release, f.Introduced),
				Hint:    "remove the field, or upgrade the cluster",
			})
		}
	}
	return warnings
}
