package registry_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

// podWith returns a pod with more spec fields, each followed by a comma.
func podWith(t testing.TB, name, fields string) object.Object {
	return doc(t, `{"apiVersion":"v1","kind":"Pod","metadata":{"name":%q,"namespace":"default"},"spec":{%s"initContainers":[{"name":"i","image":"v1"}],"containers":[{"name":"c","image":"v1"}]}}`, name, fields)
}

func updatePod(t testing.TB, c *registry.Client, o object.Object, change func(*corev1.Pod)) (object.Object, error) {
	p := decode[corev1.Pod](t, o).DeepCopy()
	p.ResourceVersion = ""
	change(p)
	o, err := api.Encode(api.Pod, p)
	if err != nil {
		t.Fatal(err)
	}
	return c.Update(t.Context(), o)
}

func TestPodAsAdmitted(t *testing.T) {
	c := newWorld(t, nil).As(user)
	const account = `{"apiVersion":"v1","kind":"ServiceAccount","metadata":{"name":%q,"namespace":"default"}%s}`
	create(t, c, doc(t, account, "default", ""))
	create(t, c, doc(t, account, "quiet", `,"automountServiceAccountToken":false`))
	for name, test := range map[string]struct {
		fields  string
		volumes int
	}{
		"plain":       {"", 1},
		"pod-off":     {`"automountServiceAccountToken":false,`, 0},
		"account-off": {`"serviceAccountName":"quiet",`, 0},
		"pod-wins":    {`"serviceAccountName":"quiet","automountServiceAccountToken":true,`, 1},
		"no-account":  {`"serviceAccountName":"absent",`, 0},
	} {
		written := podWith(t, name, test.fields)
		stored := create(t, c, written)
		p := decode[corev1.Pod](t, stored)
		if s := p.Spec; len(s.Volumes) != test.volumes || len(s.Containers[0].VolumeMounts) != test.volumes || len(s.InitContainers[0].VolumeMounts) != test.volumes {
			t.Errorf("%s: want %d token volumes in %s", name, test.volumes, stored.JSON())
		}
		if p.Status.QOSClass != corev1.PodQOSBestEffort {
			t.Errorf("%s: qosClass %q", name, p.Status.QOSClass)
		}
		if got, err := c.Update(t.Context(), written); err != nil || got.Meta().Generation != 1 {
			t.Errorf("%s: writing the same document changes the pod: %v", name, err)
		}
	}
}

