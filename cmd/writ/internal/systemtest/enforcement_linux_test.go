package systemtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// accessScene is a namespace with the pods web and intruder on n1, and store on any
// node. web declares store's two Services; intruder has web's label.
type accessScene struct {
	lab
	namespace, storeNode string
	nodes                map[string]machine
	// nodePorts caches ":PORT" by Service.
	nodePorts map[string]string
}

func (s accessScene) kubectl(command string) string {
	s.t.Helper()
	return s.run("kubectl -n " + s.namespace + " " + command)
}

func (s accessScene) create(documents ...string) {
	must(s.t, os.WriteFile(filepath.Join(s.dir, "scene.yaml"), []byte("---\n"+strings.Join(documents, "\n---\n")), 0o600))
	s.kubectl("create --validate=false -f scene.yaml")
}

func formatPod(name, app, node, extra string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: %[1]s, labels: {pod: %[1]s, app: %s}}, spec: {
  nodeSelector: {kubernetes.io/hostname: %s}, hostname: %[1]s, subdomain: peers, restartPolicy: Never, terminationGracePeriodSeconds: 1,
  containers: [{name: c, image: "app:1", imagePullPolicy: Never, args: [serve]}], %[4]s}}`, name, app, node, extra)
}

func formatService(name, spec string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Service, metadata: {name: %s}, spec: {ports: [{port: 8080}], %s}}`, name, spec)
}

func formatDependency(pod, service string) string {
	return fmt.Sprintf(`{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: %s-%s},
  spec: {consumer: {kind: Pod, name: %[1]s}, target: {service: {name: %[2]s}}}}`, pod, service)
}

func (s accessScene) findNodePort(node, service string) string {
	if s.nodePorts[service] == "" {
		s.nodePorts[service] = s.kubectl("get service " + service + " -o jsonpath=:{..nodePort}")
	}
	return s.nodes[node].address + s.nodePorts[service]
}

func (s accessScene) findStoreAddress() string {
	return s.kubectl("get pod store -o jsonpath={.status.podIP}:8080")
}

// expect repeats a request to a pod of nodeagent/testdata/app until the answer matches.
func (s accessScene) expect(pod, path, pattern string) string {
	s.t.Helper()
	return s.await(pattern, "curl -s --noproxy * -m 20 "+s.findNodePort("n1", pod)+path)
}

func (s accessScene) populate() {
	s.run("kubectl create namespace " + s.namespace)
	documents := []string{
		formatPod("web", "web", "n1", ""), formatPod("intruder", "web", "n1", ""), formatPod("store", "store", s.storeNode, ""),
		formatService("peers", "clusterIP: None, selector: {app: store}"),
	}
	for _, pod := range []string{"web", "intruder", "store"} {
		documents = append(documents, formatService(pod, "type: NodePort, selector: {pod: "+pod+"}"))
	}
	s.create(append(documents, formatDependency("web", "store"), formatDependency("web", "peers"))...)
}

