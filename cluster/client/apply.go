package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ApplyOptions refine Apply.
type ApplyOptions struct {
	// Force takes over fields that other managers have set otherwise; without
	// it they are a Conflict.
	Force bool
	// DryRun asks what would become of the object.
	DryRun bool
}

// Apply is a server-side apply: the fields of o become as they are written
// there, those that the last one named and o does not are removed, and all others
// stay. A UID or resourceVersion in o is a precondition. created says that
// there was no such object.
func (c *Client) Apply(ctx context.Context, o object.Object, a ApplyOptions) (applied object.Object, created bool, err error) {
	path, err := c.findPath(ctx, o)
	if err != nil {
		return applied, false, err
	}
	q := dryRun(a.DryRun)
	q.Set("fieldManager", api.ManagerApply)
	q.Set("fieldValidation", "Strict")
	q.Set("force", strconv.FormatBool(a.Force))
	r := request{method: http.MethodPatch, path: path, query: q, body: o.JSON(), content: "application/apply-patch+yaml"}
	code, err := c.answer(ctx, r, maxObject, &applied)
	return applied, code == http.StatusCreated, err
}

// Rehearse asks what would become of o if it were created. It needs no name
// when it has a generateName.
func (c *Client) Rehearse(ctx context.Context, o object.Object) (object.Object, error) {
	k, err := c.findVersion(ctx, o)
	if err != nil {
		return object.Object{}, err
	}
	q := dryRun(true)
	q.Set("fieldValidation", "Strict")
	return c.object(ctx, request{method: http.MethodPost, path: collection(k, o.Namespace()), query: q, body: o.JSON()})
}

// PatchJSON sends a JSON patch for the object that o names, in o's API version.
func (c *Client) PatchJSON(ctx context.Context, o object.Object, patch []byte, dry bool) (object.Object, error) {
	q := dryRun(dry)
	q.Set("fieldManager", api.ManagerApply)
	q.Set("fieldValidation", "Strict")
	return c.sendTo(ctx, o, request{method: http.MethodPatch, query: q, body: patch, content: "application/json-patch+json"})
}

func dryRun(yes bool) url.Values {
	q := url.Values{}
	if yes {
		q.Set("dryRun", "All")
	}
	return q
}
