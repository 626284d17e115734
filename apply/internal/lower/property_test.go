package lower

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render"
)

// connections is a set of "FROM TO PROTOCOL PORT", or "FROM TO all".
type connections map[string]bool

// TestToolsPoliciesMatchWrit compares two independent answers for random graphs: the
// Grants of Writ's cluster, and what np-guard's analyser reads from the policies.
func TestToolsPoliciesMatchWrit(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")
	allowed, refused := 0, 0
	for seed := range uint64(100) {
		g := newGraph(t, seed)
		want, compiled := g.resolveOnWrit(), g.addTwins(g.compileReleases())
		if diff := cmp.Diff(want, analysePolicies(t, filepath.Join(tools, "netpolicy"), compiled)); diff != "" {
			t.Fatalf("seed %d (-Writ +Kubernetes):\n%s\n%s", seed, diff, compiled)
		}
		allowed, refused = allowed+len(want), refused+g.refused
	}
	if t.Logf("%d connections, %d refused Dependencies", allowed, refused); allowed < 1000 || refused < 50 {
		t.Error("the graphs are too simple to prove anything")
	}
}

// graph has two releases that share three namespaces. Workloads share names across
// namespaces and labels within one, and give one port name different numbers.
type graph struct {
	*rand.Rand
	t        *testing.T
	pods     []testPod
	services []testService
	// documents are by release; running has the pods and endpoints of Writ's cluster.
	documents, dependencies [2][]render.Document
	running                 []render.Document
	public                  connections
	refused                 int
}

type testPod struct {
	namespace, name, kind, app, ip string
	release, httpPort              int
}

func (p testPod) String() string { return fmt.Sprintf("%s/%s[%s]", p.namespace, p.name, p.kind) }

type testService struct {
	testPod
	offered bool
}

// outside are the addresses at which external access is compared. Nothing dials them.
var outside = []string{"192.0.2.7", "192.0.2.200", "203.0.113.1", "169.254.1.1", "192.168.1.1"}

func pick[T any](g *graph, choices ...T) T { return choices[g.IntN(len(choices))] }

// pickPort returns one of n ports, no two of which are adjacent. The analyser (v1.4.4) merges
// policies in map order, and in some orders loses a port that is next to another allowed one.
func (g *graph) pickPort(first, n int) int { return first + 10*g.IntN(n) }

func (g *graph) add(to *[]render.Document, format string, args ...any) {
	*to = append(*to, parseDocuments(g.t, fmt.Sprintf(format, args...))...)
}

func newGraph(t *testing.T, seed uint64) *graph {
	g := &graph{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, public: connections{}}
	for i := range 4 + g.IntN(8) {
		p := testPod{namespace: fmt.Sprint("n", i%3), name: fmt.Sprint("w", i/3), kind: pick(g, "StatefulSet", "DaemonSet", "ReplicaSet"), ip: fmt.Sprint("10.64.0.", i+1), release: g.IntN(2), httpPort: g.pickPort(8080, 2)}
		p.app = fmt.Sprint(pick(g, "a", "a", "b"), p.release)
		g.pods = append(g.pods, p)
		g.add(&g.documents[p.release], `{apiVersion: apps/v1, kind: %s, metadata: {namespace: %s, name: %s, uid: w%s}, spec: {template: {metadata: {labels: {app: %s}},
			spec: {containers: [{name: c, ports: [{name: http, containerPort: %d}]}]}}}}`, p.kind, p.namespace, p.name, p.ip, p.app, p.httpPort)
		g.add(&g.running, `{apiVersion: v1, kind: Pod, metadata: {namespace: %s, name: %s, uid: %q, ownerReferences: [{apiVersion: apps/v1, kind: %s, name: %[2]s, uid: w%[5]s, controller: true}]},
			spec: {nodeName: node}, status: {podIP: %[5]s}}`, p.namespace, p.name, p, p.kind, p.ip)
	}
	for i := range 2 + g.IntN(6) {
		g.addService(fmt.Sprint("s", i), pick(g, g.pods...))
	}
	for i := range 5 + g.IntN(20) {
		g.addDependency(fmt.Sprint("d", i), pick(g, g.pods...))
	}
	return g
}

