package ui

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

var compileURL = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`://(?:[^/\s]*@)?([^\s?]*)(?:\?\S*)?`) })

// hideCredentials removes the user, password and query of each URL in a text.
func hideCredentials(text string) string { return compileURL().ReplaceAllString(text, "://$1") }

// hideDriftValues removes the values from a line of a Source's drift.
func hideDriftValues(line string) string {
	if field, values, _ := strings.Cut(line, " is "); strings.Contains(values, ", not ") {
		return field + " differs from the documents"
	}
	return line
}

func describeApplication(a api.Application) []cell {
	change := cell{Text: a.Summary.String()}
	if a.Rollback > 0 {
		change.Detail = fmt.Sprintf("back to revision %d", a.Rollback)
	}
	return []cell{{Text: fmt.Sprint(a.Revision)}, change, {Text: hideCredentials(a.Source), Class: "code"}, {Text: a.AppliedBy}, formatAge(a.AppliedAt.Time)}
}

func linkObject(k object.Key) cell {
	return cell{Text: k.Name, Detail: k.Namespace, Link: formatPath(k)}
}

func (s *server) readReleases(ctx context.Context, _ request) (view, error) {
	releases, err := listVisible[api.Release](ctx, s, api.ReleaseKind, s.Namespace)
	v := view{Head: []string{"Release", "Revision", "Changes", "Source", "By", "Applied"}, Empty: "No release was found."}
	for _, r := range releases {
		name := linkObject(api.ReleaseKind.Key(r.Namespace, r.Name))
		if c := r.Spec.Canary; c != nil && c.Failure != "" {
			name.Class, name.Detail = toneBad, name.Detail+" · the last canary failed: "+c.Failure
		} else if c != nil && s.hasHeldDeployment(ctx, r) {
			name.Class, name.Detail = toneWarning, name.Detail+" · a canary is running or held"
		} else if r.Annotations[api.AnnotationIncomplete] != "" || r.Spec.PendingHooks != "" {
			name.Class, name.Detail = toneWarning, name.Detail+" · the last apply has not finished"
		}
		v.addRow(append([]cell{name}, describeApplication(r.Spec.Application)...)...)
	}
	return v.limitRows(maxRows), err
}

// findRelease returns the release that owns an object, or the zero key, and the object's origin.
func (s *server) findRelease(ctx context.Context, k object.Key) (release object.Key, origin string, err error) {
	releases, err := listVisible[api.Release](ctx, s, api.ReleaseKind, "")
	for _, r := range releases {
		for _, i := range r.Spec.Inventory {
			if k == (object.Key{Group: i.Group, Kind: i.Kind, Namespace: i.Namespace, Name: i.Name}) {
				return api.ReleaseKind.Key(r.Namespace, r.Name), i.Origin, nil
			}
		}
	}
	return release, "", err
}

// readRevisions returns the history of a release, or of a Source's or a workload's.
func (s *server) readRevisions(ctx context.Context, r request) (v view, err error) {
	v = view{Head: []string{"Release", "Revision", "Changes", "Source", "By", "Applied"}, Empty: "It is not part of a release that you may read."}
	release := r.Key
	if r.Kind == api.SourceKind.Kind {
		source, err := s.getSource(ctx, r.Key)
		if err != nil {
			return v, err
		}
		namespace, name, _ := strings.Cut(source.Status.Release, "/")
		release = api.ReleaseKind.Key(namespace, name)
	} else if r.Kind != api.ReleaseKind.Kind {
		release, _, err = s.findRelease(ctx, r.Key)
	}
	if release.Name == "" {
		return v, err
	}
	history, err := apply.History(ctx, s.Client, release.Namespace, release.Name)
	for _, revision := range history {
		cells := describeApplication(revision.Spec.Application)
		if revision.ReadOutcome() == api.OutcomeFailed {
			cells[0].Class = toneBad
			cells[0].Detail = string(api.OutcomeFailed)
		}
		v.addRow(append([]cell{{Text: release.Name, Link: formatPath(release)}}, cells...)...)
	}
	return v, err
}

func (s *server) getSource(ctx context.Context, k object.Key) (*api.Source, error) {
	o, err := s.Client.Get(ctx, k)
	if err != nil {
		return nil, err
	}
	return api.Decode[api.Source](o)
}

