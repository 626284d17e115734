package registry_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
)

func TestProtocolLevels(t *testing.T) {
	servers := map[string]int{"s1": api.Protocol, "s2": api.Protocol - 1}
	w := newWorld(t, func(o *registry.Options) { o.ListServers = func() map[string]int { return servers } })
	admin := w.As(registry.User{Name: "ann", Groups: []string{"system:masters"}})
	agent := w.As(registry.User{Name: "system:node:n1", Groups: []string{"system:nodes"}})

	expect := func(what string, err error, want string) {
		t.Helper()
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", what, err, want)
		}
	}
	expectReport := func(want string) {
		t.Helper()
		report, err := admin.ReadProtocol(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		expect("the report", report.Check(), want)
	}
	declare := func(node object.Object, names []string) (object.Object, error) {
		return agent.UpdateStatus(t.Context(), edit(t, node, func(tree map[string]any) {
			tree["status"] = map[string]any{"nodeInfo": map[string]any{"kubeletVersion": "(devel)"}, "declaredFeatures": names}
		}))
	}

	source := doc(t, `{"apiVersion":"writ.dev/v1alpha1","kind":"Source","metadata":{"name":"a","namespace":"default"},"spec":{"repo":"https://git.example/a"}}`)
	_, err := admin.Create(t.Context(), source)
	expect("a Source beside an older server", err, "older release, or have not answered: s2")
	expectReport("have not answered: s2")

	servers["s2"] = api.Protocol
	_, err = admin.Create(t.Context(), source)
	expect("a Source after the upgrade", err, "")

	node := create(t, admin, doc(t, `{"apiVersion":"v1","kind":"Node","metadata":{"name":"n1"}}`))
	expectReport("")

	_, err = declare(node, []string{})
	expect("an agent two levels behind", err, "the agent of node n1 has protocol level 0")

	node, err = declare(node, []string{"logins"})
	expect("an agent one level behind", err, "")
	expectReport("these nodes run an older agent: n1")

	_, err = declare(node, api.DeclareProtocol())
	expect("a current agent", err, "")
	expectReport("")
}
