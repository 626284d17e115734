// Package gitopskind validates the Flux and Argo CD kinds that Writ follows, and the
// HTTPRoutes that it renders, for repositories that do not contain their CRDs.
//
// The user's controllers may be newer than kinds.yaml, so an unknown field is an
// error only if it looks like a typo. The schemas have no defaults and no CEL rules.
package gitopskind

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/structural"
	"github.com/writ-dev/writ/render/internal/schema"
	"github.com/writ-dev/writ/render/internal/typo"
)

const (
	durationPattern = `^([0-9]+(\.[0-9]+)?(ms|s|m|h))+$`
	hostnamePattern = `^(\*\.)?[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`
	hintNewer       = "if your controller is newer than Writ, supply its CRD: run 'writ schema --from-cluster', or use --crd"
)

// Check validates an object. ok is false if its kind is not known, and is no typo.
func Check(o object.Object) (found schema.Result, ok bool) {
	if !strings.Contains(o.Group(), "flux") && !strings.Contains(o.Group(), "argo") {
		return found, false // without decoding the table
	}
	load, ok := loadSchemas()[o.APIVersion()+" "+o.Kind()]
	if !ok {
		found.Problems = append(findUnknownVersion(o), findMisspeltType(o)...)
		return found, len(found.Problems) > 0
	}
	return validate(o, load()), true
}

// CheckRoute validates a route of the Gateway API. ok is false if its kind is not known.
func CheckRoute(o object.Object) (found schema.Result, ok bool) {
	load, ok := loadSchemas()[o.APIVersion()+" "+o.Kind()]
	if !ok {
		return found, false
	}
	return validate(o, load()), true
}

func validate(o object.Object, s *structural.Schema) (found schema.Result) {
	meta := schema.CheckMeta(o.Kind(), o.Namespace() != "", o)
	found.Warnings = meta.Warnings
	for _, p := range append(meta.Problems, s.Validate(o.Kind(), o.Tree())...) {
		_, isTypo := p.Fix()
		switch {
		case p.Code == api.CodeUnknownField && !isTypo && !strings.HasPrefix(p.Path, ".metadata."):
			p.Hint = hintNewer
			found.Warnings = append(found.Warnings, p)
			continue
		case p.Code != api.CodeUnknownField && strings.Contains(p.Message, "${"):
			continue // Flux substitutes the variable before the API server sees it
		case p.Code == api.CodeUnsupported && !isTypo:
			p.Hint = hintNewer
		case strings.Contains(p.Message+p.Hint, "(ms|s|m|h)"):
			p.Hint = "write a duration in ms, s, m or h, such as 1h30m"
		}
		found.Problems = append(found.Problems, p)
	}
	return found
}

// findUnknownVersion reports an object without a schema if its kind has other versions.
func findUnknownVersion(o object.Object) []api.Problem {
	var versions []string
	for _, name := range slices.Sorted(maps.Keys(loadSchemas())) {
		apiVersion, kind, _ := strings.Cut(name, " ")
		if kind == o.Kind() && path.Dir(apiVersion) == o.Group() {
			versions = append(versions, path.Base(apiVersion))
		}
	}
	if len(versions) == 0 {
		return nil
	}

	return []api.Problem{{
		Code:    schema.CodeUnknownKind,
		Path:    ".apiVersion",
		Message: o.Kind() + " has no known version " + path.Base(o.APIVersion()),
		Hint:    "use one of " + strings.Join(versions, ", ") + "; " + hintNewer,
	}}
}

// findMisspeltType reports a kind or a group that is almost a known one.
func findMisspeltType(o object.Object) []api.Problem {
	for _, name := range slices.Sorted(maps.Keys(loadSchemas())) {
		apiVersion, kind, _ := strings.Cut(name, " ")
		group, version := path.Split(apiVersion)
		switch {
		case apiVersion == o.APIVersion() && (strings.EqualFold(kind, o.Kind()) || typo.Resembles(o.Kind(), kind)):
			return []api.Problem{{Code: schema.CodeUnknownKind, Path: ".kind", Message: o.Group() + " has no kind " + o.Kind(), Hint: api.DidYouMean(kind)}}
		case kind == o.Kind() && version == path.Base(o.APIVersion()) && typo.Resembles(o.Group(), path.Clean(group)):
			return []api.Problem{{Code: schema.CodeUnknownKind, Path: ".apiVersion", Message: "the group " + o.Group() + " is unknown", Hint: api.DidYouMean(apiVersion)}}
		}
	}
	return nil
}
