// Package clustertest runs table tests against the real registry and in-memory
// store. Each case has its own cluster and a fake clock (testing/synctest), and
// controllers settle after each step, so nothing polls or sleeps.
//
// Steps address objects as "Kind", for all of a kind in the default namespace,
// or as "Kind/name" or "Kind/namespace/name". Bodies are YAML flow mappings
// without the outer braces.
package clustertest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/jsonpath"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
)

// Bodies that most tests need. Pod and the pods of Workload have the label app=web.
const (
	Pod      = `metadata: {labels: {app: web}}, spec: {containers: [{name: main, image: v1}]}`
	Workload = `spec: {selector: {matchLabels: {app: web}}, template: {` + Pod + `}}`
	NewImage = `spec: {template: {spec: {containers: [{name: main, image: v2}]}}}`
)

// Step changes the cluster or asserts its state.
type Step func(context.Context, *registry.Client) error

// Cases holds the steps of each test case by name.
type Cases map[string][]Step

// Run runs each case as a subtest with the given controllers.
func (cases Cases) Run(t *testing.T, controllers ...func(controller.Env) (*controller.Controller, error)) {
	for name, steps := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				must := func(err error) {
					if err != nil {
						t.Fatal(err)
					}
				}
				s := store.New(store.Options{})
				r, err := registry.New(registry.Options{Store: s, Proposer: store.Local(s)})
				must(err)
				client := r.As(registry.System)
				must(client.Bootstrap(t.Context()))
				for _, newController := range controllers {
					c, err := newController(controller.Env{Client: client})
					must(err)
					go c.Run(t.Context()) // synctest waits for it
				}
				must(Steps(steps...)(t.Context(), client))
			})
		})
	}
}

// Steps combines steps into one.
func Steps(steps ...Step) Step {
	return func(ctx context.Context, c *registry.Client) error {
		for i, step := range steps {
			time.Sleep(50 * time.Millisecond) // fake time, for retries after write conflicts
			synctest.Wait()
			if err := step(ctx, c); err != nil {
				return fmt.Errorf("step %d: %w", i+1, err)
			}
		}
		return nil
	}
}

// Advance moves the clock, which starts at midnight UTC on 1 January 2000.
func Advance(d time.Duration) Step {
	return func(context.Context, *registry.Client) error { time.Sleep(d); return nil }
}

// Create creates an object by merging the bodies in order.
func Create(ref string, bodies ...string) Step {
	return func(ctx context.Context, c *registry.Client) (err error) {
		kind, key := parseRef(ref)
		doc := toJSON(fmt.Sprintf("apiVersion: %s, kind: %s, metadata: {name: %q, namespace: %q}", kind.APIVersion(), kind.Kind, key.Name, key.Namespace))
		for _, body := range bodies {
			if doc, err = jsonpatch.MergePatch(doc, toJSON(body)); err != nil {
				return err
			}
		}
		o, err := object.Parse(doc)
		if err == nil {
			_, err = c.Create(ctx, o)
		}
		return err
	}
}

// Patch applies a merge patch: to the status if body starts with "status:".
func Patch(ref, body string) Step {
	patch := registry.Patch{Type: types.MergePatchType, Data: toJSON(body)}
	if strings.HasPrefix(body, "status:") {
		patch.Sub = registry.SubStatus
	}
	return forEach(ref, func(ctx context.Context, c *registry.Client, k object.Key) (registry.Outcome, error) {
		return c.PatchWith(ctx, k, patch, registry.WriteOptions{})
	})
}

// SetReady reports pods as running and ready since now.
func SetReady(ref string) Step {
	return func(ctx context.Context, c *registry.Client) error {
		now := time.Now().UTC().Format(time.RFC3339)
		return Patch(ref, `status: {phase: Running, conditions: [{type: Ready, status: "True", lastTransitionTime: "`+now+`"}]}`)(ctx, c)
	}
}

// Delete deletes objects with the default options.
func Delete(ref string) Step { return DeleteWith(ref, registry.DeleteOptions{}) }

// DeleteWith deletes objects.
func DeleteWith(ref string, o registry.DeleteOptions) Step {
	return forEach(ref, func(ctx context.Context, c *registry.Client, k object.Key) (registry.Outcome, error) {
		return c.DeleteWith(ctx, k, o)
	})
}

// Want asserts the output of a JSONPath template for each object, in any order.
func Want(ref, template string, want ...string) Step {
	return func(ctx context.Context, c *registry.Client) error {
		path := jsonpath.New(ref).AllowMissingKeys(true)
		if err := path.Parse(template); err != nil {
			return err
		}
		objects, err := findObjects(ctx, c, ref)
		if err != nil {
			return err
		}
		var got []string
		for _, o := range objects {
			var out strings.Builder
			if err := path.Execute(&out, o.Tree()); err != nil {
				return err
			}
			got = append(got, out.String())
		}
		if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			return fmt.Errorf("%s %s = %q, want %q", ref, template, got, want)
		}
		return nil
	}
}

// WantNames asserts which objects exist.
func WantNames(ref string, names ...string) Step { return Want(ref, "{.metadata.name}", names...) }

// WantError asserts that step fails with a message that contains text.
func WantError(step Step, text string) Step {
	return func(ctx context.Context, c *registry.Client) error {
		if err := step(ctx, c); err == nil || !strings.Contains(err.Error(), text) {
			return fmt.Errorf("got error %v, want %q", err, text)
		}
		return nil
	}
}

func forEach(ref string, write func(context.Context, *registry.Client, object.Key) (registry.Outcome, error)) Step {
	return func(ctx context.Context, c *registry.Client) error {
		objects, err := findObjects(ctx, c, ref)
		if err == nil && len(objects) == 0 {
			return fmt.Errorf("%s not found", ref)
		}
		for _, o := range objects {
			// A controller may have deleted o in response to the previous write.
			if _, err := write(ctx, c, o.Key()); err != nil && !apierrors.IsNotFound(err) {
				return err
			}
			synctest.Wait()
		}
		return err
	}
}

func findObjects(ctx context.Context, c *registry.Client, ref string) ([]object.Object, error) {
	kind, key := parseRef(ref)
	list, err := c.List(ctx, kind, api.ListOptions{Namespace: key.Namespace})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(list.Items), func(o object.Object) bool { return key.Name != "" && o.Name() != key.Name }), nil
}

func parseRef(ref string) (api.Kind, object.Key) {
	kind, rest, _ := strings.Cut(ref, "/")
	namespace, name, ok := strings.Cut(rest, "/")
	if !ok {
		namespace, name = "default", rest
	}
	for _, k := range api.Kinds {
		if k.Kind == kind {
			return k, k.Key(namespace, name)
		}
	}
	panic("unknown kind in " + ref)
}

func toJSON(body string) []byte {
	doc, err := yaml.YAMLToJSONStrict([]byte("{" + body + "}"))
	if err != nil {
		panic(fmt.Sprintf("parse %s: %v", body, err))
	}
	return doc
}
