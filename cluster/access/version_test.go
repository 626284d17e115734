package access_test

import (
	"fmt"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

const versionedBlueprint = `{apiVersion: writ.dev/v1alpha1, kind: Blueprint, metadata: {name: sql}, spec: {objects: [
  {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: {$name: ""}}},
  {apiVersion: v1, kind: Service, metadata: {name: {$name: ""}}},
  {apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {name: {$name: ""}}},
  {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: {$name: ""}}, spec: {template: {spec: {containers: [{image: {$image: "sql:9.1-slim"}}]}}}}]}}`

func TestImageMustOpenData(t *testing.T) {
	for _, c := range []struct {
		name, spec string
		// first is the annotation of the claim, and running the image of the server, if there is one.
		first, running string
		readyPods      int
		opensOlder     bool
		want           string
	}{
		{name: "version of the default", spec: `version: "9"`, first: "9", want: "sql:9.1-slim"},
		{name: "other minor version", spec: `version: "9.10"`, first: "9", want: "sql:9.10"},
		{name: "retained claim", spec: `version: "10"`, first: "9", want: api.CodeDataVersion},
		{name: "claim of an earlier release", spec: `version: "10"`, running: "sql:9", readyPods: 1, want: api.CodeDataVersion},
		{name: "repair of such a claim's server", running: "sql:10", want: "sql:9.1-slim"},
		{name: "unknown data", spec: `version: "10"`, want: "sql:10"},
		{name: "unknown image", spec: `image: "mirror:1"`, first: "9", want: "mirror:1"},
		{name: "unknown image with a version", spec: `image: "mirror:1", version: "10"`, first: "9", want: api.CodeDataVersion},
		{name: "contradiction", spec: `image: "sql:9", version: "10"`, want: api.CodeInstance},
		{name: "upgrade in place", spec: `version: "10"`, first: "9", opensOlder: true, want: "sql:10"},
		{name: "back from a failed upgrade", first: "9", running: "sql:10", opensOlder: true, want: "sql:9.1-slim"},
		{name: "back from a finished upgrade", first: "9", running: "sql:10", readyPods: 1, opensOlder: true, want: api.CodeDataVersion},
	} {
		const meta = "metadata: {namespace: shop, name: db"
		var objects []object.Object
		for _, text := range []string{
			fmt.Sprintf("{apiVersion: writ.dev/v1alpha1, kind: ServiceInstance, %s}, spec: {class: sql, %s}}", meta, c.spec),
			fmt.Sprintf("{apiVersion: v1, kind: PersistentVolumeClaim, %s, annotations: {%s: %q}}}", meta, api.AnnotationDataVersion, c.first),
			fmt.Sprintf("{apiVersion: apps/v1, kind: StatefulSet, %s}, spec: {template: {spec: {containers: [{image: %q}]}}}, status: {readyReplicas: %d}}", meta, c.running, c.readyPods),
			fmt.Sprintf(`{apiVersion: writ.dev/v1alpha1, kind: ServiceClass, metadata: {name: sql},
			  spec: {blueprint: sql, versions: {image: "sql:${version}", patterns: ["^sql:([0-9]+)"], opensOlder: %t}}}`, c.opensOlder),
			versionedBlueprint,
		} {
			encoded, err := yaml.YAMLToJSON([]byte(text))
			if err != nil {
				t.Fatal(err)
			}
			o, err := object.Parse(encoded)
			if err != nil {
				t.Fatal(err)
			}
			objects = append(objects, o)
		}

		var got string
		provisions, problems := access.ExpandDeclaration(access.NewObjects(objects), access.ReadDeclaration(objects[0]), nil)
		if len(problems) > 0 {
			got = problems[0].Code
		} else {
			server, _ := api.PodTemplate(provisions[0].Objects[3])
			got = server.Spec.Containers[0].Image
		}
		if got != c.want {
			t.Errorf("%s: got %s %v, want %s", c.name, got, problems, c.want)
		}
	}
}
