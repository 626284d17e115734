package copies

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/deploy"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/isolate"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// Plan returns what Apply would change, and changes nothing. The caller closes the result.
func Plan(ctx context.Context, f deploy.Connector, p *project.Project, r Request, o apply.Options) (*deploy.Change, error) {
	c, err := Load(ctx, f, p, r)
	if err != nil {
		return nil, err
	}

	change, err := c.planCurrent(ctx, o)
	if err != nil {
		c.Close()
	}
	return change, err
}

func (c *Copy) planCurrent(ctx context.Context, o apply.Options) (*deploy.Change, error) {
	m, err := readMark(ctx, c.Cluster.Direct, c.Identity)
	if err != nil {
		return nil, err
	}
	if m != nil && m.isDeleted {
		return nil, newError("plan again when it is gone", "the %s is being removed", c.Identity)
	}

	if err := c.EnsureShared(ctx, false); err != nil {
		return nil, err
	}
	return c.plan(ctx, o, m)
}

// waiver covers the harm that stays inside a copy. Another selection may prune most of it.
var waiver = apply.Waiver{
	By: "the copy", Kinds: []apply.RiskKind{apply.RiskDataLoss, apply.RiskLeftData, apply.RiskInterruption, apply.RiskMassDeletion},
}

// plan computes the change of the copy's release. m is nil for a new copy. That plan may also
// create the namespace, and so is only for showing.
func (c *Copy) plan(ctx context.Context, o apply.Options, m *Mark) (*deploy.Change, error) {
	o.Release, o.Namespace = c.getReleaseName(), c.Namespace
	o.SkipCanaries = true // a copy has no traffic to judge them by
	if o.Waiver.By == "" {
		o.Waiver = waiver
	}
	createsNamespace := m == nil && !c.IsGuest

	// An apply does not suspend a schedule that the user has resumed.
	for _, k := range isolate.ScheduledKinds {
		o.IgnoreFields = append(o.IgnoreFields, apply.IgnoreRule{Group: k.Group, Kind: k.Kind, Paths: []string{".spec.suspend"}})
	}

	if c.IsGuest && o.Adopt {
		return nil, newError("remove --adopt", "a copy never adopts objects in somebody else's namespace, since its removal would delete them")
	}
	if c.IsGuest && m == nil {
		if err := c.checkHostNamespace(ctx); err != nil {
			return nil, err
		}
	}
	if err := c.checkHostsAreFree(ctx, m == nil); err != nil {
		return nil, err
	}
	b, err := c.prepareBundle(ctx, o, createsNamespace)
	if err != nil {
		return nil, err
	}
	change, err := c.Cluster.PlanBundle(ctx, c.Project, c.Environment, b, o)
	if err != nil && c.IsGuest {
		return nil, explainCollisions(err)
	}
	if err != nil {
		return nil, err
	}

	for _, planned := range change.Plan.Objects {
		isOwnNamespace := createsNamespace && planned.Key == api.Namespace.Key("", c.Namespace)
		if planned.Key.Namespace != c.Namespace && !isOwnNamespace {
			return nil, newError("leave it out with --only or --unit", "the %s would change %s, which is outside its namespace; nothing was applied", c.Identity, planned.Key)
		}
	}

	if c.IsGuest || m != nil {
		if err := c.reserveNames(ctx, cmp.Or(m, &Mark{Identity: c.Identity, Owned: map[string]string{}}), change.Plan); err != nil {
			return nil, err
		}
	}

	isEnforced := !c.Cluster.IsKubernetes() || b.Kubernetes.IsEnforced()
	if !isEnforced {
		change.Plan.Warnings = append(change.Plan.Warnings, "no policy keeps the copy from connecting to other namespaces, because kubernetes.dependencies is not enforce")
	}
	return change, nil
}

