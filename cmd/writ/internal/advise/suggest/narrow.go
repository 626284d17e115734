package suggest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// narrowing is the verdict on one wide Dependency, and its JSON output.
type narrowing struct {
	Namespace string `json:"namespace"`
	Consumer  string `json:"consumer"`
	Target    string `json:"target"`
	// Action is "remove", "replace" or "keep".
	Action       string   `json:"action"`
	Replacements []string `json:"replacements,omitempty"`
	// Reason says why it is kept.
	Reason string `json:"reason,omitempty"`
	// Since is when the counting of its traffic began.
	Since time.Time `json:"since,omitzero"`
	// File is where the change was written, and Error why it was not.
	File  string `json:"file,omitempty"`
	Error string `json:"error,omitempty"`

	dependency *api.Dependency
	// ports are the ports of a Service's pods that were used, such as "8123/TCP".
	ports []string
}

func (n *narrowing) describe() string {
	if n.Action == "remove" {
		return fmt.Sprintf("%s/%s: remove %s", n.Namespace, n.Consumer, n.Target)
	}
	return fmt.Sprintf("%s/%s: replace %s with %s", n.Namespace, n.Consumer, n.Target, strings.Join(n.Replacements, " and "))
}

func listWide(objects []object.Object, namespace string) []*api.Dependency {
	all := access.ListDependencies(access.NewObjects(objects), namespace)
	return slices.DeleteFunc(all, func(d *api.Dependency) bool { return formatWide(d) == "" })
}

// mentionNarrowing points to --narrow if Writ's cluster has wide Dependencies.
func (s *session) mentionNarrowing(ctx context.Context) {
	if s.isKubernetes {
		return
	}

	list, err := s.cluster.Direct.List(ctx, api.DependencyKind, api.ListOptions{Namespace: s.Namespace})
	if err != nil {
		return // the suggestions need the same list, and report the error
	}
	if n := len(listWide(list.Items, s.Namespace)); n > 0 {
		s.Connector.UI.Step("note", "dependencies on any port or any public host: %d; 'writ suggest --narrow' reduces them to what was used", n)
	}
}

// narrow prints or writes the narrower form of the project's wide Dependencies.
func (s *session) narrow(ctx context.Context) error {
	if s.isKubernetes {
		return errors.New("--narrow needs the traffic counts of Writ's cluster; run the project with 'writ up', and narrow it there")
	}

	narrowings, err := s.listNarrowings(ctx)
	if err != nil {
		return err
	}
	if s.Write {
		if err := s.writeNarrowings(ctx, narrowings); err != nil {
			return err
		}
	}
	return s.printNarrowings(narrowings)
}

func (s *session) listNarrowings(ctx context.Context) ([]*narrowing, error) {
	var objects []object.Object
	for _, d := range s.bundle.Documents {
		objects = append(objects, d.Object)
	}
	wide := listWide(objects, s.Namespace)

	var namespaces []string
	for _, d := range wide {
		namespaces = append(namespaces, d.Namespace)
	}
	slices.Sort(namespaces)
	e, err := s.readEvidence(ctx, slices.Compact(namespaces))
	if err != nil {
		return nil, err
	}

	narrowings := []*narrowing{}
	for _, d := range wide {
		usage := e.usage[api.DependencyKind.Key(d.Namespace, d.Name)]
		n := &narrowing{
			Namespace: d.Namespace, Consumer: d.Spec.Consumer.Kind + "/" + d.Spec.Consumer.Name, Target: formatWide(d),
			Action: "replace", Since: usage.Since, dependency: d, ports: usage.Ports,
		}

		n.Replacements, err = e.narrow(d)
		if err != nil {
			n.Action = "keep"
			n.Reason = err.Error()
		} else if len(n.Replacements) == 0 {
			n.Action = "remove"
		}
		narrowings = append(narrowings, n)
	}
	return narrowings, nil
}

func (s *session) printNarrowings(narrowings []*narrowing) error {
	ui := s.Connector.UI
	var since time.Time
	skipped := 0

	for _, n := range narrowings {
		if n.Action != "keep" && n.Since.After(since) {
			since = n.Since
		}

		switch {
		case n.Action == "keep":
			ui.Step("kept", "%s/%s → %s: %s", n.Namespace, n.Consumer, n.Target, n.Reason)
		case n.Error != "":
			ui.Step("skipped", "%s: %s", n.describe(), n.Error)
			skipped++
		case s.Output == "":
			fmt.Fprintln(ui.Out, strings.TrimPrefix(n.File+": "+n.describe(), ": "))
		}
	}

	if len(narrowings) == 0 {
		fmt.Fprintln(ui.Err, "the project has no dependency on any port or any public host")
	}
	if !since.IsZero() {
		ui.Step("note", "traffic was observed for %s; what was not used in that time will be refused", duration.HumanDuration(max(time.Since(since), 0)))
	}
	if s.Output != "" {
		if err := ui.Encode(s.Output, narrowings); err != nil {
			return err
		}
	}
	if skipped > 0 {
		return fmt.Errorf("not all was written; the skipped dependencies (%d) stay as wide as they were", skipped)
	}
	return nil
}
