// Package chartaccess makes each Helm chart one application. A chart declares no Dependencies, so its
// workloads get one on each of its Services, and on the API if it gives them a role.
package chartaccess

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/mention"
)

// Add returns a bundle with those Dependencies, or b if it needs none. A workload that declares a
// Service gets no more than it declares. The Digest stays that of the sources.
func Add(b *render.Bundle) (*render.Bundle, error) {
	if b == nil || len(b.Charts) == 0 {
		return b, nil
	}

	byKey := map[object.Key]render.Document{}
	isDeclared := map[[2]object.Key]bool{}
	for _, d := range b.Documents {
		byKey[d.Object.Key()] = d
		if !api.DependencyKind.Is(d.Object) {
			continue
		}
		if dependency, err := api.Decode[api.Dependency](d.Object); err == nil && dependency.TargetService() != nil {
			target := dependency.TargetService()
			isDeclared[[2]object.Key{access.ConsumerKey(dependency), api.Service.Key(cmp.Or(target.Namespace, dependency.Namespace), target.Name)}] = true
		}
	}

	documents := slices.Clone(b.Documents)
	addresses := mention.NewIndex(b.Documents)
	for _, chart := range b.Charts {
		a := &chartAccess{addresses: addresses, isDeclared: isDeclared, accounts: map[object.Key]bool{}}
		for _, k := range chart.Objects {
			a.addObject(byKey[k])
		}
		for _, w := range a.workloads {
			if err := a.connect(w); err != nil {
				return b, err
			}
		}
		documents = append(documents, a.dependencies...)
	}

	if len(documents) == len(b.Documents) {
		return b, nil
	}
	return b.WithDocuments(documents), nil
}

// Predict is Add for an analysis without a cluster. It leaves a bundle as it is if another tool may deploy it.
func Predict(b *render.Bundle) *render.Bundle {
	if b != nil && b.DescribesRelease {
		b, _ = Add(b) // a plan reports its error
	}
	return b
}

// chartAccess collects the Dependencies of one chart.
type chartAccess struct {
	addresses mention.Index
	// isDeclared has pairs of a workload and a Service.
	isDeclared map[[2]object.Key]bool

	workloads []workload
	services  []*corev1.Service
	// accounts are the ServiceAccounts that have a role.
	accounts     map[object.Key]bool
	dependencies []render.Document
}

type workload struct {
	render.Document
	pods *corev1.PodTemplateSpec
}

// addObject leaves out what cannot be decoded, which the check reports.
func (a *chartAccess) addObject(d render.Document) {
	switch o := d.Object; {
	case o.IsZero():
	case access.IsWorkload(o):
		if template, _ := api.PodTemplate(o); template != nil {
			a.workloads = append(a.workloads, workload{d, template})
		}
	case api.Service.Is(o):
		s, err := api.Decode[corev1.Service](o)
		if leadsOut := err != nil || len(s.Spec.Selector) == 0 || s.Spec.Type == corev1.ServiceTypeExternalName; !leadsOut {
			a.services = append(a.services, s)
		}
	case o.Group() == rbacv1.GroupName:
		for _, subject := range (reference.Node{Value: o.Tree()}).Find("subjects") {
			if subject.Text("kind") == rbacv1.ServiceAccountKind {
				a.accounts[api.ServiceAccount.Key(cmp.Or(subject.Text("namespace"), o.Namespace()), subject.Text("name"))] = true
			}
		}
	}
}

func (a *chartAccess) connect(w workload) (err error) {
	k := w.Object.Key()
	if a.accounts[api.ServiceAccount.Key(k.Namespace, cmp.Or(w.pods.Spec.ServiceAccountName, "default"))] {
		err = a.addDependency(w, api.ImpliedByRole, api.Service.Key(api.APIServiceNamespace, api.APIServiceName), "443")
	}

	called := a.addresses.ListCalledPorts(w.Document)
	for _, s := range a.services {
		service := api.Service.Key(s.Namespace, s.Name)
		if len(called[service]) > 0 {
			err = cmp.Or(err, a.addDependency(w, api.ImpliedByAddress, service, called[service]...))
		}

		switch {
		case s.Spec.ClusterIP == corev1.ClusterIPNone && s.Namespace == k.Namespace: // its name leads to the pods themselves
			err = cmp.Or(err, a.addDependency(w, api.ImpliedByChart, service, api.AnyPort))
		case len(called[service]) < len(s.Spec.Ports) && !a.isServedOnlyBy(s, w):
			err = cmp.Or(err, a.addDependency(w, api.ImpliedByChart, service))
		}
	}
	return err
}

// isServedOnlyBy reports whether a Service leads only to the pods of w, which need no Dependency to reach each other.
func (a *chartAccess) isServedOnlyBy(s *corev1.Service, w workload) bool {
	serves := func(other workload) bool {
		return other.Object.Namespace() == s.Namespace && mention.IsBackend(s, other.pods)
	}
	isOtherBackend := func(other workload) bool { return other.Object.Key() != w.Object.Key() && serves(other) }
	return serves(w) && !slices.ContainsFunc(a.workloads, isOtherBackend)
}

func (a *chartAccess) addDependency(consumer workload, reason string, service object.Key, ports ...api.PortName) error {
	k := consumer.Object.Key()
	if a.isDeclared[[2]object.Key{k, service}] {
		return nil
	}

	target := &api.ServiceTarget{Name: service.Name, Ports: ports}
	if service.Namespace != k.Namespace {
		target.Namespace = service.Namespace
	}

	stem := strings.TrimRight(fmt.Sprintf("%.40s", k.Name+"-"+service.Name), ".-")
	o, err := api.Encode(api.DependencyKind, &api.Dependency{
		Namespace: k.Namespace, Name: fmt.Sprintf("%s-%.4x", stem, sha256.Sum256(fmt.Append(nil, k, service, reason))),
		// The workload may never call the Service, so an apply does not wait for its endpoints.
		Annotations: map[string]string{api.AnnotationImplied: reason, api.AnnotationWait: "false"},
		Spec:        api.DependencySpec{Consumer: api.WorkloadReference{Kind: k.Kind, Name: k.Name}, Target: api.DependencyTarget{Service: target}},
	})
	a.dependencies = append(a.dependencies, render.Document{Object: o, Origin: render.Origin{Pos: consumer.Origin.Pos}, Unplaced: consumer.Unplaced})
	return err
}
