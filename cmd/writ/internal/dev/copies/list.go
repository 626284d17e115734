package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/isolate"
)

// Catalog finds the copies in a cluster. Callers close it.
type Catalog struct {
	ui      *terminal.Printer
	cluster *deploy.Cluster
	// project is the name of the enclosing project. If an environment was selected, only its copies count.
	project, environment string
	// namespace, if set, limits the catalog to the guest there.
	namespace string
}

// OpenCatalog connects to the cluster that the flags select, without rendering anything.
// namespace is as in Request.
func OpenCatalog(ctx context.Context, f deploy.Connector, namespace string) (*Catalog, error) {
	p, e, err := f.OpenEnvironment()
	if err != nil {
		return nil, err
	}

	c, err := f.ConnectToEnvironment(e, p.Dir)
	if err != nil {
		return nil, err
	}
	if err := c.DetectTarget(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return &Catalog{ui: f.UI, cluster: c, project: p.File.Name, environment: e.Name, namespace: namespace}, nil
}

// Close closes idle connections.
func (c *Catalog) Close() { c.cluster.Close() }

// list returns the copies that can be read, and an error for the others. It looks for a guest
// only in the namespace that the user or the context names. Anybody who may write in a namespace
// can put a mark there, which must not direct the removals of a more privileged user.
func (c *Catalog) list(ctx context.Context) (marks []*Mark, unreadable, err error) {
	marks = []*Mark{}
	if c.namespace == "" {
		namespaces, err := c.cluster.Direct.List(ctx, api.Namespace, api.ListOptions{LabelSelector: isolate.Label})
		switch {
		case apierrors.IsForbidden(err):
			unreadable = newError(rightsHint, "the copies are unknown: %v", err)
		case err != nil:
			return nil, nil, fmt.Errorf("list namespaces: %w", err)
		default:
			for _, namespace := range namespaces.Items {
				m, err := parseMark(namespace)
				marks = append(marks, m)
				unreadable = errors.Join(unreadable, err)
			}
		}
	}

	host := cmp.Or(c.namespace, c.cluster.Namespace)
	guest, err := findMark(ctx, c.cluster.Direct, Identity{Namespace: host, IsGuest: true}.getHolderKey())
	if err != nil && (c.namespace != "" || !apierrors.IsForbidden(err)) {
		unreadable = errors.Join(unreadable, fmt.Errorf("read the copy in namespace %s: %w", host, err))
	}

	return slices.DeleteFunc(append(marks, guest), func(m *Mark) bool {
		return m == nil || (c.environment != "" && (m.Project != c.project || m.Environment != c.environment))
	}), unreadable, nil
}

// narrowToRights limits the catalog to the context's namespace if the user may list no others.
func (c *Catalog) narrowToRights(ctx context.Context) {
	if c.namespace != "" || !hasContextNamespace(c.cluster) {
		return
	}

	_, err := c.cluster.Direct.List(ctx, api.Namespace, api.ListOptions{LabelSelector: isolate.Label})
	if apierrors.IsForbidden(err) {
		c.namespace = c.cluster.Namespace
		c.ui.Step("note", "you may not list namespaces, so the copies outside %s are unknown", c.namespace)
	}
}

// find returns the copy of the working directory's project that has a name, or any copy that has
// it as its namespace or release. It returns nil if there is none.
func (c *Catalog) find(ctx context.Context, name string) (*Mark, error) {
	marks, unreadable, err := c.list(ctx)
	if err != nil {
		return nil, err
	}

	marks = slices.DeleteFunc(marks, func(m *Mark) bool {
		return m.Namespace != name && m.getReleaseName() != name && (m.Name != name || m.Project != c.project)
	})
	switch len(marks) {
	case 0:
		return nil, unreadable
	case 1:
		return marks[0], nil
	}
	return nil, newError("select the environment with --env, or name the copy by its namespace", "%s may be the %s or the %s", name, marks[0].Identity, marks[1].Identity)
}

func (c *Catalog) newNotFoundError(name string) error {
	hint := "see 'writ get copies" + c.cluster.FormatTargetFlag() + "'; outside its project's directory, name a copy by its namespace; for a guest, pass --copy-namespace"
	return newError(hint, "the project %s has no copy %s in %s", c.project, name, c.cluster)
}

// Print lists all copies, or the named ones. format is empty for a table, or name, json or yaml.
func (c *Catalog) Print(ctx context.Context, names []string, format string) error {
	c.narrowToRights(ctx)
	marks, unreadable, err := c.listNamed(ctx, names)
	if err != nil {
		return err
	}

	for _, m := range marks {
		if err := c.verifyState(ctx, m); err != nil {
			return err
		}
	}

	switch {
	case len(marks) == 0 && unreadable != nil:
	case format == "name":
		for _, m := range marks {
			fmt.Fprintln(c.ui.Out, m.Namespace)
		}
	case format != "":
		err = c.ui.Encode(format, marks)
	case len(marks) > 0:
		err = c.printTable(marks)
	default:
		fmt.Fprintln(c.ui.Err, "no copies")
	}
	return errors.Join(err, unreadable)
}

// verifyState corrects the state of a copy whose release is gone.
func (c *Catalog) verifyState(ctx context.Context, m *Mark) error {
	if m.State != Applied && m.State != NotAwaited {
		return nil
	}

	_, err := c.cluster.Get(ctx, api.ReleaseKind.Key(m.Namespace, m.getReleaseName()))
	switch {
	case apierrors.IsNotFound(err):
		m.State = Empty
		m.URLs = nil
	case err != nil && !apierrors.IsForbidden(err): // the mark still says how the last change ended
		return fmt.Errorf("read the release of the %s: %w", m.Identity, err)
	}
	return nil
}

func (c *Catalog) listNamed(ctx context.Context, names []string) (marks []*Mark, unreadable, err error) {
	if len(names) == 0 {
		return c.list(ctx)
	}

	for _, name := range names {
		m, err := c.find(ctx, name)
		if m == nil {
			return nil, nil, cmp.Or(err, c.newNotFoundError(name))
		}
		marks = append(marks, m)
	}
	return marks, nil, nil
}

func (c *Catalog) printTable(marks []*Mark) error {
	w := tabwriter.NewWriter(c.ui.Out, 0, 8, 3, ' ', 0)
	fmt.Fprintln(w, "NAME\tPROJECT\tENVIRONMENT\tNAMESPACE\tLAST CHANGE\tEXPIRES\tURL")
	for _, m := range marks {
		cells := []string{m.Name, m.Project, m.Environment, m.Namespace, string(m.State), describeExpiry(m), strings.Join(m.URLs, " ")}
		for i, cell := range cells {
			cells[i] = cmp.Or(strings.ReplaceAll(terminal.Sanitize(cell), "\t", " "), "-")
		}
		fmt.Fprintln(w, strings.Join(cells, "\t"))
	}
	return w.Flush()
}

func describeExpiry(m *Mark) string {
	switch {
	case m.Expires.IsZero():
		return "never"
	case m.isExpired(time.Now()):
		return "expired"
	}
	return "in " + duration.HumanDuration(time.Until(m.Expires))
}
