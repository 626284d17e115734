package custody_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/apply/internal/custody"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

const head = "{apiVersion: writ.dev/v1alpha1, kind: "

func formatClass(name, objects string) []string {
	return []string{
		fmt.Sprintf(head+"ServiceClass, metadata: {name: %s}, spec: {blueprint: %[1]s}}", name),
		fmt.Sprintf(head+`Blueprint, metadata: {name: %s}, spec: {objects: [%s {apiVersion: v1, kind: Service, metadata: {name: {$name: ""}}, spec: {ports: [{port: 1}]}}, `+
			head+`Offer, metadata: {name: {$name: ""}}}]}}`, name, objects),
	}
}

// formatWord turns NAME into an instance, and APP.ROLE=TARGET into a Pod with a Dependency.
func formatWord(word string) []string {
	use, target, isUse := strings.Cut(word, "=")
	if !isUse {
		return []string{fmt.Sprintf(head+"ServiceInstance, metadata: {namespace: ns, name: %s}, spec: {class: sql}}", word)}
	}

	spec, isShorthand := map[string]string{
		"own":       "target: {class: sql}",
		"temporary": "target: {class: sql}, deletionPolicy: delete",
		"shared":    "target: {class: sql, instance: shared}",
		"stateless": "target: {class: proxy}",
		"outside":   "target: {external: {host: db.example.com, ports: [1]}}, binding: {class: sql}",
	}[target]
	if !isShorthand {
		spec = "target: {class: sql, use: " + target + "}"
	}

	app, role, _ := strings.Cut(use, ".")
	return []string{
		fmt.Sprintf("{apiVersion: v1, kind: Pod, metadata: {namespace: ns, name: %s}, spec: {containers: [{name: main}]}}", app),
		fmt.Sprintf(head+"Dependency, metadata: {namespace: ns, name: %s-%s}, spec: {consumer: {kind: Pod, name: %[1]s}, %[3]s}}", app, role, spec),
	}
}

func buildVersion(t *testing.T, words string, isCompiled bool) (objects []object.Object) {
	t.Helper()
	texts := append(formatClass("proxy", ""), formatClass("sql", `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: {$name: ""}}},`)...)
	for word := range strings.FieldsSeq(words) {
		texts = append(texts, formatWord(word)...)
	}

	var documents []render.Document
	for _, text := range texts {
		encoded, err := yaml.YAMLToJSON([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		o, err := object.Parse(encoded)
		if err != nil {
			t.Fatal(err)
		}
		documents = append(documents, render.Document{Object: o})
	}

	documents, err := render.Unite(documents)
	if err == nil && isCompiled {
		documents, _, err = lower.Compile(documents, lower.Options{Release: "app", Settings: render.Kubernetes{Dependencies: render.DependenciesProvision}})
	}
	if err != nil {
		t.Fatal(err)
	}

	for _, d := range documents {
		objects = append(objects, d.Object)
	}
	return objects
}

// TestCompare requires the same departures from declarations and from their compiled form.
// An unfinished apply has added the words after a bar.
func TestCompare(t *testing.T) {
	for _, c := range []struct{ name, before, after, want string }{
		{"app renamed", "web.db=own", "site.db=own", "web-db>site-db"},
		{"dependency renamed", "web.db=own", "web.main=own", "web-db>web-main"},
		{"app with two instances renamed", "web.a=own web.b=own", "site.a=own site.b=own", "web-a>site-a web-b>site-b"},
		{"made shared", "web.db=own", "web.db=shared", "web-db>web-db"},
		{"named and renamed", "web.db=own", "web-db site.main=web-db", ""},
		{"name dropped", "web-db web.db=web-db", "web.db=own", ""},
		{"instance renamed", "a web.db=a", "b web.db=b", "a>web-db"},
		{"instances swapped", "a b web.db=a job.db=b", "a b web.db=b job.db=a", "a>web-db b>job-db"},
		{"renamed and moved", "a b web.db=a job.db=a", "a b site.db=b job.db=a", "a>site-db"},
		{"both renamed, one moved", "a b web.db=a job.db=a", "a b site.db=b task.db=a", "a>site-db"},
		{"one removed, another renamed", "a b web.db=a job.db=b", "a b site.db=a", ""},
		{"last consumer removed", "a web.db=a", "a", ""},
		{"one consumer removed", "web.db=shared job.db=shared", "web.db=shared", ""},
		{"another app gains an instance", "a web.db=a job.db=a", "a web.db=a web.more=own", ""},
		{"instance removed", "a", "", ""},
		{"removed with its data", "web.db=temporary", "", ""},
		{"renamed and deleted", "web.db=temporary", "site.db=temporary", "web-db>site-db"},
		{"without data", "web.db=stateless", "site.db=stateless", ""},
		{"to a provider", "a web.db=a", "web.db=outside", "a>web-db"},
		{"from a provider", "web.db=outside", "a site.db=a", "db.example.com:1>site-db"},
		{"provider's consumer renamed", "web.db=outside", "site.db=outside", ""},
		{"provider's consumer removed", "web.db=outside", "", ""},
		{"rename resumed beside a new app", "a web.db=a | site.db=a", "a site.db=a job.db=own", ""},
		{"rename resumed with a new instance", "a web.db=a | site.db=a", "a site.db=a site.more=own", ""},
		{"rename resumed and moved", "a b web.db=a | site.db=a", "a b site.db=b", "a>site-db"},
		{"rename given up for another", "a web.db=a | site.db=a", "a shop.db=own", "a>shop-db"},
		{"first apply resumed with a rename", "a | web.db=a job.db=a", "a site.db=own job.db=a", "a>site-db"},
	} {
		for _, isCompiled := range []bool{false, true} {
			applied, added, _ := strings.Cut(c.before, "|")
			before := buildVersion(t, applied+added, isCompiled)
			older := buildVersion(t, applied, isCompiled)
			early := slices.DeleteFunc(slices.Clone(before), func(o object.Object) bool {
				return slices.ContainsFunc(older, func(old object.Object) bool { return old.Key() == o.Key() })
			})

			var got []string
			for _, d := range custody.Compare(before, buildVersion(t, c.after, isCompiled), early) {
				text := strings.TrimPrefix(d.Store.String(), "the sql instance ns/")
				for _, use := range d.Successors {
					text += ">" + use.Dependency.Name
				}
				got = append(got, text)
			}

			if strings.Join(got, " ") != c.want {
				t.Errorf("%s, compiled %t: got %q, want %q", c.name, isCompiled, got, c.want)
			}
		}
	}
}
