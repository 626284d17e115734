// Package inspect reads objects, access counters and logs for writ get and writ logs.
package inspect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// ParseResources parses "pods", "pods a b", "pod/a", "pods,services" and "all" into kinds and names.
func ParseResources(args []string) ([]api.Kind, []string, error) {
	word, name, slash := strings.Cut(args[0], "/")
	names := args[1:]
	if slash {
		if name == "" || len(names) > 0 {
			return nil, nil, terminal.Usagef("want KIND NAME... or KIND/NAME, not %q; for objects of several kinds, use 'kubectl get'", strings.Join(args, " "))
		}
		names = []string{name}
	}
	var kinds []api.Kind
	for part := range strings.SplitSeq(word, ",") {
		found, err := findKinds(part)
		if err != nil {
			return nil, nil, err
		}
		kinds = append(kinds, found...)
	}
	if len(kinds) > 1 && len(names) > 0 {
		return nil, nil, terminal.Usagef("%q matches several kinds: name one to get an object by name", word)
	}
	return kinds, names, nil
}

// findKinds returns the kind with this name, or the kinds of this category.
func findKinds(word string) ([]api.Kind, error) {
	var kinds []api.Kind
	var known []string
	for _, k := range api.Kinds {
		known = append(known, k.Resource)
		if k.HasName(word) || slices.Contains(k.Categories, strings.ToLower(word)) {
			kinds = append(kinds, k)
		}
	}
	if len(kinds) == 0 {
		return nil, terminal.Usagef("unknown kind %q; kinds are: all, access, alerts, refused, usage, %s; for a custom resource, use 'kubectl get'", word, strings.Join(known, ", "))
	}
	return kinds, nil
}

// IsWritServer reports whether a client's server is Writ's, as opposed to Kubernetes.
func IsWritServer(ctx context.Context, c *client.Client) (bool, error) {
	v, err := c.Version(ctx)
	return strings.Contains(v.GitVersion, "+writ"), err
}

// DropUnserved removes Writ's own kinds if the server is Kubernetes.
func DropUnserved(ctx context.Context, c *client.Client, kinds []api.Kind) ([]api.Kind, error) {
	isWrit, err := IsWritServer(ctx, c)
	return slices.DeleteFunc(kinds, func(k api.Kind) bool { return !isWrit && k.Group == api.Group }), err
}

func scopeNamespace(k api.Kind, namespace string) string {
	if !k.Namespaced {
		return ""
	}
	return namespace
}

// ListNames lists the names of the objects of a kind.
func ListNames(ctx context.Context, c api.Client, k api.Kind, namespace string) ([]string, error) {
	list, err := c.List(ctx, k, api.ListOptions{Namespace: scopeNamespace(k, namespace)})
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", k.Resource, err)
	}
	var names []string
	for _, o := range list.Items {
		names = append(names, o.Name())
	}
	return names, nil
}

// Query selects objects by name, or else by label. An empty Namespace means all.
type Query struct {
	Kinds               []api.Kind
	Names               []string
	Namespace, Selector string
}

// GetObjects returns the selected objects.
func (q Query) GetObjects(ctx context.Context, c api.Client) ([]object.Object, error) {
	items := []object.Object{}
	for _, k := range q.Kinds {
		for _, name := range q.Names {
			one, err := c.Get(ctx, k.Key(q.Namespace, name))
			if err != nil {
				return nil, err
			}
			items = append(items, one)
		}
		if len(q.Names) > 0 {
			continue
		}
		list, err := c.List(ctx, k, api.ListOptions{Namespace: scopeNamespace(k, q.Namespace), LabelSelector: q.Selector})
		if err != nil {
			return nil, err
		}
		items = append(items, list.Items...)
	}
	return items, nil
}

// TableClient reads objects, also as tables.
type TableClient interface {
	api.Client
	Table(ctx context.Context, k api.Kind, name string, o api.ListOptions) (*metav1.Table, error)
}

// GetTable returns the selected objects of one kind as a server-side table.
func (q Query) GetTable(ctx context.Context, c TableClient, k api.Kind) (*metav1.Table, error) {
	o := api.ListOptions{Namespace: scopeNamespace(k, q.Namespace), LabelSelector: q.Selector}
	if len(q.Names) == 0 {
		return c.Table(ctx, k, "", o)
	}
	all := &metav1.Table{}
	for _, name := range q.Names {
		t, err := c.Table(ctx, k, name, o)
		if err != nil {
			return nil, err
		}
		all.ColumnDefinitions, all.Rows = t.ColumnDefinitions, append(all.Rows, t.Rows...)
	}
	return all, nil
}

// CountAccess adds up the counters of all nodes.
func CountAccess(ctx context.Context, c *client.Client, namespace string) ([]api.AccessCount, error) {
	reports, unanswered, err := readReports(ctx, c)
	if nodes := slices.Sorted(maps.Keys(unanswered)); err == nil && len(nodes) > 0 {
		err = fmt.Errorf("node %s: %s", nodes[0], unanswered[nodes[0]])
	}
	return sumAccess(reports, namespace), err
}

func sumAccess(reports []api.AccessReport, namespace string) []api.AccessCount {
	merged := map[[4]string]api.AccessCount{}
	for _, report := range reports {
		// Overlapping Dependencies report the same counters.
		seen := map[api.AccessCount]bool{}
		for _, e := range report.Access {
			isImplicit := !e.Declared && e.Via == ""
			if isImplicit || (namespace != "" && e.Namespace != namespace) || seen[e] {
				continue
			}
			seen[e] = true
			id := [4]string{e.Namespace, e.Consumer, e.Target, e.Via}
			e.Packets += merged[id].Packets
			e.Bytes += merged[id].Bytes
			e.Connections += merged[id].Connections
			merged[id] = e
		}
	}
	return slices.SortedFunc(maps.Values(merged), func(x, y api.AccessCount) int {
		// Hosts follow the declaration through which they were reached.
		return cmp.Or(cmp.Compare(x.Namespace, y.Namespace), cmp.Compare(x.Consumer, y.Consumer),
			cmp.Compare(cmp.Or(x.Via, x.Target), cmp.Or(y.Via, y.Target)), cmp.Compare(x.Via, y.Via), cmp.Compare(x.Target, y.Target))
	})
}
