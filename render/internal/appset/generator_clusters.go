package appset

import (
	"slices"

	"github.com/writ-dev/writ/lang"
)

// The cluster in which Argo CD runs. It needs no Secret.
const (
	localName   = "in-cluster"
	localServer = "https://kubernetes.default.svc"
)

// Cluster is a cluster Secret without its credentials.
type Cluster struct {
	// Object names the Secret, or what creates it, in messages.
	Object string
	// Name, Server and Project may be unknown values.
	Name, Server, Project string
	// Metadata has the Secret's labels and annotations.
	Metadata lang.Value
}

func (x *expansion) generateClusters(spec lang.Value) ([]parameters, error) {
	sets, err := x.selectClusters(spec)
	if err != nil {
		return nil, err
	}

	var all []map[string]any
	for _, p := range sets {
		if err := x.addValues(p, spec); err != nil {
			return nil, err
		}
		all = append(all, p.values)
	}
	if isTrue(spec.Get("flatList")) {
		return []parameters{{map[string]any{"clusters": all}, spec.Pos}}, nil
	}
	return sets, nil
}

func (x *expansion) selectClusters(spec lang.Value) (sets []parameters, _ error) {
	selector := spec.Get("selector")
	if err := validateSelector(selector); err != nil {
		return nil, err
	}
	clusters := x.repository.ListClusters()
	if len(clusters) == 0 {
		return nil, newNotFollowed(spec, "its clusters generator needs the cluster Secrets, which are not in the repository")
	}

	seen := map[string]bool{}
	for _, c := range clusters {
		labels := c.Metadata.Get("labels")
		hasUnknownLabels := lang.HasUnknown(string(labels.AppendJSON(nil)))
		switch {
		case !hasUnknownLabels && !matchesSelector(selector, readStrings(labels)):
		case hasUnknownLabels || lang.HasUnknown(c.Name+c.Server):
			x.report(newNotFollowed(spec, "its clusters generator leaves out "+c.Object+", whose name, server or labels are unknown"))
		case !seen[c.Name]:
			seen[c.Name] = true
			sets = append(sets, x.newParameters(describeCluster(c), c.Metadata.Pos))
		}
	}

	selectsAll := IsZero(selector.Get("matchLabels")) && IsZero(selector.Get("matchExpressions"))
	hasLocal := slices.ContainsFunc(clusters, func(c Cluster) bool { return c.Server == localServer })
	if selectsAll && !hasLocal {
		sets = append(sets, x.newParameters(describeCluster(Cluster{Name: localName, Server: localServer}), spec.Pos))
	}
	return sets, nil
}

func describeCluster(c Cluster) map[string]any {
	values := map[string]any{"name": c.Name, "nameNormalized": normalizeName(c.Name), "server": c.Server, "project": c.Project}
	if c.Metadata.Kind == lang.Null {
		return values
	}

	metadata := map[string]any{}
	for _, name := range []string{"labels", "annotations"} {
		if pairs := readStrings(c.Metadata.Get(name)); len(pairs) > 0 {
			metadata[name] = pairs
		}
	}
	values["metadata"] = metadata
	return values
}
