package lang

import (
	"path"
	"slices"
)

// Settings are what a language is told about a program besides its files and
// inputs. Directories are slash-separated and relative to Program.FS.
type Settings struct {
	// Language selects one of several programs in a directory, such as "helm" for a
	// chart beside a CUE package. Empty means the detected one.
	Language string `json:"language,omitempty"`
	// Search is where Jsonnet looks for an import that is not beside the
	// importing file, before lib and vendor of the module root. Of several
	// directories that have the file the last one counts, as with jsonnet -J.
	Search []string `json:"search,omitempty"`
	// Code is the inputs whose text is an expression of Jsonnet and not a
	// string, sorted. Other languages read an input's text in their own way.
	Code []string `json:"code,omitempty"`
	// ReferenceJsonnet evaluates Jsonnet with go-jsonnet alone.
	ReferenceJsonnet bool `json:"referenceJsonnet,omitempty"`
	// WholeCUE evaluates each CUE package at once, instead of field by field.
	WholeCUE bool `json:"wholeCUE,omitempty"`
	// Modules is a cache of CUE modules, as the cue command keeps one where
	// CUE_CACHE_DIR says; "" is .writ/cue beside cue.mod.
	Modules string `json:"modules,omitempty"`
	// Helm applies to an entry that is a chart.
	Helm HelmSettings `json:"helm,omitzero"`
	// Environment selects one of a program's inline Tanka environments.
	Environment string `json:"environment,omitempty"`
	// Overrides are set for a program that Flux or Argo CD deploys. Below does not
	// change their paths.
	Overrides *Overrides `json:"overrides,omitempty"`
	// Patches change the program's documents, in this order.
	Patches []Patch `json:"patches,omitempty"`
	// Omitted are the files of a YAML directory that hold no documents, such as patches.
	Omitted []string `json:"omitted,omitempty"`
}

// Below is the settings seen from a directory that theirs are relative to.
func (s Settings) Below(dir string) Settings {
	s.Search = slices.Clone(s.Search)
	for i, d := range s.Search {
		s.Search[i] = path.Join(dir, d)
	}
	s.Helm.Values = slices.Clone(s.Helm.Values)
	for i, entry := range s.Helm.Values {
		s.Helm.Values[i] = path.Join(dir, entry)
	}
	if s.Modules != "" {
		s.Modules = path.Join(dir, s.Modules)
	}
	if s.Helm.IsRemote() {
		s.Helm.Remote.Pos.File = path.Join(dir, s.Helm.Remote.Pos.File)
	}

	s.Patches = slices.Clone(s.Patches)
	for i, p := range s.Patches {
		s.Patches[i] = p.prefixPaths(dir)
	}

	s.Omitted = slices.Clone(s.Omitted)
	for i, name := range s.Omitted {
		s.Omitted[i] = path.Join(dir, name)
	}
	return s
}
