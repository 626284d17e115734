package kube

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/ownership"
	"github.com/writ-dev/writ/cluster/structural"
)

// A dry run cannot depend on an earlier write. Where an apply does, on a transfer
// of fields or on a new CRD, its result is computed here with the library that
// the server uses.

// mergeLocally returns what an operation makes of the live object, without defaults.
func mergeLocally(k api.Kind, live object.Object, op api.Operation) (map[string]any, error) {
	fields, err := ownership.Find(k)
	if err != nil {
		return nil, err
	}
	if live, err = ownership.Transfer(live, api.ManagerApply, op.Transfer); err != nil {
		return nil, err
	}
	tree := live.Tree()
	tree["apiVersion"] = k.APIVersion()
	if k.Status {
		delete(tree, "status")
	}
	return fields.Apply(ownership.Write{Manager: api.ManagerApply, Now: time.Now()}, tree, op.Object.Tree(), op.Force)
}

// tryTransfer merges locally, and has the server default and validate the result.
func (t *trial) tryTransfer(ctx context.Context) (object.Object, error) {
	o := t.op.Object
	live, err := t.client.GetLive(ctx, o)
	if err != nil {
		return o, err
	}
	kind, err := t.work.findKind(ctx, o)
	if err != nil {
		return o, err
	}
	merged, err := mergeLocally(kind, live, t.op)
	if err != nil {
		// For example a field of a newer Kubernetes.
		t.warnings = append(t.warnings, "the plan cannot show the fields that a change of their owner removes")
		out, _, err := t.client.Apply(ctx, o, client.ApplyOptions{Force: true, DryRun: true})
		return out, err
	}
	meta, _ := merged["metadata"].(map[string]any)
	out, err := sendPatch(ctx, t.client, o, buildPatch(live, merged), true)
	if err != nil {
		return o, err
	}
	// The server has recorded the patch as an update.
	tree := out.Tree()
	tree["metadata"].(map[string]any)["managedFields"] = meta["managedFields"]
	return object.FromTree(tree)
}

// patchStep is one operation of a JSON patch.
type patchStep struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	Value any    `json:"value"`
}

// buildPatch returns the steps that turn live into merged, but for the status.
func buildPatch(live object.Object, merged map[string]any) []patchStep {
	var patch []patchStep
	for name, v := range merged {
		patch = append(patch, patchStep{"add", "/" + name, v})
	}
	for name := range live.Tree() {
		if _, kept := merged[name]; !kept && name != "status" {
			patch = append(patch, patchStep{Op: "remove", Path: "/" + name})
		}
	}
	return patch
}

// buildTransferPatch returns the steps that precede an apply with a transfer. They
// change managedFields only, unless the server's merge would turn {} into null.
func (w *work) buildTransferPatch(ctx context.Context, live object.Object, op api.Operation) ([]patchStep, error) {
	next, err := ownership.Transfer(live, api.ManagerApply, op.Transfer)
	if err != nil {
		return nil, err
	}
	entries, err := ownership.ReadEntries(next)
	if err != nil {
		return nil, err
	}
	if ownership.EmptiesContainer(ownership.FindApplied(entries, api.ManagerApply), op.Object.Tree()) {
		kind, err := w.findKind(ctx, op.Object)
		if err != nil {
			return nil, err
		}
		if merged, err := mergeLocally(kind, live, op); err == nil { // else the server's merge decides
			return buildPatch(live, merged), nil
		}
	}
	return []patchStep{{"add", "/metadata", next.Tree()["metadata"]}}, nil // with its resourceVersion
}

func sendPatch(ctx context.Context, c *client.Client, o object.Object, steps []patchStep, dry bool) (object.Object, error) {
	patch, err := object.Marshal(steps)
	if err != nil {
		return o, err
	}
	return c.PatchJSON(ctx, o, patch, dry)
}

