package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/apply/kube"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/apiserver"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/workflow"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/view/graph"
	"github.com/writ-dev/writ/cmd/writ/internal/view/liveaccess"
)

// IsKubernetes reports whether a client's server is Kubernetes. A server that refuses to
// tell its version is taken for Writ's, so that the next request reports the cause.
func IsKubernetes(ctx context.Context, c *client.Client) (bool, error) {
	isWrit, err := IsWritServer(ctx, c)
	if _, isRefusal := errors.AsType[*apierrors.StatusError](err); isRefusal {
		return false, nil
	}
	return err == nil && !isWrit, err
}

// ReadGraph builds the live graph of either type of cluster. home is as in [graph.ReadCluster].
func ReadGraph(ctx context.Context, c *client.Client, home string) (*graph.Model, error) {
	isKubernetes, err := IsKubernetes(ctx, c)
	if err != nil {
		return nil, err
	}
	if isKubernetes {
		return graph.ReadLiveKubernetes(ctx, c, home)
	}
	return graph.ReadCluster(ctx, c, home)
}

// replacements says, for each of Writ's kinds that is only compiled, what to read on Kubernetes.
var replacements = map[string]string{
	api.OfferKind.Kind:           "an Offer compiles to the NetworkPolicy writ-offer-NAME; see 'writ get networkpolicies', or 'writ graph --live --to NAME' for its consumers",
	api.MonitorKind.Kind:         "a Monitor compiles to objects of the Prometheus Operator; see 'kubectl get podmonitors,prometheusrules' and 'writ get alerts'",
	api.BindingKind.Kind:         "a binding is the Secret writ-binding-DEPENDENCY; see 'writ get secrets'",
	api.GrantKind.Kind:           "NetworkPolicies grant access; see 'writ get access' or 'writ get networkpolicies'",
	api.LoginKind.Kind:           "your provider issues credentials; see 'writ get rolebindings' for their rights",
	api.ServiceClassKind.Kind:    "classes exist only in a project's documents; see 'writ render'",
	api.ServiceInstanceKind.Kind: "an instance compiles to objects with its name; see 'writ get statefulsets,persistentvolumeclaims'",
	api.BlueprintKind.Kind:       "Blueprints exist only in a project's documents; see 'writ render'",
}

// storage says which objects hold each of Writ's kinds that is rebuilt on Kubernetes.
var storage = map[string]string{
	api.ReleaseKind.Kind:    api.ConfigMap.Resource,
	api.RevisionKind.Kind:   api.ConfigMap.Resource,
	api.WorkflowKind.Kind:   api.ConfigMap.Resource,
	api.DependencyKind.Kind: api.NetworkPolicy.Resource,
}

func isRebuilt(k api.Kind) bool { return k.Group == api.Group && storage[k.Kind] != "" }

// Kubernetes is a cluster that also serves the kinds of Writ that can be rebuilt from
// release records, ConfigMaps and generated policies.
type Kubernetes struct {
	*client.Client
	// Home is read instead of all namespaces by a user without cluster-wide rights.
	Home string
	// Notes collects what the lists lack.
	Notes []string
}

// CheckQuery returns an error that says what to use if Kubernetes cannot answer a query.
func (c *Kubernetes) CheckQuery(q Query, isWatch bool) error {
	for _, k := range q.Kinds {
		if replacement := replacements[k.Kind]; k.Group == api.Group && replacement != "" {
			return fmt.Errorf("there are no %s on Kubernetes: %s", k.Resource, replacement)
		}
		if isWatch && isRebuilt(k) {
			return terminal.Usagef("%s cannot be watched on Kubernetes; repeat the command, or run 'writ get %s --watch'", k.Resource, storage[k.Kind])
		}
	}
	return nil
}

// ExplainError replaces an error that is due to a kind which the cluster does not serve.
func (c *Kubernetes) ExplainError(ctx context.Context, q Query, err error) error {
	if !apierrors.IsNotFound(err) {
		return err
	}

	served, _ := c.Kinds(ctx) // a failing API group leaves the others
	for _, k := range q.Kinds {
		isServed := slices.ContainsFunc(served, func(s api.Kind) bool { return s.Key("", "") == k.Key("", "") })
		switch {
		case isServed || isRebuilt(k) || len(served) == 0:
		case k.Kind == api.SourceKind.Kind:
			return errors.New("the cluster has no Source CRD; run 'writ sync install'")
		default:
			return fmt.Errorf("this version of Kubernetes has no %s; see 'kubectl api-resources'", k.Resource)
		}
	}
	return err
}

