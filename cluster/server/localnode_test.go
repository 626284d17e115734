package server

import (
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

func TestLocalNodeRestartsUnderNewHostName(t *testing.T) {
	data := t.TempDir()
	inWorld(t, []string{"n1"}, func(w *world) {
		stop := w.serve()
		w.workload(api.Deployment, "", "")
		service := w.make(`{apiVersion: v1, kind: Service, metadata: {name: a, namespace: default}, spec: {type: LoadBalancer, ports: [{port: 80}]}}`)
		ingress := w.make(`{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: a, namespace: default}, spec: {defaultBackend: {service: {name: a, port: {number: 80}}}}}`)
		for _, o := range []object.Object{service, ingress} { // both have this form of status
			op, _, err := controller.StatusOperation(o, corev1.ServiceStatus{LoadBalancer: corev1.LoadBalancerStatus{Ingress: []corev1.LoadBalancerIngress{{IP: "127.0.0.1"}}}})
			if err == nil {
				_, err = w.client.UpdateStatus(w.t.Context(), op.Object)
			}
			if err != nil {
				w.t.Error(err)
			}
		}
		w.pass(time.Minute)
		stop()
		w.switchOff("n1")
		describe := func() string {
			return fmt.Sprint(w.onNodes(), one[appsv1.Deployment](w, api.Deployment).Status.AvailableReplicas, len(list[corev1.Service](w, api.Service)[0].Status.LoadBalancer.Ingress),
				len(one[networkingv1.Ingress](w, api.Ingress).Status.LoadBalancer.Ingress))
		}
		w.expect("before", describe(), "n1 v1 ready, 1 1 1")
		for _, host := range []string{"n1", "renamed"} {
			s := &Server{o: Options{Data: data, LocalNode: host}}
			if err := s.prepareLocalNode(w.t.Context(), w.client); err != nil {
				w.t.Fatal(err)
			}
			w.expect("name", s.LocalNode(), "n1")
		}
		w.expect("after", describe(), "n1 v1 -, 0 0 0")
	})
}
