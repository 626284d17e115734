package lang

import (
	"path"
	"slices"

	"github.com/writ-dev/writ/lang/diag"
)

// Patch is an entry of a unit's patches: strategic merge patches, or a JSON patch (RFC 6902).
// Evaluators ignore it, because it applies to the documents of their result.
type Patch struct {
	// Pos is the position of the entry in the project file.
	Pos diag.Position `json:"pos,omitzero"`
	// File holds the patch. If it is empty, Inline has the patch's documents.
	File   string  `json:"file,omitempty"`
	Inline []Value `json:"inline,omitempty"`
	// Target selects the objects. If it is zero, each document of the patch names its object.
	Target PatchTarget `json:"target,omitzero"`
	// IsOptional accepts a patch that matches no object.
	IsOptional bool `json:"isOptional,omitempty"`
	// Programs is the number of programs that share the patch, if its unit has several. The
	// patch must match an object in only one of them.
	Programs int `json:"programs,omitempty"`
}

// PatchTarget selects objects as in kustomize. An empty field matches every object.
type PatchTarget struct {
	// Group, Version, Kind, Name and Namespace are regular expressions for the whole text.
	Group     string `json:"group,omitempty"`
	Version   string `json:"version,omitempty"`
	Kind      string `json:"kind,omitempty"`
	Name      string `json:"name,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	// LabelSelector and AnnotationSelector have the syntax of kubectl's --selector.
	LabelSelector      string `json:"labelSelector,omitempty"`
	AnnotationSelector string `json:"annotationSelector,omitempty"`
}

// ListPatchFiles returns the files that hold the patches.
func (s Settings) ListPatchFiles() (files []string) {
	for _, p := range s.Patches {
		if p.File != "" {
			files = append(files, p.File)
		}
	}
	return files
}

// prefixPaths returns a copy of the patch whose paths start with dir.
func (p Patch) prefixPaths(dir string) Patch {
	p.Pos.File = path.Join(dir, p.Pos.File)
	if p.File != "" {
		p.File = path.Join(dir, p.File)
	}

	p.Inline = slices.Clone(p.Inline)
	for i, document := range p.Inline {
		p.Inline[i] = prefixPositions(document, dir)
	}
	return p
}

// prefixPositions returns a copy of a value whose files start with dir.
func prefixPositions(v Value, dir string) Value {
	v.Pos.File = path.Join(dir, v.Pos.File)

	v.Items = slices.Clone(v.Items)
	for i, item := range v.Items {
		v.Items[i] = prefixPositions(item, dir)
	}

	v.Fields = slices.Clone(v.Fields)
	for i, f := range v.Fields {
		v.Fields[i].Pos.File = path.Join(dir, f.Pos.File)
		v.Fields[i].Value = prefixPositions(f.Value, dir)
	}
	return v
}