func (g *graph) addService(name string, backend testPod) {
	s, kind, admin := testService{backend, g.IntN(2) == 0}, pick(g, "ClusterIP", "ClusterIP", "ClusterIP", "NodePort"), g.pickPort(9000, 3)
	s.name = name
	g.services = append(g.services, s)
	g.add(&g.documents[s.release], `{apiVersion: v1, kind: Service, metadata: {namespace: %s, name: %s}, spec: {type: %s, selector: {app: %s},
		ports: [{name: web, port: 80, targetPort: http}, {name: admin, port: 9000, targetPort: %d}, {name: stats, port: 80, protocol: UDP}]}}`, s.namespace, name, kind, s.app, admin)
	if s.offered {
		other := pick(g, g.pods...)
		g.add(&g.documents[s.release], `{apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {namespace: %s, name: %s}, spec: {backend: {workload: {kind: %s, name: %s}}, visibility: [%q]}}`,
			s.namespace, name, backend.kind, backend.name, pick(g, "public", "//"+other.namespace+":*", "//"+other.namespace+":"+other.name))
	}
	for _, p := range g.pods {
		if p.namespace != s.namespace || p.app != s.app {
			continue
		}
		g.add(&g.running, `{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {namespace: %s, name: %s-%s, labels: {kubernetes.io/service-name: %[2]s}}, addressType: IPv4,
			ports: [{name: web, port: %[4]d}, {name: admin, port: %d}, {name: stats, port: 80, protocol: UDP}], endpoints: [{addresses: [%s], targetRef: {kind: Pod, uid: %q}}]}`,
			s.namespace, name, p.name, p.httpPort, admin, p.ip, p)
		if kind == "NodePort" && (!s.offered || p == backend) {
			for _, from := range outside {
				g.public.add(from, p.String(), fmt.Sprintf("TCP %d,%d,UDP 80", p.httpPort, admin))
			}
		}
	}
}

func (g *graph) addDependency(name string, consumer testPod) {
	target := fmt.Sprintf(`external: {%s, ports: [%d], protocol: %s}`, pick(g, "cidr: 0.0.0.0/0", "cidr: 192.0.2.0/24", "cidr: 192.0.2.7/32", `host: "*"`), pick(g, 443, 8080), pick(g, "TCP", "UDP"))
	// Between releases, Kubernetes needs an Offer.
	if s := pick(g, g.services...); s.offered || s.release == consumer.release {
		if g.IntN(5) == 0 {
			g.add(&g.documents[consumer.release], `{apiVersion: v1, kind: Service, metadata: {namespace: %s, name: %s}, spec: {type: ExternalName, externalName: %s.%s.svc.cluster.local,
				ports: [{name: web, port: 80}, {name: admin, port: 9000}, {name: stats, port: 80, protocol: UDP}]}}`, consumer.namespace, name, s.name, s.namespace)
			s.namespace, s.name = consumer.namespace, name
		}
		target = fmt.Sprintf(`service: {namespace: %s, name: %s, ports: [%s]}`, s.namespace, s.name, pick(g, "", "web", "80", "9000", "stats, admin"))
	}
	g.add(&g.dependencies[consumer.release], `{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {namespace: %s, name: %s}, spec: {consumer: {kind: %s, name: %s}, target: {%s}}}`,
		consumer.namespace, name, consumer.kind, consumer.name, target)
}

