package policyprobe

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// fakeCluster stores objects and reports a fixed status for each probe pod.
type fakeCluster struct {
	api.Client
	server corev1.PodStatus
	client corev1.PodStatus
	// stopsServer makes the server unready once the client exists.
	stopsServer bool
	// otherPolicy is the selector of a policy that the probe did not create.
	otherPolicy *metav1.LabelSelector
	// otherRules are those of that policy.
	otherRules []networkingv1.NetworkPolicyIngressRule
	// podErrors are the results of the first attempts to create a pod.
	podErrors []error
	listErr   error
	deleteErr error

	objects map[object.Key]object.Object
	history []object.Object
}

func (f *fakeCluster) Create(_ context.Context, o object.Object) (object.Object, error) {
	if api.Pod.Is(o) && len(f.podErrors) > 0 {
		err := f.podErrors[0]
		f.podErrors = f.podErrors[1:]
		return object.Object{}, err
	}

	f.objects[o.Key()] = o
	f.history = append(f.history, o)
	return o, nil
}

func (f *fakeCluster) Get(_ context.Context, key object.Key) (object.Object, error) {
	stored, err := api.Decode[corev1.Pod](f.objects[key])
	if err != nil {
		return object.Object{}, err
	}

	pod := stored.DeepCopy()
	switch {
	case strings.HasSuffix(key.Name, "-client"):
		pod.Status = f.client
	case !f.stopsServer || len(f.objects) < 4:
		pod.Status = f.server
	}
	return api.Encode(api.Pod, pod)
}

func (f *fakeCluster) List(_ context.Context, kind api.Kind, _ api.ListOptions) (*api.List, error) {
	list := &api.List{}
	for o := range maps.Values(f.objects) {
		if kind.Is(o) {
			list.Items = append(list.Items, o)
		}
	}
	if f.otherPolicy == nil {
		return list, f.listErr
	}

	other, err := api.Encode(api.NetworkPolicy, &networkingv1.NetworkPolicy{
		Name: "other", Namespace: "shop",
		Spec: networkingv1.NetworkPolicySpec{PodSelector: *f.otherPolicy, Ingress: f.otherRules},
	})
	list.Items = append(list.Items, other)
	return list, err
}

func (f *fakeCluster) Delete(ctx context.Context, key object.Key, _ string) error {
	if err := errors.Join(ctx.Err(), f.deleteErr); err != nil {
		return err
	}

	delete(f.objects, key)
	return nil
}

// runProbe runs the probe against f, and checks that it leaves nothing behind.
func runProbe(ctx context.Context, t *testing.T, f *fakeCluster) Result {
	t.Helper()
	f.objects = map[object.Key]object.Object{}

	result := Run(ctx, f, Options{Namespace: "shop", Labels: map[string]string{"team": "a"}})

	if f.deleteErr == nil && len(f.objects) > 0 {
		t.Errorf("left behind: %v", slices.Collect(maps.Keys(f.objects)))
	}
	return result
}

var ready = corev1.PodStatus{
	PodIP:      "fd00::7",
	Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
}

func reportState(state corev1.ContainerState) corev1.PodStatus {
	return corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{Name: containerName, State: state}}}
}

func reportExit(code int32) corev1.PodStatus {
	return reportState(corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code}})
}

func reportWaiting(reason string) corev1.PodStatus {
	return reportState(corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}})
}

func forbid(message string) error {
	return apierrors.NewForbidden(api.Pod.GVR().GroupResource(), "probe", errors.New(message))
}

