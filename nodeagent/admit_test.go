package nodeagent

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/internal/podstate"
	"github.com/writ-dev/writ/internal/testenv"
)

// editNode changes the Node's metadata and status.
func (c *cluster) editNode(change func(*corev1.Node)) {
	c.t.Helper()
	c.eventually("node is changed", func() error {
		n, err := get[corev1.Node](c.t.Context(), c.system, api.Node.Key("", nodeName))
		if err != nil {
			return err
		}
		n = n.DeepCopy()
		change(n)
		update := c.operation(api.ActionUpdate, api.Node, n)
		n.ResourceVersion = ""
		_, err = c.system.Transact(c.t.Context(), api.Transaction{Operations: []api.Operation{update, c.operation(api.ActionUpdateStatus, api.Node, n)}})
		return err
	})
}

func TestNodeAdmitsPods(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	c := newCluster(t)
	c.stop()
	c.editNode(func(n *corev1.Node) { n.Labels = map[string]string{"zone": "a"} })
	c.start(c.client())
	const serve = "terminationGracePeriodSeconds: 1\ncontainers: [{name: app, args: [serve], resources: {requests: {cpu: CPU}}}]\n"
	small := strings.Replace(serve, "CPU", "600m", 1)
	c.running(c.launch("first", small+"nodeSelector: {zone: a, beta.kubernetes.io/os: linux, kubernetes.io/hostname: "+nodeName+"}"))
	c.awaitStatus(c.launch("large", strings.Replace(serve, "CPU", "'9999'", 1)), "Phase:Failed", "Reason:OutOfcpu", "ContainerStatuses:[]ContainerStatus{},QOS")
	c.awaitStatus(c.launch("elsewhere", small+"nodeSelector: {zone: b}"), "Phase:Failed", "Reason:NodeAffinity")
	c.editNode(func(n *corev1.Node) { n.Labels["zone"] = "b" })
	c.running(c.launch("relabelled", strings.Replace(serve, "CPU", "1m", 1)+"nodeSelector: {zone: b}"))

	c.createYAML(api.PersistentVolumeClaim, "data", "spec: {accessModes: [ReadWriteOncePod], resources: {requests: {storage: 1Mi}}}")
	const claim = "volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]\ncontainers: [{name: app, args: [serve], volumeMounts: [{name: v, mountPath: /v}]}]"
	c.launch("holder", claim)
	c.awaitStatus(c.launch("second", claim), "in use by pod holder")
}

func TestPodImageChange(t *testing.T) { runOnBothRuntimes(t, testPodImageChange) }

func testPodImageChange(t *testing.T, c *cluster) {
	p := c.running(c.launch("web", "restartPolicy: Never\nterminationGracePeriodSeconds: 1\ncontainers: [{name: app, args: [serve], imagePullPolicy: Never}]"))
	setImage := func(image string) {
		p = p.DeepCopy()
		p.ResourceVersion, p.Spec.Containers[0].Image = "", image
		o, err := api.Encode(api.Pod, p)
		c.must(err)
		_, err = c.system.Update(t.Context(), o)
		c.must(err)
	}
	c.stop() // With containerd the container stays, and the next agent finds it outdated.
	setImage("registry.test/absent")
	if c.start(c.client()); c.daemon == nil {
		c.awaitStatus(p, "Phase:Failed") // It ended with the agent, and must not run again.
		return
	}
	c.awaitStatus(p, "ErrImageNeverPull", "registry.test/absent", "ObservedGeneration:2")
	setImage(appImage)
	c.awaitStatus(p, "Ready:true,RestartCount:1", "ObservedGeneration:3")
}

func TestPodWithIgnoredFields(t *testing.T) { runOnBothRuntimes(t, testPodWithIgnoredFields) }

func testPodWithIgnoredFields(t *testing.T, c *cluster) {
	c.createYAML(api.ConfigMap, "files", "data: {key: mounted}")
	c.awaitLog(c.launch("web", `
securityContext: {seLinuxOptions: {level: s0}, windowsOptions: {runAsUserName: a}}
restartPolicy: Never
volumes: [{name: files, configMap: {name: files}}, {name: disk, emptyDir: {}}, {name: memory, emptyDir: {medium: Memory}}]
containers:
- name: app
  args: [do, cat /etc/resolv.conf, stat /disk, stat /memory]
  volumeMounts: [{name: files, mountPath: /etc/resolv.conf, subPath: key}, {name: disk, mountPath: /disk}, {name: memory, mountPath: /memory}]
`), "resolv.conf=mounted", "/disk drwxrwxrwx", "/memory drwxrwxrwx")
}