// findKind returns the kind of an object in its version, with a CRD's schema.
func (w *work) findKind(ctx context.Context, o object.Object) (k api.Kind, err error) {
	k, known := api.Lookup(o.Group(), o.Kind())
	if !known {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.kinds == nil {
			w.kinds, err = w.cluster.Client.Kinds(ctx)
		}
		if i := slices.IndexFunc(w.kinds, func(k api.Kind) bool { return k.Group == o.Group() && k.Kind == o.Kind() }); i >= 0 {
			k = w.kinds[i]
		}
	}
	k.Group, k.Version, k.Kind = o.Group(), path.Base(o.APIVersion()), o.Kind()
	return k, err
}

// crdChange is a CRD that the transaction writes.
type crdChange struct {
	key   object.Key
	typed *api.CustomResourceDefinition
	parse func() (*structural.Definition, []api.Problem)
}

// tryWithCRD validates a custom resource against the CRD that comes with it. If
// the server can merge it by the old CRD, its admission checks count too.
func (t *trial) tryWithCRD(ctx context.Context, crd crdChange) (object.Object, error) {
	o := t.op.Object
	kind, served := crd.typed.FindServed(path.Base(o.APIVersion()))
	if !served {
		return o, apierrors.NewBadRequest("its CRD does not serve " + o.APIVersion())
	}
	tree, live := o.Tree(), object.Object{}
	if !t.work.created[crd.key] {
		out, err := t.tryOnServer(ctx)
		if temporary(err) || apierrors.IsForbidden(err) || err != nil && deniedByAdmission.MatchString(err.Error()) {
			return o, err
		}
		if t.op.Action != api.ActionCreate {
			var readErr error
			if live, readErr = t.client.GetLive(ctx, o); apierrors.IsNotFound(readErr) { // the version is new
				live, readErr = t.client.Get(ctx, o.Key())
			}
			if readErr != nil {
				return o, readErr
			}
		}
		if err == nil {
			tree, o = out.Tree(), out
		}
	}
	d, problems := crd.parse()
	if len(problems) > 0 {
		return o, nil // the CRD's own dry run decides
	}
	v, _ := d.Version(kind.Version)
	return t.validateCustom(ctx, kind, v.Schema, tree, live)
}

var deniedByAdmission = regexp.MustCompile(`denied (the )?request`)

// validateCustom checks tree, which is the server's merge or else the document,
// against a schema and its transition rules.
func (t *trial) validateCustom(ctx context.Context, k api.Kind, s *structural.Schema, tree map[string]any, live object.Object) (object.Object, error) {
	o := t.op.Object
	problems := slices.DeleteFunc(s.Validate(k.Kind, o.Tree()), func(p api.Problem) bool { return p.Code != api.CodeUnknownField })
	var old any
	if !live.IsZero() && len(problems) == 0 {
		old = s.WithDefaults(s.Pruned(live.Tree()))
		if _, merged, _ := unstructured.NestedString(tree, "metadata", "uid"); !merged {
			pruned, err := object.FromTree(old.(map[string]any))
			if err == nil {
				tree, err = mergeLocally(k, pruned, t.op)
			}
			if err != nil {
				return o, err
			}
		}
	}
	tree, _ = s.WithDefaults(s.Pruned(tree)).(map[string]any)
	problems = slices.DeleteFunc(append(problems, s.ValidateUpdate(k.Kind, tree, old)...), func(p api.Problem) bool {
		return strings.HasPrefix(p.Path, ".metadata.") || k.Status && strings.HasPrefix(p.Path, ".status.")
	})
	if len(problems) == 0 {
		var err error
		if problems, err = s.EvaluateChange(ctx, tree, old, nil); err != nil {
			return o, fmt.Errorf("evaluate the validation rules of %s: %w", k.Kind, err)
		}
	}
	if len(problems) > 0 {
		return o, api.Invalid(k, o.Name(), problems)
	}
	return object.FromTree(tree)
}
