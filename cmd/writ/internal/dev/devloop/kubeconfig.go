package devloop

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

// contextList is the part of a kubeconfig that has no credentials.
type contextList struct {
	APIVersion string         `json:"apiVersion"`
	Kind       string         `json:"kind"`
	Current    string         `json:"current-context"`
	Contexts   []namedContext `json:"contexts"`
}

type namedContext struct {
	Name    string `json:"name"`
	Context struct {
		Cluster   string `json:"cluster"`
		User      string `json:"user"`
		Namespace string `json:"namespace"`
	} `json:"context"`
}

// selectNamespace returns a value for $KUBECONFIG in which a context is the current one, and has a
// namespace. If necessary, it puts a temporary file before the others, and copies no credential.
func selectNamespace(kubeconfig, context, namespace string) (_ string, remove func(), err error) {
	var merged contextList
	var files []string
	for _, file := range filepath.SplitList(kubeconfig) {
		text, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue // $KUBECONFIG may list it, but $WRIT_KUBECONFIG may not
		}

		var list contextList
		if err := cmp.Or(err, yaml.Unmarshal(text, &list)); err != nil {
			return "", nil, fmt.Errorf("read %s: %w", file, err)
		}
		merged.Current = cmp.Or(merged.Current, list.Current)
		merged.Contexts = append(merged.Contexts, list.Contexts...)

		if file, err = filepath.Abs(file); err != nil {
			return "", nil, err
		}
		files = append(files, file)
	}

	context = cmp.Or(context, merged.Current)
	i := slices.IndexFunc(merged.Contexts, func(c namedContext) bool { return c.Name == context })
	if i < 0 {
		return "", nil, fmt.Errorf("%s has no context %q", kubeconfig, context)
	}

	selected := merged.Contexts[i]
	remove = func() {}
	if context != merged.Current || cmp.Or(selected.Context.Namespace, "default") != namespace {
		selected.Context.Namespace = namespace
		first, err := writeContext(selected)
		if err != nil {
			return "", nil, err
		}
		files = slices.Insert(files, 0, first)
		remove = func() { _ = os.Remove(first) }
	}
	return strings.Join(files, string(filepath.ListSeparator)), remove, nil
}

func writeContext(c namedContext) (path string, _ error) {
	file, err := os.CreateTemp("", "writ-context-*.json")
	if err != nil {
		return "", err
	}

	err = json.NewEncoder(file).Encode(contextList{APIVersion: "v1", Kind: "Config", Current: c.Name, Contexts: []namedContext{c}})
	if err := errors.Join(err, file.Close()); err != nil {
		return "", errors.Join(err, os.Remove(file.Name()))
	}
	return file.Name(), nil
}