// List returns the objects of a kind.
func (c *Kubernetes) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	if !isRebuilt(k) {
		return c.Client.List(ctx, k, o)
	}
	selector, err := labels.Parse(o.LabelSelector)
	if err != nil {
		return nil, terminal.Usagef("--selector: %v", err)
	}

	items, err := c.rebuild(ctx, k, o.Namespace)
	if apierrors.IsForbidden(err) && o.Namespace == "" {
		c.Notes = append(c.Notes, fmt.Sprintf("you may not read all namespaces, so the %s outside %s are unknown", k.Resource, c.Home))
		items, err = c.rebuild(ctx, k, c.Home)
	}
	if err != nil {
		return nil, err
	}

	isExcluded := func(item object.Object) bool { return !selector.Matches(labels.Set(item.Meta().Labels)) }
	return &api.List{Items: slices.DeleteFunc(items, isExcluded)}, nil
}

// Get returns one object.
func (c *Kubernetes) Get(ctx context.Context, key object.Key) (object.Object, error) {
	k, _ := api.Lookup(key.Group, key.Kind)
	if !isRebuilt(k) {
		return c.Client.Get(ctx, key)
	}

	items, err := c.rebuild(ctx, k, key.Namespace)
	if i := slices.IndexFunc(items, func(o object.Object) bool { return o.Name() == key.Name }); i >= 0 {
		return items[i], nil
	}
	if err == nil {
		err = apierrors.NewNotFound(schema.GroupResource{Group: k.Group, Resource: k.Resource}, key.Name)
	}
	return object.Object{}, err
}

// Table returns the named object, or else those that o selects, with the columns of Writ's server.
func (c *Kubernetes) Table(ctx context.Context, k api.Kind, name string, o api.ListOptions) (*metav1.Table, error) {
	if !isRebuilt(k) {
		return c.Client.Table(ctx, k, name, o)
	}

	q := Query{Kinds: []api.Kind{k}, Namespace: o.Namespace, Selector: o.LabelSelector}
	if name != "" {
		q.Names = []string{name}
	}
	items, err := q.GetObjects(ctx, c)
	if err != nil {
		return nil, err
	}
	return apiserver.BuildTable(k, items), nil
}

func (c *Kubernetes) rebuild(ctx context.Context, k api.Kind, namespace string) ([]object.Object, error) {
	switch k.Kind {
	case api.DependencyKind.Kind:
		return c.rebuildDependencies(ctx, namespace)
	case api.WorkflowKind.Kind:
		return c.rebuildWorkflows(ctx, namespace)
	}

	list, err := (&kube.Cluster{Client: c.Client}).List(ctx, k, api.ListOptions{Namespace: namespace})
	if err != nil {
		return nil, fmt.Errorf("read release records: %w", err)
	}
	return list.Items, nil
}

func (c *Kubernetes) rebuildDependencies(ctx context.Context, namespace string) (items []object.Object, _ error) {
	s, err := liveaccess.Read(ctx, c.Client, namespace, c.Home)
	if err != nil {
		return nil, err
	}
	c.Notes = append(c.Notes, listAccessNotes(s, s.Dependencies)...)

	for _, d := range s.Dependencies {
		o, err := d.Rebuild()
		if err != nil {
			return nil, err
		}
		items = append(items, o)
	}
	return items, nil
}

func (c *Kubernetes) rebuildWorkflows(ctx context.Context, namespace string) (items []object.Object, _ error) {
	workflows, err := workflow.NewKubernetesDriver(c.Client, workflow.Options{}).List(ctx, namespace)
	if err != nil && len(workflows) == 0 {
		return nil, fmt.Errorf("read workflows: %w", err)
	}
	if err != nil {
		c.Notes = append(c.Notes, "some workflows are missing: "+err.Error())
	}

	for _, w := range workflows {
		o, err := api.Encode(api.WorkflowKind, w)
		if err != nil {
			return nil, err
		}
		items = append(items, o)
	}
	return items, nil
}