func TestPodUpdate(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*corev1.Pod)
		refuse string
	}{
		"images":           {func(p *corev1.Pod) { p.Spec.Containers[0].Image, p.Spec.InitContainers[0].Image = "v2", "v2" }, ""},
		"earlier deadline": {func(p *corev1.Pod) { *p.Spec.ActiveDeadlineSeconds-- }, ""},
		"more tolerations": {func(p *corev1.Pod) { p.Spec.Tolerations = append(p.Spec.Tolerations, corev1.Toleration{Key: "b"}) }, ""},
		"later deadline":   {func(p *corev1.Pod) { *p.Spec.ActiveDeadlineSeconds++ }, "activeDeadlineSeconds"},
		"no deadline":      {func(p *corev1.Pod) { p.Spec.ActiveDeadlineSeconds = nil }, "activeDeadlineSeconds"},
		"no tolerations":   {func(p *corev1.Pod) { p.Spec.Tolerations = nil }, "tolerations"},
		"command":          {func(p *corev1.Pod) { p.Spec.Containers[0].Command = []string{"sh"} }, "command"},
		"node":             {func(p *corev1.Pod) { p.Spec.NodeName = "n" }, "nodeName"},
	} {
		c := newWorld(t, nil).As(user)
		got, err := updatePod(t, c, create(t, c, podWith(t, "p", `"activeDeadlineSeconds":9,"tolerations":[{"key":"a"}],`)), test.change)
		if test.refuse == "" && (err != nil || got.Meta().Generation != 2) || test.refuse != "" && (!apierrors.IsInvalid(err) || !strings.Contains(err.Error(), test.refuse)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestImageChangeNeedsRightToWorkload(t *testing.T) {
	w := newWorld(t, nil)
	system, tenant := w.As(registry.System), w.As(registry.User{Name: "tenant", Remote: true})
	set := create(t, system, doc(t, `{"apiVersion":"apps/v1","kind":"ReplicaSet","metadata":{"name":"web","namespace":"default"},
		"spec":{"selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"v1"}]}}}}`))
	template := decode[corev1.Pod](t, podWith(t, "owned", "")).DeepCopy()
	template.Labels = map[string]string{"a": "b"}
	template.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(decode[metav1.PartialObjectMetadata](t, set), api.ReplicaSet.GVK())}
	owned, err := api.Encode(api.Pod, template)
	if err != nil {
		t.Fatal(err)
	}
	owned = create(t, system, owned)
	setImage := func(p *corev1.Pod) { p.Spec.Containers[0].Image = "v2" }
	for name, change := range map[string]func(*corev1.Pod){
		"container":      setImage,
		"init container": func(p *corev1.Pod) { p.Spec.InitContainers[0].Image = "v2" },
		"and orphan":     func(p *corev1.Pod) { setImage(p); p.OwnerReferences = nil },
	} {
		if _, err := updatePod(t, tenant, owned, change); !apierrors.IsForbidden(err) {
			t.Errorf("%s: %v, want Forbidden", name, err)
		}
	}
	if _, err := updatePod(t, tenant, create(t, system, podWith(t, "bare", "")), setImage); err != nil {
		t.Errorf("bare pod: %v", err)
	}
	create(t, system, doc(t, `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"RoleBinding","metadata":{"name":"edit","namespace":"default"},
		"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"edit"},"subjects":[{"kind":"User","name":"tenant"}]}`))
	if _, err := updatePod(t, tenant, owned, setImage); err != nil {
		t.Errorf("with the right: %v", err)
	}
}

func TestPodWithNodeName(t *testing.T) {
	w := newWorld(t, nil)
	c := w.As(registry.User{Name: "tenant", Remote: true})
	create(t, w.As(user), doc(t, `{"apiVersion":"v1","kind":"Node","metadata":{"name":"n"}}`))
	first := decode[corev1.Pod](t, create(t, c, podWith(t, "first", `"nodeName":"n",`)))
	second := decode[corev1.Pod](t, create(t, c, edit(t, podWith(t, "second", `"nodeName":"n",`), func(tree map[string]any) {
		tree["status"] = map[string]any{"podIP": first.Status.PodIP, "conditions": []any{map[string]any{"type": api.ConditionGranted, "status": "True"}}}
	})))
	if s := second.Status; s.PodIP == "" || s.PodIP == first.Status.PodIP || len(s.Conditions) != 1 {
		t.Errorf("status %v beside a pod at %s", s, first.Status.PodIP)
	}
	if _, err := c.Bind(t.Context(), "default", "first", "", "n", registry.WriteOptions{}); !apierrors.IsConflict(err) {
		t.Errorf("second binding: %v", err)
	}
	node := w.As(registry.User{Name: "system:node:n", Groups: []string{"system:nodes"}, Remote: true})
	if _, err := node.Create(t.Context(), podWith(t, "own", `"nodeName":"n",`)); !apierrors.IsForbidden(err) {
		t.Errorf("a node's own pod: %v", err)
	}
}

func TestTemplateChangeNeedsRightToWorkload(t *testing.T) {
	const template = `"template":{"metadata":{"labels":{"a":"b"}},"spec":{%s"containers":[{"name":"c","image":"v1"}]}}`
	const replicated = `"selector":{"matchLabels":{"a":"b"}},` + template
	w := newWorld(t, nil)
	system, tenant := w.As(registry.System), w.As(registry.User{Name: "tenant", Remote: true})
	add := func(k api.Kind, name, spec string, owner object.Object) object.Object {
		owners := ""
		if !owner.IsZero() {
			owners = fmt.Sprintf(`{"apiVersion":%q,"kind":%q,"name":%q,"uid":%q,"controller":true}`, k.APIVersion(), owner.Kind(), owner.Name(), owner.Meta().UID)
		}
		return create(t, system, doc(t, `{"apiVersion":%q,"kind":%q,"metadata":{"name":%q,"namespace":"default","labels":{"a":"b"},"ownerReferences":[%s]},"spec":{%s}}`, k.APIVersion(), k.Kind, name, owners, spec))
	}
	patch := func(o object.Object, body string) error {
		_, err := tenant.PatchWith(t.Context(), o.Key(), registry.Patch{Type: types.MergePatchType, Data: []byte(body)}, registry.WriteOptions{})
		return err
	}
	spec, once := fmt.Sprintf(replicated, ""), fmt.Sprintf(template, `"restartPolicy":"Never",`)
	set := add(api.ReplicaSet, "web-1", spec, add(api.Deployment, "web", spec, object.Object{}))
	job := add(api.Job, "nightly-1", `"suspend":true,`+once, add(api.CronJob, "nightly", `"schedule":"@daily","jobTemplate":{"spec":{`+once+`}}`, object.Object{}))
	const command = `"spec":{"template":{"spec":{"containers":[{"name":"c","image":"v1","command":["sh"]}]}}}`
	for _, body := range []string{`{` + command + `}`, `{"metadata":{"ownerReferences":null},` + command + `}`, `{"spec":{"template":{"metadata":{"annotations":{"a":"b"}}}}}`} {
		if err := patch(set, body); !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "cannot update Deployment web") {
			t.Errorf("ReplicaSet %s: %v", body, err)
		}
		if err := patch(job, body); !apierrors.IsForbidden(err) && !apierrors.IsInvalid(err) {
			t.Errorf("Job %s: %v", body, err)
		}
	}
	if err := errors.Join(patch(set, `{"spec":{"replicas":2}}`), patch(job, `{"spec":{"suspend":false}}`), patch(add(api.ReplicaSet, "bare", spec, object.Object{}), `{`+command+`}`)); err != nil {
		t.Error(err)
	}
	create(t, system, doc(t, `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"RoleBinding","metadata":{"name":"edit","namespace":"default"},
		"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"edit"},"subjects":[{"kind":"User","name":"tenant"}]}`))
	if err := patch(set, `{`+command+`}`); err != nil {
		t.Errorf("with the right: %v", err)
	}
}

