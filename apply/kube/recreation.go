package kube

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
)

// listRecreations returns the workloads that the transaction recreates around their pods.
func (w *work) listRecreations() (all []api.Recreation) {
	for i, op := range w.ops {
		if !w.replaces(i) || op.Propagation != string(metav1.DeletePropagationOrphan) {
			continue
		}
		all = append(all, record.DescribeRecreation(w.ops[i+1].Object))
	}
	return all
}
