package systemtest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
)

// The files of kubeNodeConfig repeat these values.
const (
	kubeNodeName    = "node"
	kubePodCIDR     = "10.244.0.0/24"
	kubeServiceCIDR = "10.96.0.0/16"
)

const (
	kubeNodeConfig = "testdata/kubenode/node"
	// kubeNodeVolumes is the number of claims that one run can bind. Volumes are not reused.
	kubeNodeVolumes = 96
)

// kubeNode is a Kubernetes cluster of one node, at labAddress. Start it only after
// enterConfinement.
type kubeNode struct {
	*lab
	kubeconfig string
}

// requireKubeNodePrograms fails the test unless Debian's parts of the node are installed.
func requireKubeNodePrograms(t *testing.T) {
	for _, program := range []string{"/usr/lib/cni/ptp", "conntrack", "ip", "ipset", "iptables", "unshare"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("%v; run `apt-get install containernetworking-plugins conntrack iproute2 ipset iptables util-linux`", err)
		}
	}
}

// startKubeNode starts the cluster's programs, from the directories bin and parts.
// Pods start once their images are in the registry.
func startKubeNode(t *testing.T, dir, bin, parts string) *kubeNode {
	n := &kubeNode{lab: newLab(t, dir)}
	must(t, unix.Sethostname([]byte(kubeNodeName)))
	must(t, os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0))
	// A cluster IP needs a route before kube-proxy's rules can translate it.
	_, services, err := net.ParseCIDR(kubeServiceCIDR)
	must(t, err)
	must(t, netlink.RouteAdd(&netlink.Route{Dst: services, LinkIndex: n.bridge.Attrs().Index}))
	must(t, os.CopyFS("/run/node", os.DirFS(kubeNodeConfig)))
	must(t, os.Symlink(filepath.Join(parts, "bin", "coredns"), "/run/node/coredns"))

	n.start("containerd", machine{}, "containerd", "--config", "/run/node/containerd.toml")
	n.kubeconfig = harness.StartAPIServer(t, bin, labAddress, "--service-cluster-ip-range", kubeServiceCIDR,
		"--kubelet-preferred-address-types", "InternalIP",
		// Otherwise the watches of pods delay the shutdown.
		"--shutdown-send-retry-after")
	n.env = append(n.env, "KUBECONFIG="+n.kubeconfig)
	harness.StartControllerManager(t, bin, n.kubeconfig, "--root-ca-file", "certificates/apiserver.crt")
	n.startComponent(filepath.Join(bin, "kube-scheduler"), "--secure-port=0", "--leader-elect=false")
	n.startComponent(filepath.Join(bin, "kubelet"), "--config=/run/node/kubelet.yaml", "--node-ip="+labAddress)
	// kube-proxy and the policy engine read the Node when they start.
	n.await("node/"+kubeNodeName, "kubectl get nodes -o name")
	n.startComponent(filepath.Join(bin, "kube-proxy"), "--proxy-mode=iptables", "--cluster-cidr="+kubePodCIDR,
		// Zero leaves these settings of the kernel as they are.
		"--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0", "--oom-score-adj=0")
	n.startComponent(filepath.Join(parts, "bin", "netpol"), "--node="+kubeNodeName, "--service-cidr="+kubeServiceCIDR)
	n.createStorage()
	n.await("KUBE-ROUTER-FORWARD", "iptables -S FORWARD") // the policy engine runs
	return n
}

func (n *kubeNode) startComponent(program string, flags ...string) {
	n.start(filepath.Base(program), machine{}, append([]string{program, "--kubeconfig=" + n.kubeconfig}, flags...)...)
}

// createStorage creates a default StorageClass and its local volumes.
func (n *kubeNode) createStorage() {
	var manifests strings.Builder
	manifests.WriteString(`---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer,
  allowVolumeExpansion: true, metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}}
`)
	for i := range kubeNodeVolumes {
		path := fmt.Sprint("/var/lib/volumes/", i)
		must(n.t, os.MkdirAll(path, 0o755))
		fmt.Fprintf(&manifests, `---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: local-%d}, spec: {
  storageClassName: local, local: {path: %s}, capacity: {storage: 100Gi}, accessModes: [ReadWriteOnce],
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}}}
`, i, path)
	}
	must(n.t, os.WriteFile("/run/node/storage.yaml", []byte(manifests.String()), 0o644))
	n.run("kubectl create --validate=false -f /run/node/storage.yaml")
}

// startDNS starts CoreDNS. It is ready only once a pod has reached the API through
// its cluster IP, which shows that the node works.
func (n *kubeNode) startDNS() {
	n.run("kubectl create --validate=false -f /run/node/dns.yaml")
	n.await("ready=1", "kubectl -n kube-system get deployment coredns -o jsonpath=ready={.status.readyReplicas}")
}

// traefikAddress is the cluster IP in traefik.yaml.
const traefikAddress = "10.96.0.11"

// startTraefik installs the Gateway API, and starts Traefik as the default Ingress controller.
func (n *kubeNode) startTraefik(parts string) {
	must(n.t, os.Symlink(filepath.Join(parts, "traefik", "bin", "traefik"), "/run/node/traefik"))
	n.run("kubectl create --validate=false -f " + filepath.Join(parts, "gateway-api"))
	n.run("kubectl wait crd --all --for=condition=Established --timeout=3m")
	n.run("kubectl create --validate=false -f /run/node/traefik.yaml")
	n.run("kubectl wait gatewayclass/traefik --for=condition=Accepted --timeout=3m")
}
