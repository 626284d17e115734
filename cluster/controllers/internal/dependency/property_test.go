package dependency_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controllers/internal/dependency"
	"github.com/writ-dev/writ/cluster/controllers/internal/deployment"
	"github.com/writ-dev/writ/cluster/controllers/internal/endpoint"
	"github.com/writ-dev/writ/cluster/controllers/internal/gc"
	"github.com/writ-dev/writ/cluster/controllers/internal/replicaset"
	ct "github.com/writ-dev/writ/cluster/internal/clustertest"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/scheduler"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestIncrementalEqualsWhole changes two namespaces at random. After each change, the
// Grants that the controller maintains must be those of resolving everything again.
func TestIncrementalEqualsWhole(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	cases := ct.Cases{}
	for seed := range uint64(4) {
		random := rand.New(rand.NewPCG(seed, 0))
		withEndpoints := 0
		steps := []ct.Step{ct.Create("Namespace/other"), ct.Create("Node/n", `status: {conditions: [{type: Ready, status: "True"}]}`)}
		for range 200 {
			change := chooseChange(random)
			steps = append(steps, func(ctx context.Context, c *registry.Client) error {
				_ = change(ctx, c) // the object may be missing, or exist already
				return nil
			}, ct.Advance(10*time.Second), func(ctx context.Context, c *registry.Client) error {
				n, err := compareWithWhole(ctx, c)
				withEndpoints += n
				return err
			})
		}
		cases[fmt.Sprint("seed ", seed)] = append(steps, func(context.Context, *registry.Client) error {
			if withEndpoints == 0 {
				return fmt.Errorf("no Dependency ever had an endpoint")
			}
			return nil
		})
	}
	cases.Run(t, dependency.New, deployment.New, replicaset.New, endpoint.New, gc.New, scheduler.New)
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func chooseChange(random *rand.Rand) ct.Step {
	namespace := func() string { return pick(random, "default", "default", "other") }
	name := func() string { return pick(random, "a", "b", "c") }
	ns, app := namespace(), name()
	ref := func(kind string) string { return kind + "/" + ns + "/" + app }
	labels := "{app: " + app + "}"
	pod := `metadata: {labels: ` + labels + `}, spec: {containers: [{name: main, image: v1}]}`
	edge := fmt.Sprintf(`spec: {consumer: {kind: %s, name: %s}, target: {service: {namespace: %s, name: %s}}}`, pick(random, "Deployment", "Deployment", "Pod"), name(), namespace(), name())
	onePod := func(step func(ref string) ct.Step) ct.Step {
		n := random.IntN(100)
		return func(ctx context.Context, c *registry.Client) error {
			pods, err := c.List(ctx, api.Pod, api.ListOptions{Namespace: ns})
			if err != nil || len(pods.Items) == 0 {
				return err
			}
			return step("Pod/"+ns+"/"+pods.Items[n%len(pods.Items)].Name())(ctx, c)
		}
	}
	relabel := `metadata: {labels: {app: ` + name() + `}}`
	create := pick(random,
		ct.Create(ref("Deployment"), `spec: {replicas: 2, selector: {matchLabels: `+labels+`}, template: {`+pod+`}}`),
		ct.Create(ref("Service"), `spec: {selector: `+labels+`, ports: [{port: 80}]}`),
		ct.Create(ref("Dependency"), edge))
	return pick(random,
		create, create, create, create, create, create, create, create,
		ct.Create(ref("Pod"), pod),
		ct.Create(ref("NetworkPolicy"), `spec: {podSelector: {matchLabels: `+labels+`}}`),
		ct.Create(ref("Offer"), `spec: {visibility: [public], backend: {workload: {kind: Deployment, name: `+name()+`}}}`),
		ct.Patch(ref("Dependency"), edge),
		ct.Patch(ref("Service"), `spec: {selector: {app: `+name()+`}}`),
		ct.Patch(ref("Deployment"), ct.NewImage),
		ct.Patch("Namespace/"+ns, `metadata: {labels: {`+api.LabelAccessMode+`: `+pick(random, api.ModeObserve, "null", "null")+`}}`),
		onePod(ct.SetReady), onePod(ct.SetReady),
		onePod(func(ref string) ct.Step { return ct.Patch(ref, relabel) }),
		onePod(func(ref string) ct.Step { return ct.Patch(ref, `status: {phase: Failed}`) }),
		onePod(func(ref string) ct.Step {
			return ct.DeleteWith(ref, registry.DeleteOptions{GracePeriodSeconds: new(int64(0))})
		}),
		ct.DeleteWith(ref("Deployment"), registry.DeleteOptions{Propagation: pick(random, "Background", "Foreground", "Orphan")}),
		ct.Delete(ref(pick(random, "Service", "Dependency", "NetworkPolicy", "Offer"))),
		ct.Delete("Grant"),
	)
}

// compareWithWhole also returns how many Dependencies have an endpoint.
func compareWithWhole(ctx context.Context, c *registry.Client) (withEndpoints int, err error) {
	var all []object.Object
	for _, k := range api.Kinds {
		list, err := c.List(ctx, k, api.ListOptions{})
		if err != nil {
			return 0, err
		}
		all = append(all, list.Items...)
	}
	state := access.NewObjects(all)
	want, got := map[string]api.GrantSpec{}, map[string]api.GrantSpec{}
	for _, e := range access.Resolve(state, "").Edges {
		want[e.Grant] = e.Spec
		if e.Dependency.IsZero() {
			continue
		}
		if d := access.Find[api.Dependency](state, e.Dependency.Key()); d.Status.Phase != e.Phase {
			return 0, fmt.Errorf("%s has phase %s, want %s", e.Dependency.Key(), d.Status.Phase, e.Phase)
		}
		if len(e.Spec.Ports) > 0 && len(e.Spec.Ports[0].Endpoints)+len(e.Spec.Ports[0].NotReady) > 0 {
			withEndpoints++
		}
	}
	for o := range state.List(api.Group, api.GrantKind.Kind, "") {
		got[o.Name()] = access.Find[api.Grant](state, o.Key()).Spec
	}
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		return 0, fmt.Errorf("the Grants differ (-want +got):\n%s", diff)
	}
	for o := range state.List("", api.Pod.Kind, "") {
		pod := access.Find[corev1.Pod](state, o.Key())
		if access.Live(pod) && !slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == api.ConditionGranted }) {
			return 0, fmt.Errorf("%s lacks the condition %s", o.Key(), api.ConditionGranted)
		}
	}
	return withEndpoints, nil
}
