package takeover

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// release has the fields of Helm's record that a takeover needs.
type release struct {
	Name, Namespace string
	Version         int
	Info            struct{ Status string }
	Chart           struct {
		Metadata         map[string]any
		Templates, Files []chartFile
		Values           map[string]any
		Schema           []byte
	}
	// Config has the values that the user gave.
	Config   map[string]any
	Manifest string

	// records are the Secrets of all its revisions, and objects the documents of Manifest.
	records, objects []object.Object
}

type chartFile struct {
	Name string
	Data []byte
}

// maxRecord limits the size of a record after decompression.
const maxRecord = 64 << 20

func newError(hint, format string, args ...any) error {
	return diag.List{{Code: "TAKEOVER", Message: fmt.Sprintf(format, args...), Hint: hint}}
}

// readRelease returns the last revision of a Helm release.
func readRelease(ctx context.Context, c api.Client, namespace, name string) (*release, error) {
	if len(content.IsLabelValue(name)) > 0 {
		return nil, terminal.Usagef("%q is not the name of a Helm release", name)
	}

	list, err := c.List(ctx, api.Secret, api.ListOptions{Namespace: namespace, LabelSelector: "owner=helm,name=" + name})
	if err != nil {
		return nil, fmt.Errorf("read Helm's records: %w", err)
	}
	if len(list.Items) == 0 {
		return nil, newError("pass the namespace that 'helm list -A' shows with -n; after a takeover, use 'writ apply'", "namespace %s has no Helm release %s", namespace, name)
	}

	readVersion := func(o object.Object) int {
		version, _ := strconv.Atoi(o.Meta().Labels["version"]) // Helm writes a number
		return version
	}
	last := slices.MaxFunc(list.Items, func(a, b object.Object) int { return readVersion(a) - readVersion(b) })

	r := &release{records: list.Items}
	if err := r.decode(last); err != nil {
		return nil, fmt.Errorf("read %s: %w", last.Key(), err)
	}
	if r.Info.Status != "deployed" {
		return nil, newError("finish it with 'helm upgrade', or undo it with 'helm rollback'", "the last revision of the Helm release %s is %s", name, r.Info.Status)
	}
	return r, nil
}

func (r *release) decode(record object.Object) error {
	typed, err := api.Decode[corev1.Secret](record)
	if err != nil {
		return err
	}
	text, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(typed.Data["release"])))
	if err != nil {
		return err
	}

	decoder := json.NewDecoder(io.LimitReader(text, maxRecord))
	decoder.UseNumber()
	if err := decoder.Decode(r); err != nil {
		return err
	}

	for document := range strings.SplitSeq(r.Manifest, "\n---") {
		encoded, _ := yaml.YAMLToJSON([]byte(document)) // a template may render only comments
		if o, err := object.Parse(encoded); err == nil {
			r.objects = append(r.objects, o)
		}
	}
	return nil
}

func (r *release) readChartField(name string) string {
	text, _ := r.Chart.Metadata[name].(string)
	return text
}

// hasSubcharts reports whether the chart has any, which Helm does not record.
func (r *release) hasSubcharts() bool {
	return r.Chart.Metadata["dependencies"] != nil || strings.Contains(r.Manifest, "# Source: "+r.readChartField("name")+"/charts/")
}

// listChartFiles returns the chart as Helm has recorded it.
func (r *release) listChartFiles() (map[string][]byte, error) {
	metadata, metadataErr := yaml.Marshal(r.Chart.Metadata)
	values, err := yaml.Marshal(r.Chart.Values)

	files := map[string][]byte{"Chart.yaml": metadata, "values.yaml": values}
	if len(r.Chart.Schema) > 0 {
		files["values.schema.json"] = r.Chart.Schema
	}
	for _, f := range slices.Concat(r.Chart.Templates, r.Chart.Files) {
		files[f.Name] = f.Data
	}
	return files, cmp.Or(metadataErr, err)
}

// splitValues returns the user's values apart from those that are credentials, by their names or
// because a Secret of the release has them.
func (r *release) splitValues() (public, hidden map[string]any) {
	var stored []string
	for _, o := range r.objects {
		stored = append(stored, secret.ListValues(o)...)
	}

	var isSecret func(name string, value any) bool
	isSecret = func(name string, value any) bool {
		switch v := value.(type) {
		case string:
			isStored := slices.ContainsFunc(stored, func(text string) bool { return strings.Contains(text, v) })
			return render.IsCredential(name, v) || isStored && render.IsConfidential(name, v)
		case []any:
			return slices.ContainsFunc(v, func(item any) bool { return isSecret(name, item) })
		case map[string]any: // in a list, such as a variable with its name
			own, _ := v["name"].(string)
			return slices.ContainsFunc(slices.Collect(maps.Keys(v)), func(key string) bool { return isSecret(key, v[key]) || key == "value" && isSecret(own, v[key]) })
		}
		return false
	}

	var split func(values map[string]any) (public, hidden map[string]any)
	split = func(values map[string]any) (public, hidden map[string]any) {
		public, hidden = map[string]any{}, map[string]any{}
		for name, value := range values {
			inner, isMap := value.(map[string]any)
			switch {
			case isMap:
				if public[name], inner = split(inner); len(inner) > 0 {
					hidden[name] = inner
				}
			case isSecret(name, value):
				hidden[name] = value
			default:
				public[name] = value
			}
		}
		return public, hidden
	}
	return split(r.Config)
}

// retire hides the release from Helm, so that 'helm uninstall' cannot delete its objects. The records stay.
func (r *release) retire(ctx context.Context, c api.Client) error {
	for _, record := range r.records {
		tree := record.Tree()
		reference.Node{Value: tree}.Get("metadata.labels").SetText("owner", retiredOwner)

		retired, err := object.FromTree(tree)
		if err == nil {
			_, err = c.Update(ctx, retired)
		}
		if err != nil {
			return fmt.Errorf("hide %s from Helm: %w", record.Key(), err)
		}
	}
	return nil
}

const retiredOwner = "helm-before-writ"
