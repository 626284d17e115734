package plan

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// Difference is something that two plans do differently.
type Difference struct {
	// Object and Path say where, if that is a single object or field.
	Object, Path string
	// What is a phrase such as "other steps".
	What string
}

// Compare returns the first difference in what a saved plan and a new one do, or nil. It ignores
// source positions, secret values, warnings and the numbers of pods. hasSteps is false for a plan
// that lists only its hooks and canaries, and may list documents in a merged form.
func Compare(saved, next *Plan, hasSteps bool) *Difference {
	listed := map[object.Key]ObjectPlan{}
	for _, o := range saved.Objects {
		listed[o.Key] = o
	}

	for _, o := range next.Objects {
		if path, isSame := compareObjects(listed[o.Key], o, hasSteps); !isSame {
			return &Difference{Object: o.Key.String(), Path: path, What: "other changes"}
		}
		delete(listed, o.Key)
	}
	for _, o := range saved.Objects {
		if _, isLeft := listed[o.Key]; isLeft {
			return &Difference{Object: o.Key.String(), What: "other changes"}
		}
	}

	switch {
	case len(saved.Objects) != len(next.Objects), !manifest.Equal(saved.Rename, next.Rename),
		!slices.EqualFunc(saved.DeleteHooks, next.DeleteHooks, func(a, b DeleteHook) bool { return a == b || a.Key == b.Key && !hasSteps }):
		return &Difference{What: "other changes"}
	case !slices.EqualFunc(saved.Opened, next.Opened, isSameAccess), !slices.EqualFunc(saved.Closed, next.Closed, isSameAccess):
		return &Difference{What: "other access changes"}
	case !manifest.Equal(describeSteps(saved, hasSteps), describeSteps(next, hasSteps)):
		return &Difference{What: "other steps"}
	}
	return nil
}

func isSameAccess(a, b Access) bool {
	a.Pos, a.Blocked = b.Pos, b.Blocked
	return a == b
}

// allocated matches the fields that get another value in each dry run of a creation.
var allocated = regexp.MustCompile(`^\.spec\.(clusterIP|healthCheckNodePort|ports\[.*\]\.nodePort)|kube-api-access-|/kubernetes\.io/serviceaccount\]`)

// compareObjects returns a path at which two plans of an object differ, if they do so in a field.
func compareObjects(saved, next ObjectPlan, hasDocuments bool) (path string, isSame bool) {
	if saved.Action != next.Action {
		return "", false
	}

	listed, made := listComparable(saved), listComparable(next)
	for i := range max(len(listed), len(made)) {
		switch {
		case i >= len(made):
			return listed[i].Path, false
		case i >= len(listed) || listed[i].Path != made[i].Path:
			return made[i].Path, false
		case secret.Is(next.Key) && secret.Holds(made[i].Path):
		case !isSameValue(listed[i].Old, made[i].Old) || !isSameValue(listed[i].New, made[i].New):
			return made[i].Path, false
		}
	}

	if hasDocuments && (saved.Adopted != next.Adopted || saved.AdoptsFields != next.AdoptsFields || saved.From != next.From || saved.KeepsPods != next.KeepsPods) {
		return "", false
	}
	if !hasDocuments && next.Action != Create || saved.Object.IsZero() || next.Object.IsZero() {
		return "", true
	}

	kind, _ := api.Lookup(next.Key.Group, next.Key.Kind)
	doc, err := manifest.CopyFields(kind, saved.Object, next.Object, next.Ignored)
	return "", err == nil && manifest.Equal(describeDocument(doc), describeDocument(next.Object))
}

// listComparable returns the changes without those to values that the server allocates.
func listComparable(o ObjectPlan) []FieldChange {
	kind, isBuiltIn := api.Lookup(o.Key.Group, o.Key.Kind)
	return slices.DeleteFunc(slices.Clone(o.Changes), func(c FieldChange) bool {
		if o.Action != Replace || !isBuiltIn || !allocated.MatchString(c.Path) {
			return false
		}
		v, _ := diff.Get(kind, manifest.TreeOf(o.Object), c.Path)
		return v == nil || v == ""
	})
}

// isSameValue takes a value of which either plan hides a part as equal, since they may know different secrets.
func isSameValue(a, b any) bool {
	return manifest.Equal(a, b) || strings.Contains(fmt.Sprint(a, b), render.Redacted)
}

// describeDocument returns a document, which may be zero, without Secret values and without its mark.
func describeDocument(doc object.Object) map[string]any {
	if doc.IsZero() {
		return nil
	}
	return manifest.Own(api.Kind{}, record.Redact(doc.Key(), doc.Tree()))
}

// describeSteps returns what the steps write and run.
func describeSteps(p *Plan, hasWrites bool) (parts []any) {
	for _, s := range p.Steps {
		for _, h := range s.Hooks {
			parts = append(parts, s.Phase, h.Key, h.Replaces, describeDocument(h.Object))
		}
		for _, c := range s.Canaries {
			parts = append(parts, c.Key, c.Canary)
		}
		if !hasWrites {
			continue
		}

		for _, h := range s.Hooks {
			parts = append(parts, h.IsUnchanged, h.HasPassed)
		}
		for _, h := range s.Stopped {
			parts = append(parts, h.Key)
		}
		for _, w := range s.Writes {
			parts = append(parts, s.Kind, s.Phase, s.Wave, w.Key, w.Action, w.Interim)
		}
	}
	return parts
}