// prepareBundle returns the decrypted documents of the copy's release.
func (c *Copy) prepareBundle(ctx context.Context, o apply.Options, createsNamespace bool) (*render.Bundle, error) {
	b, err := c.Cluster.PrepareBundle(ctx, c.Project, c.Rendered, o)
	if err != nil {
		return nil, err
	}
	split, _, err := c.splitShared(ctx, b)
	if err != nil {
		return nil, err
	}

	borrowed, err := c.readBorrowedSecrets(ctx)
	if err != nil {
		return nil, err
	}

	documents := slices.Concat(split.Own, borrowed)
	warnings, err := c.derived.RewriteSecrets(documents)
	if err != nil {
		return nil, err
	}
	for _, warning := range warnings {
		c.warnOnce(warning)
	}

	c.holderLabels, err = c.readHolderLabels(ctx)
	if err != nil {
		return nil, err
	}
	if createsNamespace {
		namespace, err := api.Encode(api.Namespace, &corev1.Namespace{Name: c.Namespace, Labels: c.holderLabels})
		if err != nil {
			return nil, err
		}
		documents = append(documents, render.Document{Object: namespace})
	}

	if c.Adjust != nil {
		return c.Adjust(b.WithDocuments(documents))
	}
	return b.WithDocuments(documents), nil
}

// readHolderLabels returns the labels for the holder of the mark. An owned namespace inherits
// some from the environment's, whose document takes precedence over the live object.
func (c *Copy) readHolderLabels(ctx context.Context) (map[string]string, error) {
	if c.IsGuest {
		if len(c.derived.NamespaceLabels) > 0 {
			c.ui.StepOnce("note", "namespace "+c.Namespace+" keeps its own labels for Pod Security and the access mode, not those of the environment")
		}
		return map[string]string{isolate.Label: c.label}, nil
	}

	labels := map[string]string{}
	live, err := c.Cluster.Direct.Get(ctx, api.Namespace.Key("", c.source))
	switch {
	case err == nil:
		labels = isolate.SelectNamespaceLabels(live)
	case !apierrors.IsNotFound(err):
		return nil, newError(rightsHint, "read namespace %s for its Pod Security level: %v", c.source, err)
	}

	maps.Copy(labels, c.derived.NamespaceLabels)
	labels[isolate.Label] = c.label
	return labels, nil
}

// readBorrowedSecrets copies the shared Secrets that only the environment's namespace has.
func (c *Copy) readBorrowedSecrets(ctx context.Context) (documents []render.Document, _ error) {
	for _, name := range c.derived.Borrowed {
		isProvided, err := c.hasHostSecret(ctx, name)
		if err != nil {
			return nil, err
		}
		if isProvided {
			c.ui.StepOnce("note", fmt.Sprintf("the copy uses the Secret %s that namespace %s already has", name, c.Namespace))
			continue
		}

		o, err := c.readBorrowedSecret(ctx, name)
		if apierrors.IsForbidden(err) {
			hint := "ask for the right to get it, or remove it from copies.share"
			if c.IsGuest {
				hint = "create a Secret with that name in namespace " + c.Namespace + ", " + hint
			}
			return nil, newError(hint, "you may not read the Secret %s/%s, which copies.share gives to the copy", c.source, name)
		}
		if apierrors.IsNotFound(err) {
			c.warnOnce(fmt.Sprintf("copies.share has Secret/%s, but namespace %s does not", name, c.source))
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read the shared Secret %s/%s: %w", c.source, name, err)
		}
		documents = append(documents, render.Document{Object: o})
	}
	return documents, nil
}

// hasHostSecret reports whether a guest's namespace has a Secret that the copy did not create.
func (c *Copy) hasHostSecret(ctx context.Context, name string) (bool, error) {
	if !c.IsGuest {
		return false, nil
	}

	live, err := c.Cluster.Direct.Get(ctx, api.Secret.Key(c.Namespace, name))
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("read the Secret %s/%s: %w", c.Namespace, name, err)
	}
	return live.Meta().Labels[isolate.Label] != c.label, nil
}

func (c *Copy) readBorrowedSecret(ctx context.Context, name string) (object.Object, error) {
	live, err := c.Cluster.Direct.Get(ctx, api.Secret.Key(c.source, name))
	if err != nil {
		return object.Object{}, err
	}
	secret, err := api.Decode[corev1.Secret](live)
	if err != nil {
		return object.Object{}, err
	}

	meta := metav1.ObjectMeta{Namespace: c.Namespace, Name: name, Labels: map[string]string{isolate.Label: c.label}}
	return api.Encode(api.Secret, &corev1.Secret{ObjectMeta: meta, Type: secret.Type, Data: secret.Data})
}

// warnOnce is for what each plan of a copy finds again.
func (c *Copy) warnOnce(text string) { c.ui.StepOnce("warning", text) }