var clusterEnforcementCases = []struct {
	name  string
	check func(accessScene)
}{
	{"undeclared names do not resolve", func(s accessScene) {
		for _, name := range []string{"store", "peers", "store.peers"} {
			s.expect("web", "/try?address="+name+":8080", "^ok store")
			s.expect("intruder", "/lookup?name="+name, `^\[\] lookup`)
		}
	}},
	{"copied labels grant nothing", func(s accessScene) {
		s.expect("intruder", "/try?address="+s.findStoreAddress(), "connection refused")
	}},
	{"adoption grants nothing", func(s accessScene) {
		s.create(formatPod("stray", "fleet", "n1", ""), formatService("stray", "type: NodePort, selector: {pod: stray}"),
			`{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: fleet}, spec: {replicas: 2, selector: {matchLabels: {app: fleet}}, template: {
  metadata: {labels: {app: fleet, pod: fleet}}, spec: {nodeName: n1, containers: [{name: c, image: "app:1", imagePullPolicy: Never, args: [serve]}]}}}}`,
			formatService("fleet", "type: NodePort, selector: {pod: fleet}"), strings.Replace(formatDependency("fleet", "store"), "Pod", "ReplicaSet", 1))
		s.await("fleet", "kubectl get pod stray -o jsonpath={..ownerReferences} -n "+s.namespace)
		s.expect("fleet", "/try?address=store:8080", "^ok store")
		s.expect("stray", "/try?address="+s.findStoreAddress(), "connection refused")
	}},
	{"node port is no detour", func(s accessScene) {
		address := s.findNodePort(s.storeNode, "store")
		s.await("^store", "curl -s --noproxy * -m 20 "+address+"/name")
		s.expect("intruder", "/try?address="+address, "connection refused")
	}},
	{"the API proxy is no detour", func(s accessScene) {
		request := func(account, target string) string {
			return fmt.Sprintf("kubectl --as system:serviceaccount:%s:%s get --raw /api/v1/namespaces/%[1]s/%[3]s:8080/proxy/name", s.namespace, account, target)
		}
		s.kubectl("create rolebinding operator --clusterrole edit --serviceaccount " + s.namespace + ":operator")
		for _, target := range []string{"pods/store", "services/store"} {
			s.await("^store", request("operator", target))
			s.await("Forbidden", request("default", target)) // the account of all pods here
		}
		s.expect("intruder", "/try?address="+s.findStoreAddress(), "connection refused")
	}},
	{"first packet of an init container is refused", func(s accessScene) {
		s.create(formatPod("early", "web", "n1", `initContainers: [{name: first, image: "app:1", imagePullPolicy: Never, args: [try, "`+s.findStoreAddress()+`"]}]`))
		s.await("result .*connection refused", "kubectl logs early -c first -n "+s.namespace)
	}},
	{"mutual dependencies work", func(s accessScene) {
		s.create(formatDependency("store", "web"))
		s.expect("store", "/try?address=web:8080", "^ok web")
		s.expect("store", "/try?address=store:8080", "^ok store")
	}},
	{"headless names follow pods and drop finished ones", func(s accessScene) {
		s.create(formatPod("second", "store", s.storeNode, ""), formatService("second", "type: NodePort, selector: {pod: second}"))
		s.expect("web", "/try?address=second.peers:8080", "^ok second")
		uid := s.kubectl("get pod second -o jsonpath={.metadata.uid}")
		s.expect("second", "/name", "second")
		s.expect("second", "/exit", "")
		s.expect("web", "/lookup?name=second.peers", `^\[\] lookup`)
		s.await(`^$`, `kubectl get grants -o jsonpath={.items[*].spec.ports[*].notReady[?(@.podUID=="`+uid+`")]}`)
	}},
	{"revocation during a partition ends a pooled connection afterwards", func(s accessScene) {
		s.create(formatDependency("intruder", "store"))
		flow := s.expect("intruder", "/open?address=store:8080", `^[\d.:]+$`)
		s.expect("intruder", "/ask?flow="+flow, "^ok")
		s.disconnect(s.nodes["n1"])
		s.kubectl("delete dependency intruder-store")
		s.connect(s.nodes["n1"])
		s.expect("intruder", "/ask?flow="+flow, "reset by peer|broken pipe")
	}},
	{"usage outlives the pods", func(s accessScene) {
		s.create(formatPod("once", "once", "n1", ""), formatService("once", "type: NodePort, selector: {pod: once}"),
			formatDependency("once", "store"), formatDependency("once", "web"))
		s.expect("once", "/try?address=store:8080", "^ok store")
		s.kubectl("delete pod once")
		s.await(`once-store .* used .*\n.*once-web .* unused`, "writ get usage -n "+s.namespace)
	}},
}

// TestEnforcementInCluster has the cases that need the controllers or DNS.
func TestEnforcementInCluster(t *testing.T) {
	testenv.RequireSuite(t, "system")
	testenv.RequireKubectl(t)
	requireTunnelDevice(t)
	if !harness.EnterIsolatedNetwork(t) {
		return
	}
	l, nodes := newLab(t, t.TempDir()), map[string]machine{}
	l.startServer(labAddress)
	l.runOnPath(harness.FindSource("nodeagent/testdata/app"), "writ", "image", "build", "-t=app:1")
	var lastAgent *exec.Cmd
	for _, name := range []string{"n1", "n2"} {
		nodes[name] = l.addMachine(name)
		lastAgent = l.start(name, nodes[name], "writ", "agent", "--kubeconfig=data/node.kubeconfig", "--name="+name, "--address="+nodes[name].address, "--dns="+labAddress)
	}
	for namespace, node := range map[string]string{"one-node": "n1", "two-nodes": "n2"} {
		s := accessScene{*l, namespace, node, nodes, map[string]string{}}
		s.populate()
		for _, c := range clusterEnforcementCases {
			t.Run(c.name+"/"+s.namespace, func(t *testing.T) {
				s.t = t
				s.expect("web", "/try?address=store:8080", "^ok store") // the control
				c.check(s)
			})
		}
	}
	stopProcess(lastAgent, syscall.SIGKILL)
	l.await(`(?s)web-store .* used .*node n2 is missing`, "writ get usage -A")
}