func TestServiceLinks(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	c := newCluster(t)
	store := c.run(app("store", "serve"))
	service := c.service("default", "store", corev1.ServiceTypeClusterIP)
	launch := func(name string, granted bool, change func(*corev1.PodSpec)) *corev1.Pod {
		p := app(name, "do", "env", "cat /end", "wait")
		change(&p.Spec)
		if p = c.bind(p); granted {
			c.grant(p, grantOf(p, service, store))
		} else {
			c.grant(p)
		}
		return p
	}
	web := launch("web", true, func(s *corev1.PodSpec) {
		s.Containers[0].Env = []corev1.EnvVar{{Name: "STORE_PORT", Value: "declared"}}
	})
	c.awaitLog(web, "STORE_SERVICE_HOST="+service.Spec.ClusterIP, "STORE_SERVICE_PORT=80", "STORE_PORT_80_TCP_PROTO=tcp", "STORE_PORT=declared")
	for _, p := range []*corev1.Pod{
		launch("undeclared", false, func(*corev1.PodSpec) {}),
		launch("off", true, func(s *corev1.PodSpec) { s.EnableServiceLinks = new(false) }),
	} {
		if log := c.awaitLog(p, "KUBERNETES_PORT=tcp://10.96.0.1:443", "/end"); strings.Contains(log, "STORE_") {
			t.Errorf("pod %s has a link:\n%s", p.Name, log)
		}
	}
}

func TestPodLimit(t *testing.T) {
	n := &corev1.Node{Status: corev1.NodeStatus{Allocatable: corev1.ResourceList{corev1.ResourcePods: resource.MustParse("2")}}}
	for others, want := range []string{"", "", "OutOfpods"} {
		if got := checkFit(n, app("new"), slices.Repeat([]*corev1.Pod{app("other")}, others)); got.reason != want {
			t.Errorf("beside %d pods: %+v, want %q", others, got, want)
		}
	}
}

func TestClaimOnAnotherNode(t *testing.T) {
	c := newCluster(t)
	c.createYAML(api.PersistentVolumeClaim, "data", "spec: {accessModes: [ReadWriteOnce], volumeName: far, resources: {requests: {storage: 1Mi}}}")
	claim, err := get[corev1.PersistentVolumeClaim](t.Context(), c.system, api.PersistentVolumeClaim.Key("default", "data"))
	c.must(err)
	c.create(api.PersistentVolume, &corev1.PersistentVolume{Name: "far", Spec: corev1.PersistentVolumeSpec{
		AccessModes: claim.Spec.AccessModes, Capacity: claim.Spec.Resources.Requests,
		ClaimRef:               &corev1.ObjectReference{Namespace: claim.Namespace, Name: claim.Name, UID: claim.UID},
		PersistentVolumeSource: corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{Path: "/writ/volumes/far"}},
		NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
			MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{"other"}}},
		}}}},
	}})
	p := app("reader", "serve")
	p.Spec.NodeName = nodeName
	p.Spec.Volumes = []corev1.Volume{{Name: "v", PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}
	p.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "v", MountPath: "/v"}}
	c.create(api.Pod, p)
	c.grant(p)
	c.awaitStatus(p, "Phase:Pending", `is on node "other"`, "nodeName")
}

// Observe mode lets a pod reach undeclared Services, and so links those of its namespace.
func TestServiceLinksInObserveMode(t *testing.T) {
	p := &corev1.Pod{Namespace: "default", UID: "p"}
	grant := func(name, namespace, service, from string, observed bool) *api.Grant {
		return &api.Grant{Name: name, Spec: api.GrantSpec{
			ServiceNamespace: namespace, ServiceName: service, ClusterIP: "10.96.0.9", Observed: observed,
			From: []api.GrantSource{{PodUID: from}}, Ports: []api.GrantPort{{Port: 80, Protocol: "TCP"}},
		}}
	}
	var got []string
	for _, link := range listServiceLinks([]*api.Grant{
		grant("d-1", "default", "declared", "p", false), grant("o-1", "default", "declared", "p", true), grant("o-2", "default", "undeclared", "p", true),
		grant("o-3", "other", "foreign", "p", true), grant("o-4", "default", "unreachable", "q", true),
	}, p) {
		got = append(got, fmt.Sprint(link.Name, ":", len(link.Ports)))
	}
	if want := []string{"declared:1", "undeclared:1"}; !slices.Equal(got, want) {
		t.Errorf("links with their numbers of ports: %v, want %v", got, want)
	}
}

func TestDeletedPodEnds(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	c := newCluster(t)
	p := app("held", "serve")
	p.Finalizers, p.Spec.TerminationGracePeriodSeconds = []string{"example.com/hold"}, new(int64(1))
	p = c.run(p)
	_, err := c.system.(*registry.Client).Evict(t.Context(), p.Namespace, p.Name, registry.DeleteOptions{})
	c.must(err)
	c.until(p, "ended", podstate.Ended)
	c.awaitStatus(p, "EvictionByEvictionAPI", "ExitCode:")

	once := c.running(c.launch("once", "restartPolicy: Never\nterminationGracePeriodSeconds: 1\ncontainers: [{name: app, args: [serve]}]"))
	c.stop()
	c.awaitStatus(once, corev1.PodReasonTerminationByKubelet)
}
