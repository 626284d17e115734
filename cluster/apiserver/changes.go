package apiserver

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/object"
)

// decidedByObject says whether a request is authorized object by object: such
// as hold many, or answer with many, of any kind.
func decidedByObject(i *requestInfo) bool {
	return i.group == api.Group && (i.resource == "transactions" || i.resource == "changes")
}

// changes compares the cluster at two moments. What the user may not list is
// counted, and not shown.
func (s *Server) changes(w http.ResponseWriter, r *http.Request, c *call) error {
	// Even the count would tell a stranger what happens in a namespace.
	if namespace := c.info.namespace; namespace != "" && !slices.ContainsFunc(api.Kinds, func(k api.Kind) bool { return k.Namespaced && s.mayList(c, k, namespace) }) {
		if err := s.allowed(c.user, c.info.attributes(), c.record); err != nil {
			return err
		}
	}
	q := c.info.query
	list, err := s.client(c).Changes(q.Get("from"), q.Get("to"), c.info.namespace)
	if err != nil {
		return err
	}
	type scope struct{ group, kind, namespace string }
	known := map[scope]bool{}
	seen := list.Items[:0]
	for _, ch := range list.Items {
		o := ch.Object()
		at := scope{o.Group(), o.Kind(), o.Namespace()}
		may, ok := known[at]
		if !ok {
			if k, served := s.o.Registry.Lookup(at.group, at.kind); served {
				may = s.mayList(c, k, at.namespace)
			}
			known[at] = may
		}
		if may {
			seen = append(seen, ch)
		} else {
			list.Withheld++
		}
	}
	list.Items = seen
	if negotiate(r).as == "Table" {
		s.sendValue(w, r, http.StatusOK, changesTable(list))
		return nil
	}
	s.sendValue(w, r, http.StatusOK, list)
	return nil
}

func (s *Server) mayList(c *call, k api.Kind, namespace string) bool {
	return auth.Authorize(c.user, auth.Attributes{Verb: "list", Group: k.Group, Resource: k.Resource, Namespace: namespace}, s.facts()).Allowed
}

// changesTable is what `kubectl get changes` shows: what has changed, who wrote
// it last, and when.
func changesTable(list *api.ChangeList) *metav1.Table {
	t := newTable([]column{colName, text("Change"), text("By"), colAge})
	now := time.Now()
	for _, ch := range list.Items {
		o, what := ch.Object(), "changed"
		switch {
		case ch.Before.IsZero():
			what = "added"
		case ch.After.IsZero():
			what = "removed"
		}
		by, at := lastWriter(o)
		t.Rows = append(t.Rows, metav1.TableRow{
			Cells:  []any{strings.ToLower(o.Kind()) + "/" + o.Name(), what, by, since(at, now)},
			Object: runtime.RawExtension{Raw: partial(o)},
		})
	}
	return t
}

// lastWriter is the manager that wrote last, as far as that is noted.
func lastWriter(o object.Object) (by string, at time.Time) {
	var head metav1.PartialObjectMetadata
	if json.Unmarshal(o.JSON(), &head) != nil {
		return "<unknown>", at
	}
	by, at = "<unknown>", head.CreationTimestamp.Time
	for _, m := range head.ManagedFields {
		if m.Time != nil && !m.Time.Time.Before(at) {
			by, at = m.Manager, m.Time.Time
		}
	}
	return by, at
}
