package annotation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	helm = "helm.sh/hook"
	argo = "argocd.argoproj.io/hook"
)

// Event is the kind of apply, by Helm's name for it.
type Event string

// The events.
const (
	Install  Event = "install"
	Upgrade  Event = "upgrade"
	Rollback Event = "rollback"
	Delete   Event = "delete"
)

// Hook is what a document's annotations ask for. The zero Hook is an ordinary object.
type Hook struct {
	// Before and After are the events for which the hook runs.
	Before, After                    []Event
	Weight                           int
	DeleteOnSuccess, DeleteOnFailure bool
	// Prerequisite marks an ordinary object that is applied before any hook runs.
	Prerequisite bool
	// Unsupported says which part of the annotation has no effect, and why.
	Unsupported string
	// Written is the annotation that makes the document a hook, as "name: value".
	Written string

	// ignoredPolicy is the warning about an unknown delete policy.
	ignoredPolicy string
}

// Runs reports whether the document is a hook that runs for any event.
func (s Hook) Runs() bool { return len(s.Before)+len(s.After) > 0 }

// DeclaresHook reports whether a document has a hook annotation of any phase. lookup
// returns the value of an annotation.
func DeclaresHook(lookup func(name string) string) bool {
	return strings.TrimSpace(lookup(argo)+lookup(helm)) != ""
}

// prerequisites run nothing, and recreating them could lose data.
var prerequisites = []api.Kind{api.Definition, api.Namespace, api.ConfigMap, api.Secret, api.ServiceAccount, api.PersistentVolumeClaim}

// ParseHook reads a document's hook annotations. Argo CD's take precedence over Helm's.
func ParseHook(doc object.Object) (Hook, error) {
	annotations := doc.Meta().Annotations
	name, phases := readList(annotations, argo, helm)
	if len(phases) == 0 || slices.Contains(phases, "sync") {
		return Hook{}, nil
	}
	s := Hook{Written: name + ": " + annotations[name]}
	var others []string
	for _, phase := range phases {
		_, event, _ := strings.Cut(phase, "-")
		switch phase {
		case "presync":
			s.Before = append(s.Before, Install, Upgrade, Rollback)
		case "postsync":
			s.After = append(s.After, Install, Upgrade, Rollback)
		case "predelete", "pre-delete":
			s.Before = append(s.Before, Delete)
		case "postdelete", "post-delete":
			s.After = append(s.After, Delete)
		case "pre-install", "crd-install", "pre-upgrade", "pre-rollback":
			s.Before = append(s.Before, Event(event))
		case "post-install", "post-upgrade", "post-rollback":
			s.After = append(s.After, Event(event))
		default:
			others = append(others, phase)
		}
	}
	if len(others) > 0 {
		s.Unsupported = fmt.Sprintf("Writ does not run %s hooks (%s)", strings.Join(others, " or "), s.Written)
	}
	if !s.Runs() {
		return s, nil
	}
	err := s.readSettings(annotations)
	if slices.Contains(s.Before, Install) && !s.DeleteOnSuccess && slices.ContainsFunc(prerequisites, func(k api.Kind) bool { return k.Is(doc) }) {
		return Hook{Prerequisite: true}, nil
	}
	return s, err
}

func (s *Hook) readSettings(annotations map[string]string) (err error) {
	name, policies := readList(annotations, argo+"-delete-policy", helm+"-delete-policy")
	for _, policy := range policies {
		switch strings.ReplaceAll(policy, "-", "") {
		case "hooksucceeded":
			s.DeleteOnSuccess = true
		case "hookfailed":
			s.DeleteOnFailure = true
		case "beforehookcreation": // always done
		default: // Helm and Argo CD ignore it too
			s.ignoredPolicy = fmt.Sprintf("annotation %s: unknown policy %q is ignored; use before-hook-creation, hook-succeeded or hook-failed", name, policy)
			s.Unsupported = cmp.Or(s.Unsupported, s.ignoredPolicy)
		}
	}
	s.Weight, err = readInteger(annotations, Wave, helm+"-weight")
	return err
}

// readList returns the first of the named annotations that is set, as lower-case words.
func readList(annotations map[string]string, names ...string) (name string, words []string) {
	for _, name := range names {
		if words := strings.FieldsFunc(strings.ToLower(annotations[name]), func(r rune) bool { return r == ',' || unicode.IsSpace(r) }); len(words) > 0 {
			return name, words
		}
	}
	return "", nil
}
