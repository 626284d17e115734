package registry

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/store"
)

// Get reads one object.
func (c *Client) Get(_ context.Context, key object.Key) (object.Object, error) {
	k, ok := c.r.Lookup(key.Group, key.Kind)
	if !ok {
		return object.Object{}, apierrors.NewBadRequest(fmt.Sprintf("kind %q is not served", key.Kind))
	}
	o, ok := c.r.o.Store.View().Get(key)
	if !ok {
		return object.Object{}, notFound(k, key.Name)
	}
	return o, nil
}

// List reads the objects of one kind.
func (c *Client) List(ctx context.Context, k api.Kind, o api.ListOptions) (*api.List, error) {
	p, err := c.ListPage(ctx, k, o, PageOptions{})
	if err != nil {
		return nil, err
	}
	return &p.List, nil
}

// PageOptions select a part of a list and the revision of it; see
// https://kubernetes.io/docs/reference/using-api/api-concepts/.
type PageOptions struct {
	// Limit is the most objects wanted; 0 means all.
	Limit int64
	// Continue is where the former page ended.
	Continue string
	// ResourceVersion and Match are resourceVersion and resourceVersionMatch.
	ResourceVersion, Match string
}

// Page is a part of a list.
type Page struct {
	api.List
	// Continue is for the next page; empty at the end. Remaining is how many
	// objects that has, -1 when not known.
	Continue  string
	Remaining int64
}

// cursor is what a continue token holds. Without a revision it goes on with the
// present state.
type cursor struct {
	Revision  uint64 `json:"rv,omitempty"`
	Namespace string `json:"ns,omitempty"`
	Name      string `json:"n"`
	// Started is when the list read its first page at Revision, in Unix seconds.
	Started int64 `json:"t,omitempty"`
}

func (c cursor) token() (string, error) {
	b, err := json.Marshal(c)
	if err != nil {
		return "", apierrors.NewInternalError(err)
	}
	return base64.RawURLEncoding.EncodeToString(b), nil
}

func parseCursor(token string) (*cursor, error) {
	at := new(cursor)
	raw, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || json.Unmarshal(raw, at) != nil || at.Name == "" {
		return nil, apierrors.NewBadRequest("continue key is not valid")
	}
	return at, nil
}

// ListPage reads a part of the objects of one kind. The pages of one list all
// show the same revision.
func (c *Client) ListPage(_ context.Context, k api.Kind, o api.ListOptions, p PageOptions) (*Page, error) {
	sel, err := c.r.parseSelector(k, o)
	if err != nil {
		return nil, err
	}
	snap, after, err := c.r.snapshot(p)
	if err != nil {
		return nil, err
	}
	candidates := snap.List(k.Group, k.Kind, o.Namespace)
	// Indexes describe only the newest state.
	if p.Continue == "" && (p.ResourceVersion == "" || p.ResourceVersion == "0") {
		if term, ok := c.r.chooseTerm(sel, o.Namespace); ok {
			var found []object.Object
			snap, found = c.r.o.Store.Find(selectKind(k, o.Namespace), term)
			candidates = slices.Values(found)
		}
	}
	out := &Page{Revision: snap.Revision()}
	for item := range candidates {
		if after != nil && !later(item, after) {
			continue
		}
		if !sel.matches(item) {
			continue
		}
		if p.Limit > 0 && int64(len(out.Items)) == p.Limit {
			out.Remaining++
			if !sel.all {
				out.Remaining = -1
				break
			}
			continue
		}
		out.Items = append(out.Items, item)
	}
	if out.Remaining != 0 {
		last := out.Items[len(out.Items)-1]
		next := cursor{Revision: snap.Revision(), Namespace: last.Namespace(), Name: last.Name(), Started: c.r.o.Now().Unix()}
		if after != nil && after.Revision != 0 {
			next.Started = after.Started
		}
		if out.Continue, err = next.token(); err != nil {
			return nil, err
		}
		begun := 0
		if after == nil {
			begun = 1
		}
		c.r.pages.keep(snap, c.r.o.Now(), begun)
	} else if after != nil {
		c.r.pages.finish(snap.Revision())
	}
	return out, nil
}

func later(o object.Object, c *cursor) bool {
	if o.Namespace() != c.Namespace {
		return o.Namespace() > c.Namespace
	}
	return o.Name() > c.Name
}

// snapshot finds the state that a list asks for, and after what it goes on.
func (r *Registry) snapshot(p PageOptions) (store.Snapshot, *cursor, error) {
	now := r.o.Store.View()
	if p.Continue != "" {
		after, err := parseCursor(p.Continue)
		if err != nil || after.Revision == 0 {
			return now, after, err
		}
		// A client that keeps asking must not pin an old state for ever.
		if after.Started != 0 && after.Revision != now.Revision() && r.o.Now().Sub(time.Unix(after.Started, 0)) > pagesFor {
			return now, after, expired(*after)
		}
		s, err := r.at(after.Revision)
		if apierrors.IsResourceExpired(err) {
			err = expired(*after)
		}
		return s, after, err
	}
	if p.ResourceVersion == "" || p.ResourceVersion == "0" {
		return now, nil, nil
	}
	want, err := parseRevision(p.ResourceVersion)
	if err != nil {
		return now, nil, err
	}
	if want > now.Revision() {
		return now, nil, tooLarge(want, now.Revision())
	}
	// A list in parts is of the revision it names, unless it says otherwise.
	if p.Match == string(metav1.ResourceVersionMatchExact) || p.Match == "" && p.Limit > 0 {
		s, err := r.at(want)
		return s, nil, err
	}
	return now, nil, nil
}

// expired refuses to go on with a list of a state that is no longer known, and
// tells how to go on with the present one.
func expired(after cursor) error {
	after.Revision = 0
	token, err := after.token()
	if err != nil {
		return err
	}
	e := apierrors.NewResourceExpired("The provided continue parameter is too old to display a consistent list result. You can start a new list without " +
		"the continue parameter, or use the continue token in this response to retrieve the remainder of the results. " +
		"Continuing with the provided token results in an inconsistent list - objects that were created, modified, or deleted " +
		"between the time the first chunk was returned and now may show up in the list.")
	e.ErrStatus.ListMeta.Continue = token
	return e
}

func tooLarge(want, have uint64) error {
	e := apierrors.NewTimeoutError(fmt.Sprintf("Too large resource version: %d, current: %d", want, have), 1)
	e.ErrStatus.Code = http.StatusGatewayTimeout
	e.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: metav1.CauseTypeResourceVersionTooLarge, Message: "Too large resource version"}}
	return e
}
