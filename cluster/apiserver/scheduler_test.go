//go:build clientset

package apiserver_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/scheduler"
)

// runScheduler binds the pods that name it to one node.
func runScheduler(ctx context.Context, t *testing.T, c kubernetes.Interface, name, node string) {
	_, informer := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(c.CoreV1().RESTClient(), "pods", "", fields.SelectorFromSet(fields.Set{"spec.schedulerName": name, "spec.nodeName": ""})),
		ObjectType:    &corev1.Pod{},
		Handler: cache.ResourceEventHandlerFuncs{AddFunc: func(added any) {
			pod := added.(*corev1.Pod)
			binding := &corev1.Binding{Name: pod.Name, UID: pod.UID, Target: corev1.ObjectReference{Kind: "Node", Name: node}}
			if err := c.CoreV1().Pods(pod.Namespace).Bind(ctx, binding, metav1.CreateOptions{}); err != nil && ctx.Err() == nil {
				t.Errorf("bind %s: %v", pod.Name, err)
			}
		}},
	})
	informer.RunWithContext(ctx)
}

func TestSecondScheduler(t *testing.T) {
	h := start(t)
	ctx, admin := t.Context(), clientset(t, h.rest(t, false))
	k := h.kubectl(t)
	k.run(t, "", "create", "clusterrole", "scheduler", "--verb=list,watch,create", "--resource=pods,pods/binding")
	k.run(t, "", "create", "clusterrolebinding", "scheduler", "--clusterrole=scheduler", "--user=second")
	config := h.rest(t, false)
	config.Impersonate = rest.ImpersonationConfig{UserName: "second"}
	second := clientset(t, config)
	builtin, err := scheduler.New(controller.Env{Client: h.registry.As(registry.System)})
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() { _ = builtin.Run(ctx) })

	// Writ's scheduler never chooses the cordoned node.
	for _, name := range []string{"open", "cordoned"} {
		node := &corev1.Node{Name: name, Spec: corev1.NodeSpec{Unschedulable: name == "cordoned"}}
		node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
		if _, err := admin.CoreV1().Nodes().Create(ctx, node, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	wg.Go(func() { runScheduler(ctx, t, second, "second", "cordoned") })
	pods := admin.CoreV1().Pods("default")
	for i, name := range []string{"second", "", "second", ""} {
		pod := &corev1.Pod{Name: fmt.Sprint("p", i), Spec: corev1.PodSpec{SchedulerName: name, Containers: []corev1.Container{{Name: "c", Image: "i"}}}}
		if _, err := pods.Create(ctx, pod, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		if err := wait.PollUntilContextTimeout(ctx, 10*time.Millisecond, time.Minute, true, func(ctx context.Context) (bool, error) {
			pod, err = pods.Get(ctx, pod.Name, metav1.GetOptions{})
			return err == nil && pod.Spec.NodeName != "", err
		}); err != nil {
			t.Fatal(err)
		}
		if want := map[string]string{"second": "cordoned", "": "open"}[name]; pod.Spec.NodeName != want || pod.Status.PodIP == "" {
			t.Errorf("scheduler %q: got node %s and address %q, want node %s", name, pod.Spec.NodeName, pod.Status.PodIP, want)
		}
	}
}

// TestBindOperation checks that a bind in a transaction needs the rights of the subresource.
func TestBindOperation(t *testing.T) {
	h := start(t)
	k := h.kubectl(t)
	k.run(t, "{\"apiVersion\": \"v1\", \"kind\": \"Node\", \"metadata\": {\"name\": \"n\"}}", "create", "-f", "-")
	k.run(t, "", "run", "p", "--image=i")
	k.run(t, "", "create", "rolebinding", "jane", "--clusterrole=edit", "--user=jane")
	admin, err := client.FromKubeconfig(h.kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	bind := func(c api.Client, node string) error {
		o, err := api.Encode(api.Pod, &corev1.Pod{Namespace: "default", Name: "p", Spec: corev1.PodSpec{NodeName: node}})
		if err == nil {
			_, err = c.Transact(t.Context(), api.Transaction{Operations: []api.Operation{{Action: api.ActionBind, Object: o}}})
		}
		return err
	}
	if err := bind(admin.Impersonate("jane", nil), "n"); !apierrors.IsForbidden(err) {
		t.Errorf("as an editor: got %v, want Forbidden", err)
	}
	contains(t, "without a node", fmt.Sprint(bind(admin, "")), "must be a Pod with spec.nodeName")
	if err := bind(admin, "n"); err != nil {
		t.Fatal(err)
	}
	contains(t, "twice", fmt.Sprint(bind(admin, "n")), `already assigned to node "n"`)
}