// The pods of an orphaned ReplicaSet may act for its Deployment again.
func TestImageChangeNeedsRightToFormerWorkload(t *testing.T) {
	w := newWorld(t, nil)
	system, tenant := w.As(registry.System), w.As(registry.User{Name: "tenant", Remote: true})
	create(t, system, doc(t, `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"Role","metadata":{"name":"sets","namespace":"default"},
		"rules":[{"apiGroups":["apps"],"resources":["replicasets"],"verbs":["update"]}]}`))
	create(t, system, doc(t, `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"RoleBinding","metadata":{"name":"sets","namespace":"default"},
		"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"Role","name":"sets"},"subjects":[{"kind":"User","name":"tenant"}]}`))
	set := create(t, system, doc(t, `{"apiVersion":"apps/v1","kind":"ReplicaSet","metadata":{"name":"web-1","namespace":"default","annotations":{%q:"Deployment/web"}},
		"spec":{"selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"v1"}]}}}}`, api.AnnotationOrphanedFrom))
	pod := create(t, system, doc(t, `{"apiVersion":"v1","kind":"Pod","spec":{"containers":[{"name":"c","image":"v1"}]},"metadata":{"name":"p","namespace":"default","labels":{"a":"b"},
		"ownerReferences":[{"apiVersion":"apps/v1","kind":"ReplicaSet","name":"web-1","uid":%q,"controller":true}]}}`, set.Meta().UID))
	if _, err := updatePod(t, tenant, pod, func(p *corev1.Pod) { p.Spec.Containers[0].Image = "v2" }); !apierrors.IsForbidden(err) {
		t.Errorf("%v, want Forbidden", err)
	}
}
