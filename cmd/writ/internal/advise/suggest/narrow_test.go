package suggest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/view/inspect"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func parseObject(t *testing.T, text string) object.Object {
	t.Helper()
	data, err := yaml.YAMLToJSON([]byte(text))
	check(t, err)

	o, err := object.Parse(data)
	check(t, err)
	return o
}

// narrowCase is what a cluster knows about the Dependency of the pod web on db:*.
type narrowCase struct {
	// spec has further fields of the Dependency. livePort and phase are its state in the cluster.
	spec, livePort, phase string
	created, podStatus    string
	usage                 inspect.DependencyUsage
}

func (c narrowCase) narrow(t *testing.T) ([]string, error) {
	t.Helper()
	parseDependency := func(port string) object.Object {
		return parseObject(t, fmt.Sprintf(`{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {namespace: shop, name: web-db},
			spec: {consumer: {kind: Pod, name: web}, target: {service: {name: db, ports: [%q]}}, %s}, status: {phase: %s}}`, port, c.spec, c.phase))
	}
	declared, err := api.Decode[api.Dependency](parseDependency("*"))
	check(t, err)

	live := parseDependency(c.livePort)
	pod := parseObject(t, fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {namespace: shop, name: web, uid: "1", creationTimestamp: %q}, status: {%s}}`, c.created, c.podStatus))
	e := &evidence{state: access.NewObjects([]object.Object{live, pod}), usage: map[object.Key]inspect.DependencyUsage{live.Key(): c.usage}}
	return e.narrow(declared)
}

// A Dependency that is narrowed without evidence cuts off traffic.
func TestNarrowNeedsEvidence(t *testing.T) {
	usePorts := func(ports ...string) func(*narrowCase) {
		return func(c *narrowCase) {
			c.usage.State = "used"
			c.usage.Ports = ports
		}
	}
	finishRun := func(created string) func(*narrowCase) {
		return func(c *narrowCase) {
			c.created = created
			c.podStatus = "phase: Succeeded"
		}
	}
	nine := strings.Fields("1/TCP 2/TCP 3/TCP 4/TCP 5/TCP 6/TCP 7/TCP 8/TCP 9/TCP")

	for _, c := range []struct {
		name string
		edit func(*narrowCase)
		// want has the replacements. whyKept is a part of the reason if the Dependency must stay as it is.
		want, whyKept string
	}{
		{name: "it is unused", edit: func(*narrowCase) {}},
		{name: "a counted run has not used it", edit: finishRun("2030-01-02T00:00:00Z")},
		{name: "one port", edit: usePorts("5432/TCP"), want: "db:5432"},
		{name: "both protocols of a port", edit: usePorts("53/TCP", "53/UDP", "80/TCP"), want: "db:53 db:80"},
		{name: "eight ports", edit: usePorts(nine[:8]...), want: "db:1 db:2 db:3 db:4 db:5 db:6 db:7 db:8"},
		{name: "nine ports", edit: usePorts(nine...), whyKept: "9 different ports"},
		{name: "unknown ports", edit: usePorts(), whyKept: "are unknown"},
		{name: "unknown traffic", edit: func(c *narrowCase) { c.usage.State = "unknown" }, whyKept: "traffic is unknown"},
		{name: "no ready pod", edit: func(c *narrowCase) { c.podStatus = "phase: Running" }, whyKept: "no running pod"},
		{name: "the run preceded the counting", edit: finishRun("2029-12-31T00:00:00Z"), whyKept: "no running pod"},
		{name: "the target is not ready", edit: func(c *narrowCase) { c.phase = "Pending" }, whyKept: "target is not ready"},
		{name: "it orders the start", edit: func(c *narrowCase) { c.spec = "start: ready" }, whyKept: `start: "ready"`},
		{name: "the project is not applied", edit: func(c *narrowCase) { c.livePort = "80" }, whyKept: "apply the project"},
	} {
		t.Run(c.name, func(t *testing.T) {
			state := narrowCase{
				livePort: "*", phase: "Ready",
				created: "2029-01-01T00:00:00Z", podStatus: `phase: Running, conditions: [{type: Ready, status: "True"}]`,
				usage: inspect.DependencyUsage{State: "unused", Since: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)},
			}
			c.edit(&state)

			references, err := state.narrow(t)
			if (err != nil) != (c.whyKept != "") || !strings.Contains(fmt.Sprint(err), c.whyKept) {
				t.Fatalf("got the reason %v, want %q", err, c.whyKept)
			}
			if got := strings.Join(references, " "); got != c.want {
				t.Errorf("got the replacements %q, want %q", got, c.want)
			}
		})
	}
}
