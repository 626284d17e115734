package feature

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func parse(t *testing.T, kind api.Kind, annotations, spec string) object.Object {
	t.Helper()
	const format = `{"apiVersion":%q,"kind":%q,"metadata":{"name":"a","annotations":{%s}},"spec":{%s}}`
	o, err := object.Parse(fmt.Appendf(nil, format, kind.APIVersion(), kind.Kind, annotations, spec))
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestFindUses(t *testing.T) {
	const publicDependency = `{"apiVersion":"writ.dev/v1alpha1","kind":"Dependency","metadata":{"name":{"$name":""}},"spec":{"target":{"external":{"host":"*"}}}}`

	for _, c := range []struct {
		kind                    api.Kind
		annotations, spec, want string
	}{
		{api.DependencyKind, "", `"target":{"external":{"host":"*","allPorts":true}}`, "any-public-host .spec.target.external.host, all-external-ports .spec.target.external.allPorts"},
		{api.DependencyKind, `"a":"*"`, `"target":{"external":{"host":"*.example.com","allPorts":false}}`, ""},
		{api.DependencyKind, "", `"target":{"service":{"ports":[80,"*"]}}`, "any-service-port .spec.target.service.ports[1]"},
		{api.Service, `"writ.dev/stable-address":"true"`, "", `stable-address .metadata.annotations["writ.dev/stable-address"]`},
		{api.Ingress, `"nginx.ingress.kubernetes.io/ssl-redirect":"false"`, "", ""},
		{api.ConfigMap, `"writ.dev/stable-address":"true"`, "", ""},
		{api.BlueprintKind, "", `"objects":[{"a":[{"image":{"$image":""}}]}]`, "blueprint-placeholders .spec.objects[0].a[0].image"},
		{api.BlueprintKind, "", `"objects":[{"a":"$image"},` + publicDependency + `]`, "any-public-host .spec.objects[1].spec.target.external.host"},
	} {
		var got []string
		for _, u := range findUses(parse(t, c.kind, c.annotations, c.spec)) {
			got = append(got, u.feature.Name+" "+u.path)
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s %s %s: got %q, want %q", c.kind.Kind, c.annotations, c.spec, got, c.want)
		}
	}
}

func TestObjectsWithoutFeaturesAreNotParsed(t *testing.T) {
	o := parse(t, api.DependencyKind, "", `"target":{"external":{"host":"example.com","ports":[443]}}`)
	if n := testing.AllocsPerRun(10, func() { NeedsCheck(o, o) }); n > 0 {
		t.Errorf("got %v allocations", n)
	}
}

func buildNode(name, allocatable string, features ...string) *corev1.Node {
	node := &corev1.Node{Status: corev1.NodeStatus{
		Capacity:         corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("8Gi")},
		Allocatable:      corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(allocatable)},
		NodeInfo:         corev1.NodeSystemInfo{KubeletVersion: "(devel)"},
		DeclaredFeatures: features,
	}}
	node.Name = name
	return node
}

