package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	pageSize      = "500"
	smallPageSize = "200"
)

// List returns all objects of kind k that o selects. It reads them in pages, which all
// belong to one revision.
func (c *Client) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	list, err := c.readPages(ctx, k, o, pageSize)
	if apierrors.IsResourceExpired(err) || apierrors.IsGone(err) {
		// The snapshot was compacted between two pages.
		return c.readPages(ctx, k, o, "0")
	}
	return list, err
}

// ListEach calls visit for each object of kind k that o selects, and returns the
// revision of the list. Unlike [Client.List], it holds only one small page in memory,
// and its error is ResourceExpired if the revision is compacted between two pages.
func (c *Client) ListEach(ctx context.Context, k api.Kind, o api.ListOptions, visit func(object.Object)) (revision uint64, err error) {
	return c.visitPages(ctx, k, o, smallPageSize, visit)
}

func (c *Client) readPages(ctx context.Context, k api.Kind, o api.ListOptions, limit string) (*api.List, error) {
	items := []object.Object{}
	revision, err := c.visitPages(ctx, k, o, limit, func(item object.Object) { items = append(items, item) })
	if err != nil {
		return nil, err
	}
	return &api.List{Items: items, Revision: revision}, nil
}

func (c *Client) visitPages(ctx context.Context, k api.Kind, o api.ListOptions, limit string, visit func(object.Object)) (revision uint64, err error) {
	r := request{method: http.MethodGet, path: collection(k, o.Namespace), query: selectors(o)}
	r.query.Set("limit", limit)
	if o.NamesOnly {
		r.accept = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json"
	}

	for {
		var page struct {
			Metadata metav1.ListMeta   `json:"metadata"`
			Items    []json.RawMessage `json:"items"`
		}
		if err := c.call(ctx, r, maxList, &page); err != nil {
			return 0, err
		}
		revision, _ = strconv.ParseUint(page.Metadata.ResourceVersion, 10, 64)
		for _, raw := range page.Items {
			item, err := object.Parse(raw)
			if err != nil && len(raw) > 2 {
				// Kubernetes omits apiVersion and kind in the items of built-in kinds.
				item, err = object.Parse(slices.Concat(fmt.Appendf(nil, `{"apiVersion":%q,"kind":%q,`, k.APIVersion(), k.Kind), raw[1:]))
			}
			if err != nil {
				return 0, apierrors.NewInternalError(fmt.Errorf("read list item: %w", err))
			}
			visit(item)
		}
		if page.Metadata.Continue == "" {
			return revision, nil
		}
		r.query.Set("continue", page.Metadata.Continue)
	}
}
