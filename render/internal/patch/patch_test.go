package patch

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/yaml"
)

const pod = `
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  containers:
  - {name: a, image: a, args: [x], ports: [{containerPort: 53, protocol: UDP}, {containerPort: 53}]}
  - {name: b, image: b}
`

// applyText applies a patch to every object, and returns the result and the findings.
func applyText(t *testing.T, document, patch string) (lang.Value, string) {
	t.Helper()
	files := fstest.MapFS{"patch.yaml": {Data: []byte(patch)}}
	set, err := Load(lang.NewReader(lang.Program{FS: files}), []lang.Patch{{File: "patch.yaml", Target: lang.PatchTarget{Name: ".*"}}})
	if err != nil {
		return lang.Value{}, err.Error()
	}

	documents, err := yaml.Parse("document.yaml", []byte(document))
	if err != nil {
		t.Fatal(err)
	}

	stages, err := set.Apply(documents[0], func(lang.Value) string { return "default" })
	if err != nil {
		return lang.Value{}, err.Error()
	}

	var findings string
	if _, warnings := set.Report(); len(warnings) > 0 {
		findings = warnings.Error()
	}
	return stages[len(stages)-1].Value, findings
}

func TestValuesKeepPositions(t *testing.T) {
	for _, c := range []struct{ name, patch, path, want, file string }{
		{"patched field", `spec: {containers: [{name: b, image: c}]}`, ".spec.containers[1].image", `"c"`, "patch.yaml"},
		{"merge key", `spec: {containers: [{name: b, image: c}]}`, ".spec.containers[1].name", `"b"`, "document.yaml"},
		{"name", `metadata: {name: other}`, ".metadata.name", `"p"`, "document.yaml"},
		{"replaced list", `spec: {containers: [{name: a, args: [z]}]}`, ".spec.containers[0].args", `["z"]`, "patch.yaml"},
		{"replaced item", `spec: {containers: [{name: a, $patch: replace, image: c}]}`, ".spec.containers[0]", `{"image":"c","name":"a"}`, "patch.yaml"},
		{"default protocol", `spec: {containers: [{name: a, ports: [{containerPort: 53, name: t}]}]}`, ".spec.containers[0].ports[1]", `{"containerPort":53,"name":"t"}`, "document.yaml"},
		{"directive in a new field", `spec: {os: {$patch: replace, name: linux, gone: null}}`, ".spec.os", `{"name":"linux"}`, "patch.yaml"},
		{"replaced document", `{$patch: replace, spec: {hostname: h}}`, ".spec", `{"hostname":"h"}`, "patch.yaml"},
		{"exact number", `spec: {activeDeadlineSeconds: 9007199254740993}`, ".spec.activeDeadlineSeconds", `9007199254740993`, "patch.yaml"},
		{"shifted item", `[{op: remove, path: /spec/containers/0}]`, ".spec.containers[0].image", `"b"`, "document.yaml"},
		{"moved field", `[{op: move, from: /spec/containers/1/image, path: /spec/hostname}]`, ".spec.hostname", `"b"`, "document.yaml"},
		{"added list", `[{op: add, path: /spec/containers/1/args, value: []}]`, ".spec.containers[1].args", `[]`, "patch.yaml"},
	} {
		t.Run(c.name, func(t *testing.T) {
			patched, findings := applyText(t, pod, c.patch)
			v, _ := patched.At(c.path)
			if got := string(v.AppendJSON(nil)); got != c.want || v.Pos.File != c.file || findings != "" {
				t.Errorf("got %s from %s with findings %q, want %s from %s", got, v.Pos, findings, c.want, c.file)
			}
		})
	}
}

func TestMistakesAreReported(t *testing.T) {
	const encrypted = "{apiVersion: v1, kind: Secret, metadata: {name: s}, sops: {mac: 'ENC[AES256_GCM,data:x]', version: 3.9.0, lastmodified: x}}"
	doubling := "- {op: add, path: /spec/hostname, value: " + strings.Repeat("x", 1<<16) + "}\n" +
		strings.Repeat("- {op: copy, from: /spec, path: /spec/containers/-}\n", 30)

	for _, c := range []struct{ name, document, patch, want string }{
		{"no merge key", pod, `spec: {containers: [{image: c}]}`, "the list item has no name"},
		{"absent item", pod, `spec: {containers: [{name: c, $patch: delete}]}`, "does not exist"},
		{"deletion from a replaced list", pod, `spec: {tolerations: [{key: k, $patch: delete}]}`, "has no merge key"},
		{"unsupported directive", pod, `spec: {$retainKeys: [containers]}`, "is not supported"},
		{"index", pod, `[{op: remove, path: /spec/containers/2}]`, "the object has no /spec/containers/2"},
		{"absent source", pod, `[{op: copy, from: /spec/none, path: /spec/os}]`, "the object has no /spec/none"},
		{"no value", pod, `[{op: add, path: /spec/os}]`, "needs the field value"},
		{"no pointer", pod, `[{op: remove, path: spec.os}]`, "must be a JSON pointer"},
		{"empty file", pod, "# nothing\n", "the patch is empty"},
		{"growth", pod, doubling, "grows beyond"},
		{"encrypted object", encrypted, `type: Opaque`, "encrypted by SOPS cannot be patched"},
		{"encrypted patch", pod, encrypted, "a patch cannot be encrypted"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, got := applyText(t, c.document, c.patch); !strings.Contains(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
