package client

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	apidiscovery "k8s.io/api/apidiscovery/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/writ-dev/writ/cluster/api"
)

const acceptAggregated = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json"

// Discovery lists the kinds that a server serves.
type Discovery struct {
	// Kinds has an entry for every served version of each kind that can be listed and
	// watched, with the preferred version first. Custom kinds have no schema.
	Kinds []api.Kind
	// Unavailable lists the group versions that did not respond.
	Unavailable []string
}

// Discover reads the server's aggregated discovery, or its legacy discovery if it does
// not support that. API groups that do not respond are listed in
// [Discovery.Unavailable], and are not an error.
func (c *Client) Discover(ctx context.Context) (*Discovery, error) {
	return c.discover(ctx, nil, "/api", "/apis")
}

// DiscoverGroups is like [Client.Discover], but keeps the kinds of the core group if it knows them.
// That saves a request for a caller that waits for a CRD.
func (c *Client) DiscoverGroups(ctx context.Context) (*Discovery, error) {
	served := c.served.Load()
	if served == nil {
		return c.Discover(ctx)
	}

	core := slices.DeleteFunc(slices.Clone(*served), func(k api.Kind) bool { return k.Group != "" })
	return c.discover(ctx, core, "/apis")
}

func (c *Client) discover(ctx context.Context, known []api.Kind, roots ...string) (*Discovery, error) {
	d := &Discovery{Kinds: known}
	for _, root := range roots {
		groups, err := c.readGroups(ctx, root)
		if err != nil {
			return nil, err
		}
		for _, g := range groups {
			for _, v := range g.Versions {
				if v.Freshness == apidiscovery.DiscoveryFreshnessStale {
					d.Unavailable = append(d.Unavailable, schema.GroupVersion{Group: g.Name, Version: v.Version}.String())
				}
				for _, r := range v.Resources {
					if k, ok := discovered(g.Name, v.Version, r); ok {
						d.Kinds = append(d.Kinds, k)
					}
				}
			}
		}
	}
	c.served.Store(new(slices.Clone(d.Kinds)))
	return d, nil
}

// readGroups reads /api or /apis in the aggregated form.
func (c *Client) readGroups(ctx context.Context, root string) ([]apidiscovery.APIGroupDiscovery, error) {
	var answer struct {
		Items    []apidiscovery.APIGroupDiscovery `json:"items"`    // aggregated
		Versions []string                         `json:"versions"` // legacy /api
		Groups   []metav1.APIGroup                `json:"groups"`   // legacy /apis
	}
	err := c.call(ctx, request{method: http.MethodGet, path: root, accept: acceptAggregated}, maxObject, &answer)
	if apierrors.IsNotAcceptable(err) {
		err = c.call(ctx, request{method: http.MethodGet, path: root}, maxObject, &answer)
	}
	if err != nil || len(answer.Items) > 0 {
		return answer.Items, err
	}
	var versions []schema.GroupVersion
	for _, v := range answer.Versions {
		versions = append(versions, schema.GroupVersion{Version: v})
	}
	for _, g := range answer.Groups {
		for _, v := range append([]metav1.GroupVersionForDiscovery{g.PreferredVersion}, g.Versions...) {
			if gv := (schema.GroupVersion{Group: g.Name, Version: v.Version}); v.Version != "" && !slices.Contains(versions, gv) {
				versions = append(versions, gv)
			}
		}
	}
	if len(versions) == 0 {
		return nil, apierrors.NewInternalError(errors.New("GET " + root + ": the response lists no API"))
	}
	groups := make([]apidiscovery.APIGroupDiscovery, len(versions))
	var readers errgroup.Group
	readers.SetLimit(16)
	for i, gv := range versions {
		readers.Go(func() error {
			groups[i].Name = gv.Group
			groups[i].Versions = []apidiscovery.APIVersionDiscovery{c.readLegacyVersion(ctx, root, gv)}
			return nil
		})
	}
	return groups, readers.Wait()
}

// readLegacyVersion reads the resources of one group version. A failure marks
// it stale, as aggregated discovery does.
func (c *Client) readLegacyVersion(ctx context.Context, root string, gv schema.GroupVersion) apidiscovery.APIVersionDiscovery {
	out := apidiscovery.APIVersionDiscovery{Version: gv.Version}
	var list metav1.APIResourceList
	if err := c.call(ctx, request{method: http.MethodGet, path: root + "/" + gv.String()}, maxObject, &list); err != nil || list.GroupVersion == "" {
		out.Freshness = apidiscovery.DiscoveryFreshnessStale
		return out
	}
	for _, r := range list.APIResources {
		if strings.Contains(r.Name, "/") {
			continue
		}
		resource := apidiscovery.APIResourceDiscovery{
			Resource: r.Name, SingularResource: r.SingularName, ResponseKind: &metav1.GroupVersionKind{Kind: r.Kind},
			Verbs: r.Verbs, ShortNames: r.ShortNames, Categories: r.Categories, Scope: apidiscovery.ScopeCluster,
		}
		if r.Namespaced {
			resource.Scope = apidiscovery.ScopeNamespace
		}
		for _, other := range list.APIResources {
			if sub, ok := strings.CutPrefix(other.Name, r.Name+"/"); ok {
				resource.Subresources = append(resource.Subresources, apidiscovery.APISubresourceDiscovery{Subresource: sub})
			}
		}
		out.Resources = append(out.Resources, resource)
	}
	return out
}