func TestRun(t *testing.T) {
	enforced := reportExit(exitEnforced)
	bothOpen := reportExit(exitBothOpen)
	evicted := corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted"}
	unschedulable := corev1.PodStatus{
		Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Reason: corev1.PodReasonUnschedulable}},
	}
	noAccount := forbid(`error looking up service account shop/default: serviceaccount "default" not found`)
	denied := forbid("no role")

	tests := []struct {
		name    string
		cluster fakeCluster
		verdict Verdict
		reason  string
	}{
		{"enforced", fakeCluster{server: ready, client: enforced}, Enforced, "blocked"},
		{"ingress open", fakeCluster{server: ready, client: reportExit(exitIngressOpen)}, NotEnforced, "an ingress"},
		{"egress open", fakeCluster{server: ready, client: reportExit(exitEgressOpen)}, NotEnforced, "an egress"},
		{"both open", fakeCluster{server: ready, client: bothOpen}, NotEnforced, "neither"},
		{"control failed", fakeCluster{server: ready, client: reportExit(exitControlFailed)}, Unknown, "control connection"},
		{"exit code 0", fakeCluster{server: ready, client: reportExit(0)}, Unknown, "code 0"},
		{"server stopped", fakeCluster{server: ready, client: enforced, stopsServer: true}, Unknown, "stopped being ready"},
		{"server exited", fakeCluster{server: reportExit(127)}, Unknown, "code 127"},
		{"evicted", fakeCluster{server: ready, client: evicted}, Unknown, "Evicted"},
		{"image pull", fakeCluster{server: reportWaiting("ErrImagePull")}, Unknown, "cannot pull its image"},
		{"unschedulable", fakeCluster{server: unschedulable}, Unknown, "unschedulable"},
		{"timeout", fakeCluster{server: reportWaiting("ContainerCreating")}, Unknown, "timed out after 2m0s: it is waiting"},
		{"forbidden", fakeCluster{podErrors: []error{denied}}, Unknown, "forbidden"},
		{"late account", fakeCluster{server: ready, client: enforced, podErrors: []error{noAccount, noAccount}}, Enforced, "blocked"},
		{"no account", fakeCluster{podErrors: slices.Repeat([]error{noAccount}, 1000)}, Unknown, "timed out"},
		{"selecting policy", fakeCluster{server: ready, client: bothOpen, otherPolicy: &metav1.LabelSelector{}, otherRules: []networkingv1.NetworkPolicyIngressRule{{}}}, Unknown, "NetworkPolicy other"},
		{"policy that only denies", fakeCluster{server: ready, client: bothOpen, otherPolicy: &metav1.LabelSelector{}}, NotEnforced, "neither"},
		{"leftover policy", fakeCluster{server: ready, client: bothOpen, otherPolicy: selectPod("writ-probe-old-server"), otherRules: []networkingv1.NetworkPolicyIngressRule{{}}}, NotEnforced, "neither"},
		{"list forbidden", fakeCluster{server: ready, client: bothOpen, listErr: denied}, Unknown, "list NetworkPolicies"},
		{"delete forbidden", fakeCluster{server: ready, client: enforced, deleteErr: denied}, Enforced, "delete Pod writ-probe-"},
	}

	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				got := runProbe(t.Context(), t, &test.cluster)

				if got.Verdict != test.verdict || !strings.Contains(got.Reason, test.reason) {
					t.Errorf("got %v, want %v with %q", got, test.verdict, test.reason)
				}
				if time.Since(start) >= defaultTimeout && !strings.Contains(test.reason, "timed out") {
					t.Error("the probe waited for its timeout")
				}
			})
		})
	}
}

func TestRunCleansUpAfterCancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		time.AfterFunc(3*time.Second, cancel)
		cluster := &fakeCluster{server: ready}

		got := runProbe(ctx, t, cluster)

		if got.Verdict != Unknown || len(cluster.history) != 4 {
			t.Errorf("got %v after %d objects, want unknown after 4", got, len(cluster.history))
		}
	})
}

func TestRunCreatesPoliciesFirst(t *testing.T) {
	cluster := &fakeCluster{server: ready, client: reportExit(exitEnforced)}
	runProbe(t.Context(), t, cluster)

	var kinds []string
	for _, o := range cluster.history {
		kinds = append(kinds, o.Kind())
		if o.Meta().Labels["team"] != "a" {
			t.Errorf("%s lacks the caller's label", o.Key())
		}
	}
	if diff := cmp.Diff([]string{"NetworkPolicy", "NetworkPolicy", "Pod", "Pod"}, kinds); diff != "" {
		t.Fatalf("order of creation (-want +got):\n%s", diff)
	}

	client, err := api.Decode[corev1.Pod](cluster.history[3])
	if err != nil {
		t.Fatal(err)
	}
	if command := client.Spec.Containers[0].Command; !slices.Contains(command, "[fd00::7]") {
		t.Errorf("got client command %q, want the server's address in brackets", command)
	}
}
