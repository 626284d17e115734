package unread

import (
	"bytes"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/yaml"
)

// hasManifestName reports whether a file name suggests YAML or JSON that is not test
// data. Editors on Windows append .txt.
func hasManifestName(name string) bool {
	name = strings.TrimSuffix(strings.ToLower(name), ".txt")
	ext := path.Ext(name)
	stem := strings.TrimSuffix(name, ext)
	return slices.Contains([]string{".yaml", ".yml", ".json", ".jsonl", ".ndjson"}, ext) && !strings.HasSuffix(stem, "_test") && !strings.HasSuffix(stem, ".golden")
}

// toolGroups are the API groups of files that configure other tools, not clusters.
var toolGroups = []string{"kustomize.config.k8s.io", "tanka.dev", "skaffold", "backstage.io", "kind.x-k8s.io", "k3d.io", "eksctl.io", "kpt.dev"}

// typeKeys matches apiVersion and kind at the start of lines, or in JSON or flow style.
var typeKeys = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?ms)^apiVersion\b.*^\s*kind\b|^kind:.*^\s*apiVersion\b|\A\s*\{.*(apiVersion"?:.*kind"?:|kind"?:.*apiVersion"?:)`)
})

// IsManifest reports whether a file holds an API object, or would without its
// syntax errors or a missing field. A template does not.
func IsManifest(name string, data []byte) bool {
	data = lang.DecodeText(data)
	contains := func(text string) bool { return bytes.Contains(data, []byte(text)) }
	mayHaveKind := slices.ContainsFunc([]string{"kind:", "kind ", `kind"`, "kind'"}, contains)
	if !contains("apiVersion") && !(mayHaveKind && contains("metadata")) {
		return false
	}
	documents, err := yaml.Parse(name, data)
	if err != nil {
		return typeKeys().Match(data) && !bytes.Contains(data, []byte("{{"))
	}
	return slices.ContainsFunc(documents, holdsObject)
}

// IsMalformed reports whether a file mentions apiVersion, but cannot be parsed.
func IsMalformed(name string, data []byte) bool {
	if !bytes.Contains(lang.DecodeText(data), []byte("apiVersion")) {
		return false
	}
	_, err := yaml.Parse(name, data)
	return err != nil
}

func holdsObject(v lang.Value) bool {
	if v.Kind == lang.List {
		return slices.ContainsFunc(v.Items, holdsObject)
	}
	apiVersion, hasVersion := v.Field("apiVersion")
	_, hasKind := v.Field("kind")
	metadata, _ := v.Field("metadata")
	_, hasName := metadata.Field("name")
	// Files that configure a kubelet or kubectl have a type too, but other fields.
	hasBody := len(v.Fields) == 2 || slices.ContainsFunc(v.Fields, func(f lang.Field) bool {
		_, isNamed := f.Value.Field("name")
		return isNamed || slices.Contains([]string{"metadata", "items", "spec", "data"}, f.Name)
	})
	group, _, _ := strings.Cut(apiVersion.Text, "/")
	return (hasVersion && hasKind && hasBody || (hasVersion || hasKind) && hasName) && !slices.Contains(toolGroups, group)
}

// isJSONPatch reports whether a file holds a list of RFC 6902 operations.
func isJSONPatch(name string, data []byte) bool {
	if !bytes.Contains(lang.DecodeText(data), []byte("path")) {
		return false
	}
	documents, _ := yaml.Parse(name, data) // a file with a syntax error is no patch
	return len(documents) == 1 && len(documents[0].Items) > 0 && !slices.ContainsFunc(documents[0].Items, func(v lang.Value) bool {
		_, hasOp := v.Field("op")
		_, hasPath := v.Field("path")
		return !hasOp || !hasPath
	})
}