func describeSync(source *api.Source) cell {
	ready := meta.FindStatusCondition(source.Status.Conditions, api.SourceReady)
	switch {
	case source.Spec.Suspend:
		return cell{Text: "Suspended", Class: toneUnknown}
	case source.Status.Pending != nil:
		return cell{Text: "A plan awaits approval", Class: toneWarning}
	case source.DescribeFailure() != "":
		return cell{Text: "Failed", Detail: source.DescribeFailure(), Class: toneBad}
	case ready == nil || source.Status.ObservedGeneration < source.Generation:
		return cell{Text: "Not synced yet", Class: toneUnknown}
	}
	tone := map[metav1.ConditionStatus]string{metav1.ConditionTrue: toneGood, metav1.ConditionFalse: toneBad}[ready.Status]
	message := ready.Message
	if len(source.Status.Drift) > 0 && ready.Status == metav1.ConditionTrue {
		message = source.Status.AppliedRevision + " is applied, and has drifted" // the condition shows values
	}
	return cell{Text: ready.Reason, Detail: hideCredentials(message), Class: cmp.Or(tone, toneWarning)}
}

func describeRepository(source *api.Source) cell {
	return cell{Text: hideCredentials(source.Spec.Repo), Detail: strings.TrimSpace(source.Spec.Ref + " " + source.Spec.Path)}
}

func (s *server) readSources(ctx context.Context, _ request) (view, error) {
	sources, err := listVisible[api.Source](ctx, s, api.SourceKind, s.Namespace)
	if apierrors.IsNotFound(err) && s.Kubernetes {
		return view{Empty: "The cluster has no sync controller; see 'writ sync install'."}, nil
	}
	v := view{Head: []string{"Source", "State", "Repository", "Applied"}, Empty: "No Source was found."}
	for _, x := range sources {
		v.addRow(linkObject(api.SourceKind.Key(x.Namespace, x.Name)), describeSync(x), describeRepository(x), formatAge(x.Status.AppliedAt.Time))
	}
	return v.limitRows(maxRows), err
}

func (s *server) readSync(ctx context.Context, r request) (v view, err error) {
	source, err := s.getSource(ctx, r.Key)
	if err != nil {
		return v, err
	}
	v.addRow(cell{Text: "State", Class: "dim"}, describeSync(source))
	v.addRow(cell{Text: "Repository", Class: "dim"}, describeRepository(source))
	add := func(name string, texts ...string) {
		for _, text := range texts {
			v.addRow(cell{Text: name, Class: "dim"}, cell{Text: cmp.Or(hideCredentials(text), "nothing")})
		}
	}
	add("Fetched", source.Status.FetchedRevision)
	add("Applied", source.Status.AppliedRevision)
	for _, line := range source.Status.Drift {
		add("Drift", hideDriftValues(line))
	}
	add("Warning", source.Status.Warnings...)
	return v, nil
}

// readPending returns the plans that await approval, of a Source or for a release.
func (s *server) readPending(ctx context.Context, r request) (view, error) {
	sources, err := s.findSources(ctx, r.Key)
	v := view{Empty: "No plan awaits approval."}
	if len(sources) == 0 {
		v.Empty = "No Source that you may read syncs this release. 'writ plan DIR' shows what an apply would change."
	}
	add := func(name, class string, texts ...string) {
		for _, text := range texts {
			v.addRow(cell{Text: name, Class: "dim"}, cell{Text: hideCredentials(text), Class: class})
			name = ""
		}
	}
	for _, source := range sources {
		if plan := source.Status.Pending; plan != nil {
			v.addRow(cell{Text: "Source", Class: "dim"}, linkObject(api.SourceKind.Key(source.Namespace, source.Name)))
			add("Commit", "code", plan.Revision)
			add("Waits because it", toneWarning, plan.Reasons...)
			add("Changes", "code", plan.Changes...)
			if source.IsApproved() {
				add("Approved", "", "The next sync applies it.")
			} else {
				add("To approve", "code", fmt.Sprintf("writ sync approve %s %s -n %s", source.Name, plan.Approval, source.Namespace))
			}
		}
	}
	return v.limitRows(maxRows), err
}

// findSources returns a Source, or all that claim a release. Any tenant's Source can claim
// one, and must not hide the real one.
func (s *server) findSources(ctx context.Context, k object.Key) ([]*api.Source, error) {
	if k.Kind == api.SourceKind.Kind {
		source, err := s.getSource(ctx, k)
		if err != nil {
			return nil, err
		}
		return []*api.Source{source}, nil
	}
	sources, err := listVisible[api.Source](ctx, s, api.SourceKind, "")
	if apierrors.IsNotFound(err) && s.Kubernetes { // the CRD is not installed
		return nil, nil
	}
	return slices.DeleteFunc(sources, func(x *api.Source) bool { return x.Status.Release != k.Namespace+"/"+k.Name }), err
}
