// Package tanka completes a Tanka Environment as Tanka does before it shows one to
// a program or derives a label from it.
package tanka

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Key names both the external variable behind tk.env and the injected label.
const Key = "tanka.dev/environment"

// Environment is a Tanka Environment without its data.
type Environment struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Metadata   struct {
		Name      string            `json:"name,omitempty"`
		Namespace string            `json:"namespace,omitempty"`
		Labels    map[string]string `json:"labels,omitempty"`
	} `json:"metadata"`
	Spec struct {
		Namespace      string            `json:"namespace"`
		Server         string            `json:"apiServer,omitempty"`
		Contexts       []string          `json:"contextNames,omitempty"`
		Defaults       Defaults          `json:"resourceDefaults"`
		Inject         bool              `json:"injectLabels,omitempty"`
		LabelFields    []string          `json:"tankaEnvLabelFromFields,omitempty"`
		Apply          string            `json:"applyStrategy,omitempty"`
		Diff           string            `json:"diffStrategy,omitempty"`
		Versions       map[string]string `json:"expectVersions"`
		Implementation string            `json:"exportJsonnetImplementation,omitempty"`
	} `json:"spec"`
}

// Defaults are added to the metadata of documents that lack them.
type Defaults struct {
	Labels      map[string]string `json:"labels,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

// Decode completes v, an environment of the Jsonnet file entry. A static
// environment, one from spec.json, is named after its directory.
func Decode(r *lang.Reader, entry string, v lang.Value, static bool) (*Environment, error) {
	e := &Environment{APIVersion: "tanka.dev/v1alpha1", Kind: "Environment"}
	e.Spec.Namespace, e.Spec.Versions = "default", map[string]string{}
	v.Fields = slices.DeleteFunc(slices.Clone(v.Fields), func(f lang.Field) bool { return f.Name == "data" })
	if err := json.Unmarshal(v.AppendJSON(nil), e); err != nil {
		if wrong, ok := err.(*json.UnmarshalTypeError); ok {
			err = fmt.Errorf("unexpected %s in .%s", wrong.Value, wrong.Field)
		}
		return nil, diag.Errorf(v.Pos, "RENDER004", "invalid Tanka environment: %v", err)
	}
	root := cmp.Or(findAbove(r, entry, "tkrc.yaml"), findAbove(r, entry, "jsonnetfile.json"))
	e.Metadata.Namespace = strings.TrimPrefix(entry, root+"/")
	if static {
		e.Metadata.Name = path.Dir(e.Metadata.Namespace)
	}
	if e.Spec.Server != "" && !strings.Contains(e.Spec.Server, "://") {
		e.Spec.Server = "https://" + e.Spec.Server
	}
	return e, nil
}

// findAbove returns the nearest directory above file that has a marker, or "".
func findAbove(r *lang.Reader, file, marker string) string {
	for file != "." {
		file = path.Dir(file)
		if _, err := r.ReadFile(path.Join(file, marker)); err == nil {
			return file
		}
	}
	return ""
}

// JSON returns the value of tk.env.
func (e *Environment) JSON() []byte {
	text, _ := json.Marshal(e) // only strings and booleans
	return text
}

// ComputeDefaults returns spec.resourceDefaults with the label of spec.injectLabels.
func (e *Environment) ComputeDefaults() (Defaults, error) {
	d := e.Spec.Defaults
	if !e.Spec.Inject {
		return d, nil
	}
	parts := []string{e.Metadata.Name, e.Metadata.Namespace}
	if len(e.Spec.LabelFields) > 0 {
		parts = nil
	}
	for _, field := range e.Spec.LabelFields {
		v, _ := lang.ParseJSON("", e.JSON())
		for name := range strings.SplitSeq(strings.TrimPrefix(field, "."), ".") {
			v, _ = v.Field(name)
		}
		if v.Text == "" {
			return d, fmt.Errorf("tankaEnvLabelFromFields names %q, which the environment does not set", field)
		}
		parts = append(parts, v.Text)
	}
	d.Labels = map[string]string{}
	maps.Copy(d.Labels, e.Spec.Defaults.Labels)
	d.Labels[Key] = lang.Digest([]byte(strings.Join(parts, ":")))[:48]
	return d, nil
}
