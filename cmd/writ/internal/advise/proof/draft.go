package proof

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

// Draft is the rendered project, with some of its files replaced in memory.
type Draft struct {
	// Files holds the replacements.
	Files map[string][]byte
	// Bundles holds the documents that the user has selected, by the name of the environment.
	Bundles map[string]*render.Bundle

	documents map[Document]object.Object
	// problems are the errors of the checks. They omit positions, which an edit moves.
	problems []string
}

// Document identifies a document among the documents of all environments.
type Document struct {
	Environment string
	Key         object.Key
}

// Change is a field that differs between two drafts. Its Path is empty if only one of the
// drafts contains the document.
type Change struct {
	Document
	Path string
}

func (c Change) String() string {
	name := strings.TrimSpace(c.Key.Namespace + "/" + c.Key.Kind + "/" + c.Key.Name + " " + c.Path)
	if c.Environment != "" {
		name += " in " + c.Environment
	}
	return strings.TrimPrefix(name, "/")
}

// Render renders and checks all environments, with files in place of the files on disk.
// It must first be called without files, to learn under which names the programs read them.
func (e *Editor) Render(ctx context.Context, files map[string][]byte) (*Draft, error) {
	unsaved := map[string][]byte{}
	for file, data := range files {
		target := e.resolveFile(file)
		for name, path := range e.realPaths {
			if path == target {
				unsaved[e.locateFile(name)] = data
			}
		}
	}

	draft := &Draft{Files: files, Bundles: map[string]*render.Bundle{}, documents: map[Document]object.Object{}}
	for _, c := range e.listConfigs() {
		c.Unsaved = unsaved
		if err := e.loadInto(ctx, draft, c); err != nil {
			return nil, err
		}
	}
	return draft, nil
}

// listConfigs selects every program that may read an edited file.
func (e *Editor) listConfigs() []project.Config {
	c := e.source.Config
	c.Mode = project.Full
	c.Runtime = project.Runtime{Workers: c.Workers, Background: c.Background}
	c.Units = nil
	c.DefaultToAll = true
	if len(c.Environments) > 0 {
		c.Environments = []string{"all"}
	}

	if _, err := os.Stat(filepath.Join(e.source.Dir, render.ProjectFile)); err != nil || c.Entry == "" {
		return []project.Config{c}
	}

	whole := c
	whole.Path = e.source.Dir
	whole.Entry = ""
	return []project.Config{c, whole}
}

func (e *Editor) loadInto(ctx context.Context, draft *Draft, c project.Config) error {
	c.Tolerate = func(environment string, d diag.Diagnostic) bool {
		draft.addProblems(environment, diag.List{d})
		return true
	}

	result, err := project.Load(ctx, c)
	problems, _ := errors.AsType[diag.List](err)
	if err != nil && (result == nil || problems == nil) {
		return err
	}
	draft.addProblems("", problems)

	for _, environment := range result.Environments {
		name := environment.Spec.Name
		draft.addBundle(name, environment.Bundle)

		for _, read := range environment.Reads {
			e.resolveFile(read.File)
		}

		if environment.Spec.Target == string(check.Kubernetes) || slices.Contains(e.KubernetesEnvironments, name) {
			release, _ := result.Project.Release(environment.Spec)
			draft.addProblems(name, apply.Precompile(environment.Bundle, release).Errors)
		}
	}
	return nil
}

// addBundle keeps what an earlier bundle of the environment has added.
func (d *Draft) addBundle(environment string, bundle *render.Bundle) {
	if d.Bundles[environment] == nil {
		d.Bundles[environment] = bundle
	}

	for _, document := range bundle.Documents {
		id := Document{environment, document.Object.Key()}
		if _, isKnown := d.documents[id]; !isKnown {
			d.documents[id] = document.Object
		}
	}
}

func (d *Draft) addProblems(environment string, problems diag.List) {
	for _, problem := range problems {
		text := strings.TrimPrefix(problem.Object+": "+problem.Message, ": ")
		if environment != "" {
			text += " in " + environment
		}
		d.problems = append(d.problems, text)
	}
}

// CheckProblems returns an error if after fails a check that d passes.
func (d *Draft) CheckProblems(after *Draft) error {
	for _, problem := range after.problems {
		if !slices.Contains(d.problems, problem) {
			return fmt.Errorf("the project would fail its check: %s", problem)
		}
	}
	return nil
}

// ListChanges returns what differs in after, sorted.
func (d *Draft) ListChanges(after *Draft) []Change {
	changes := map[Change]bool{}
	d.collectChanges(after, changes)
	after.collectChanges(d, changes)

	return slices.SortedFunc(maps.Keys(changes), func(a, b Change) int {
		return strings.Compare(a.String(), b.String())
	})
}

// collectChanges adds the documents and fields of d that are missing or different in other.
func (d *Draft) collectChanges(other *Draft, changes map[Change]bool) {
	for id, document := range d.documents {
		counterpart, exists := other.documents[id]
		if !exists {
			changes[Change{Document: id}] = true
			continue
		}
		if bytes.Equal(document.JSON(), counterpart.JSON()) {
			continue
		}

		otherFields := other.ListFields(id)
		for path, a := range d.ListFields(id) {
			if b, exists := otherFields[path]; !exists || a.Kind != b.Kind || a.Text != b.Text {
				changes[Change{id, path}] = true
			}
		}
	}
}

// ListFields returns all parts of a document by their paths.
func (d *Draft) ListFields(id Document) map[string]lang.Value {
	document, exists := d.documents[id]
	if !exists {
		return nil
	}

	value, _ := lang.ParseJSON("", document.JSON()) // it is canonical JSON
	return maps.Collect(value.All())
}