func TestCheck(t *testing.T) {
	public := parse(t, api.DependencyKind, "", `"target":{"external":{"host":"*"}}`)
	variables := parse(t, api.DependencyKind, "", `"env":{"URL":"uri"}`)
	task := parse(t, api.Job, `"writ.dev/acts-for":"Deployment/web"`, "")

	withServer := func(status api.MemberStatus) *api.FeatureSupport {
		status.Disk = new(api.DiskSpace)
		return Summarize([]Server{{Address: "s1", Features: ReadServer(status)}}, nil)
	}
	withNode := func(node *corev1.Node) *api.FeatureSupport { return Summarize(nil, []*corev1.Node{node}) }

	unreserved := buildNode("n1", "8Gi")
	unreserved.Status.NodeInfo.KubeletVersion = "v0.0.0-20270102070302-558b67279d0f"

	// The columns are for a new feature of agents, a released one, and a new feature of servers.
	for name, c := range map[string]struct {
		support *api.FeatureSupport
		want    [3]string
	}{
		"no members":        {Summarize(nil, nil), [3]string{}},
		"old leader":        {new(api.FeatureSupport), [3]string{"leading server", "", "leading server"}},
		"current server":    {withServer(api.MemberStatus{Features: strings.Join(ListNames(), ",")}), [3]string{}},
		"558b6727 server":   {withServer(api.MemberStatus{}), [3]string{"server s1", "", "server s1"}},
		"9bdf54c server":    {withServer(api.MemberStatus{Version: "v0.0.0-20260101000000-9bdf54c00000"}), [3]string{"server s1", "server s1", "server s1"}},
		"unknown server":    {Summarize([]Server{{Address: "s1", IsUnknown: true}}, nil), [3]string{"unreachable server s1", "unreachable", "unreachable"}},
		"current agent":     {withNode(buildNode("n1", "8Gi", ListNames()...)), [3]string{}},
		"558b6727 agent":    {withNode(buildNode("n1", "7Gi")), [3]string{"node n1", "", ""}},
		"without a reserve": {withNode(unreserved), [3]string{"node n1", "", ""}},
		"9bdf54c agent":     {withNode(buildNode("n1", "8Gi")), [3]string{"node n1", "node n1", ""}},
		"Node but no agent": {withNode(new(corev1.Node)), [3]string{}},
	} {
		for i, o := range []object.Object{public, variables, task} {
			problems := Check(c.support, object.Object{}, o)
			isRefused := len(problems) == 1 && strings.Contains(problems[0].Message, c.want[i]) && problems[0].Hint != ""
			if (c.want[i] == "" && len(problems) > 0) || (c.want[i] != "" && !isRefused) {
				t.Errorf("%s, %s: got %v, want %q", name, o.JSON(), problems, c.want[i])
			}

			if problems := slices.Concat(Check(c.support, o, o), Check(c.support, o, object.Object{})); len(problems) > 0 {
				t.Errorf("%s: cannot keep or delete %s: %v", name, o.JSON(), problems)
			}
		}
	}
}

// derivedFields lists, as "Kind path", the fields added since the last release that need no
// feature of their own, because only Writ writes them.
var derivedFields = []string{
	"Source status.confined",         // only the server sets it
	"Source status.releaseNamespace", // follows from status.confined
}

// The file has the fields of each type at the released commit 156237c7.
func TestTableHasEveryNewField(t *testing.T) {
	released, err := os.ReadFile("testdata/released-fields.txt")
	if err != nil {
		t.Fatal(err)
	}

	known := map[string]bool{}
	for line := range strings.Lines(string(released)) {
		words := strings.Fields(line)
		for _, name := range words[1:] {
			known[words[0]+"."+name] = true
		}
	}
	for _, path := range derivedFields {
		known[path] = true
	}
	for kind, fields := range indexFields() {
		for _, f := range fields {
			known[kind.kind+" "+strings.Join(f.steps, ".")] = true
		}
	}

	for _, kind := range api.Kinds {
		if kind.Group == api.Group {
			checkFields(t, known, reflect.TypeOf(kind.New()), kind.Kind+" ")
		}
	}
}

// checkFields requires that each field is released, as "Type.name", or else known as "Kind path",
// which covers all below it.
func checkFields(t *testing.T, known map[string]bool, typ reflect.Type, prefix string) {
	for typ.Kind() == reflect.Pointer || typ.Kind() == reflect.Slice || typ.Kind() == reflect.Map {
		typ = typ.Elem()
	}
	if typ.Kind() != reflect.Struct || typ.PkgPath() != reflect.TypeFor[api.Kind]().PkgPath() {
		return
	}

	for i := range typ.NumField() {
		f := typ.Field(i)
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case f.Anonymous && name == "":
			checkFields(t, known, f.Type, prefix)
		case name == "metadata", name == "-":
		case known[typ.Name()+"."+name]:
			checkFields(t, known, f.Type, prefix+name+".")
		case known[prefix+name]:
		default:
			t.Errorf("an older server lacks the field %s%s; add it to a feature in the table", prefix, name)
		}
	}
}