func (g *graph) resolveOnWrit() connections {
	want := g.public
	for _, e := range access.Resolve(indexDocuments(slices.Concat(g.documents[0], g.documents[1], g.dependencies[0], g.dependencies[1], g.running)), "").Edges {
		for _, from := range e.Spec.From {
			for _, p := range e.Spec.Ports {
				for _, to := range p.Endpoints {
					want.add(from.PodUID, to.PodUID, fmt.Sprint(p.Protocol, " ", to.Port))
				}
			}
			for _, target := range e.Spec.ListExternal() {
				for _, to := range outside {
					address := netip.MustParsePrefix(to + "/32")
					if _, reserved := api.DefaultNetworks().FindReserved(address); !reserved && target.MatchesAddress(address.Addr()) {
						want.add(from.PodUID, to, fmt.Sprint(target.Protocol, " ", target.Ports[0]))
					}
				}
			}
		}
	}
	return want
}

// compileReleases compiles each release against the other's Services, without the
// Dependencies that the compiler itself refuses.
func (g *graph) compileReleases() (all []render.Document) {
	for release, documents := range g.documents {
		o := enforce(fmt.Sprint("r", release))
		connect(&o, append(mustCompile(g.t, g.documents[1-release], enforce(fmt.Sprint("r", 1-release))), parseDocuments(g.t, kubeDNS)...))
		for _, d := range g.dependencies[release] {
			if _, _, err := Compile(append(slices.Clone(g.documents[release]), d), o); err != nil && strings.Contains(err.Error(), "is not visible") {
				g.refused++
			} else {
				documents = append(slices.Clone(documents), d)
			}
		}
		all = append(all, mustCompile(g.t, documents, o)...)
	}
	return all
}

// addTwins copies each workload, because the analyser leaves out its connections to itself.
func (g *graph) addTwins(all []render.Document) []byte {
	for _, d := range all {
		if d.Object.Group() == "apps" {
			g.add(&all, "%s", strings.Replace(string(d.Object.JSON()), `"name":"w`, `"name":"twin-w`, 1))
		}
	}
	return (&render.Bundle{Documents: all}).YAML()
}

// add takes ports as the analyser prints them: "TCP 80,90-91,UDP 53".
func (c connections) add(from, to, ports string) {
	protocol := ""
	for span := range strings.SplitSeq(ports, ",") {
		if name, rest, ok := strings.Cut(span, " "); ok {
			protocol, span = name, rest
		}
		bounds := strings.Split(span, "-")
		first, err := strconv.Atoi(bounds[0])
		last, _ := strconv.Atoi(bounds[len(bounds)-1])
		if err != nil || last-first > 10 {
			c[from+" "+to+" all"] = true
			continue
		}
		for port := first; port <= last; port++ {
			c[fmt.Sprint(from, " ", to, " ", protocol, " ", port)] = true
		}
	}
}

func analysePolicies(t *testing.T, analyser string, documents []byte) connections {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "all.yaml"), documents, 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), analyser, "list", "--dirpath", dir, "--quiet", "-o", "json").Output()
	var rows []struct{ Src, Dst, Conn string }
	if err != nil || json.Unmarshal(out[max(0, slices.Index(out, '[')):], &rows) != nil {
		t.Fatalf("netpolicy: %v\n%s", err, out)
	}
	got := connections{}
	for _, row := range rows {
		for _, from := range expandPeer(row.Src) {
			for _, to := range expandPeer(row.Dst) {
				got.add(from, to, row.Conn)
			}
		}
	}
	return got
}

// expandPeer returns a workload, or the outside addresses in a range.
func expandPeer(name string) []string {
	first, last, _ := strings.Cut(strings.TrimSuffix(name, "[External]"), "-")
	low, err := netip.ParseAddr(first)
	if err != nil {
		return []string{strings.Replace(name, "twin-", "", 1)}
	}
	return slices.DeleteFunc(slices.Clone(outside), func(s string) bool {
		return netip.MustParseAddr(s).Less(low) || netip.MustParseAddr(last).Less(netip.MustParseAddr(s))
	})
}
