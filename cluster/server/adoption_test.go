package server

import (
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/registry"
)

// expectIdentities compares "CONTROLLER KIND:WORKLOAD" of all pods once the loops have settled.
func (w *world) expectIdentities(when string, want ...string) {
	w.t.Helper()
	w.pass(5 * time.Minute)
	var got []string
	for _, p := range list[corev1.Pod](w, api.Pod) {
		workload, _ := w.registry.WorkloadOf(api.Pod.Key(p.Namespace, p.Name))
		controller := ""
		if ref := metav1.GetControllerOf(p); ref != nil {
			controller = ref.Kind
		}
		got = append(got, controller+":"+workload.String())
	}
	slices.Sort(got)
	w.expect(when, strings.Join(got, " "), strings.Join(want, " "))
}

func (w *world) orphan(k api.Kind) {
	w.t.Helper()
	if _, err := w.client.DeleteWith(w.t.Context(), k.Key("default", "a"), registry.DeleteOptions{Propagation: "Orphan"}); err != nil {
		w.t.Fatal(err)
	}
	w.pass(time.Minute)
}

func TestRecreatedWorkloadGetsItsOrphansBack(t *testing.T) {
	for _, k := range []api.Kind{api.Deployment, api.ReplicaSet, api.DaemonSet, api.StatefulSet} {
		inWorld(t, []string{"n1"}, func(w *world) {
			defer w.serve()()
			w.workload(k, "", "")
			w.pass(time.Minute)
			before := one[corev1.Pod](w, api.Pod)
			w.orphan(k)
			w.workload(k, "", "")
			w.expectIdentities(k.Kind, metav1.GetControllerOf(before).Kind+":"+k.Kind+"/a")
			if one[corev1.Pod](w, api.Pod).UID != before.UID {
				t.Errorf("%s replaced its pod", k.Kind)
			}
		})
	}
}

func TestAdoptionConfersNoIdentity(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		const pod = `{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: default, labels: {app: a}}, spec: {containers: [{name: c, image: v1}]}}`
		w.make(pod, "early")
		w.workload(api.ReplicaSet, "replicas: 2,", "")
		w.expectIdentities("orphan before the workload", "ReplicaSet:Pod/early", "ReplicaSet:ReplicaSet/a")
		w.remove(api.Pod.Key("default", "early"))
		w.pass(time.Minute)
		w.make(pod, "late")
		w.expectIdentities("surplus orphan", "ReplicaSet:ReplicaSet/a", "ReplicaSet:ReplicaSet/a")
	})
}

func TestDeploymentReplacesAdoptedSet(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		w.make(`{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: a, namespace: default, labels: {app: a}}, spec: {`+template+`}}`, "")
		w.pass(time.Minute)
		w.workload(api.Deployment, "", "")
		w.expectIdentities("rolled", "ReplicaSet:Deployment/a")
		for _, rs := range list[appsv1.ReplicaSet](w, api.ReplicaSet) {
			if metav1.GetControllerOf(rs) == nil {
				t.Errorf("ReplicaSet %s was not adopted", rs.Name)
			}
		}
	})
}

func TestOperatorOwnsJob(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		w.make(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: backups.cases.example}, spec: {group: cases.example,
			scope: Namespaced, names: {kind: Backup, plural: backups}, versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}}`)
		backup := w.make(`{apiVersion: cases.example/v1, kind: Backup, metadata: {name: nightly, namespace: default}}`)
		w.make(`{apiVersion: batch/v1, kind: Job, spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: v1}]}}}, metadata: {name: dump, namespace: default,
			ownerReferences: [{apiVersion: cases.example/v1, kind: Backup, name: nightly, uid: %q, controller: true, blockOwnerDeletion: true}]}}`, backup.Meta().UID)
		w.expectIdentities("owned", "Job:Job/dump")

		if _, err := w.client.DeleteWith(t.Context(), backup.Key(), registry.DeleteOptions{Propagation: "Foreground"}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.client.Get(t.Context(), backup.Key()); err != nil {
			t.Errorf("the Backup did not wait for its Job's pod: %v", err)
		}
		w.expectIdentities("deleted")
		if _, err := w.client.Get(t.Context(), backup.Key()); err == nil {
			t.Error("the Backup outlived its Job")
		}
	})
}

func TestOfferFollowsAdoption(t *testing.T) {
	inWorld(t, []string{"n1"}, func(w *world) {
		defer w.serve()()
		w.workload(api.Deployment, "", "")
		w.make(`{apiVersion: v1, kind: Service, metadata: {name: a, namespace: default}, spec: {selector: {app: a}, ports: [{port: 80}]}}`)
		w.make(`{apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {name: a, namespace: default}, spec: {backend: {workload: {kind: Deployment, name: a}}}}`)
		expectEndpoints := func(when string, want int) {
			w.pass(time.Minute)
			for _, s := range list[discoveryv1.EndpointSlice](w, api.EndpointSlice) {
				if s.Labels[discoveryv1.LabelServiceName] == "a" && len(s.Endpoints) != want {
					t.Errorf("%s: %d endpoints, want %d", when, len(s.Endpoints), want)
				}
			}
		}
		expectEndpoints("at first", 1)
		w.orphan(api.Deployment)
		expectEndpoints("orphaned", 0)
		w.workload(api.Deployment, "", "")
		expectEndpoints("adopted", 1)
	})
}
