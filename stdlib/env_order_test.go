package stdlib_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/render"
)

// listEnvOrders renders a program, and returns the names of each container's variables.
func listEnvOrders(t *testing.T, file, program string) (orders []string) {
	t.Helper()
	b, err := frontend.Render(t.Context(), render.Options{FS: fstest.MapFS{file: {Data: []byte(program)}}, Entry: file})
	if err != nil {
		t.Fatal(err)
	}

	for _, d := range b.Documents {
		template, _ := api.PodTemplate(d.Object)
		if template == nil {
			continue
		}

		for _, c := range slices.Concat(template.Spec.InitContainers, template.Spec.Containers) {
			var names []string
			for _, variable := range c.Env {
				names = append(names, variable.Name)
			}
			orders = append(orders, strings.Join(names, " "))
		}
	}
	return orders
}

func TestEnvOrder(t *testing.T) {
	const length = 25
	chain := map[string]string{}
	var reversed []string
	for i := length; i > 0; i-- {
		name := fmt.Sprintf("V%02d", i)
		chain[name] = fmt.Sprintf("$(V%02d)", i+1)
		reversed = append(reversed, name)
	}
	chainText, err := json.Marshal(chain)
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct{ name, env, want string }{
		{"no reference", `{"B": "b", "A": "a"}`, "A B"},
		{"already in order", `{"A": "a", "B": "$(A)", "C": "c"}`, "A B C"},
		{"secret", `{"A": "x:$(C)@y", "B": "b", "C": {"secret": {"name": "s", "key": "k"}}, "D": "d"}`, "B C A D"},
		{"diamond", `{"A": "$(B)$(C)", "B": "$(D)", "C": "$(D)", "D": "d"}`, "D B C A"},
		{"reference to a moved variable", `{"A": "$(C)", "B": "$(A)", "C": "c"}`, "C A B"},
		{"escaped", `{"A": "$$(B)", "B": "b"}`, "A B"},
		{"after an escaped dollar sign", `{"A": "$$$(B)", "B": "b"}`, "B A"},
		{"unclosed", `{"A": "$(B", "B": "b"}`, "A B"},
		{"nested", `{"A": "$(echo $(B))", "B": "b"}`, "A B"},
		{"itself and undefined", `{"A": "$(A)$(Z)", "B": "b"}`, "A B"},
		{"cycle", `{"A": "$(B)", "B": "$(A)", "C": "c"}`, "A B C"},
		{"long chain", string(chainText), strings.Join(reversed, " ")},
	} {
		t.Run(c.name, func(t *testing.T) {
			spec := fmt.Sprintf(`{image: "a", env: %s, sidecars: {s: {image: "a", env: %[1]s}}, initContainers: [{name: "i", image: "a", env: %[1]s}]}`, c.env)
			for file, program := range map[string]string{
				"a.cue":     "import \"writ.dev/app\"\na: app.#Job & {name: \"a\"} & " + spec,
				"a.jsonnet": "(import 'writ.libsonnet').job('a', " + spec + ")",
			} {
				if got := listEnvOrders(t, file, program); !slices.Equal(got, []string{c.want, c.want, c.want}) {
					t.Errorf("%s: got %q, want %q in each container", file, got, c.want)
				}
			}
		})
	}
}

func TestEnvOrderInCUE(t *testing.T) {
	for _, c := range []struct{ name, spec, want string }{
		{"default value", `env: {A: *"$(B)" | string, B: "b"}`, "B A"},
		{"order as written", `compat: sorted: false, env: {A: "$(B)", B: "b"}`, "A B"},
	} {
		program := "import \"writ.dev/app\"\na: app.#Worker & {name: \"a\", image: \"a\", " + c.spec + "}"
		if got := listEnvOrders(t, "a.cue", program); !slices.Equal(got, []string{c.want}) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
