package frontend

import (
	"slices"

	"github.com/writ-dev/writ/render"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/cue"
	"github.com/writ-dev/writ/lang/jsonnet"
	"github.com/writ-dev/writ/lang/split"
	"github.com/writ-dev/writ/lang/tool"
	"github.com/writ-dev/writ/lang/yaml"
	"github.com/writ-dev/writ/stdlib"
)

// Outliner tells what programs may read and which inputs they may take, without
// evaluating them. It is not for concurrent use.
type Outliner struct {
	// Store, if set, keeps the outlines of CUE programs between runs.
	Store split.Store

	cue     cue.Outliner
	jsonnet jsonnet.Outliner
}

// Outline outlines a program. A file of tests is one here.
func (x *Outliner) Outline(o render.Options) (lang.Outline, error) {
	outline, err := x.outlineProgram(o)
	if files := o.Settings.ListPatchFiles(); len(files) > 0 {
		outline.Files = slices.Concat(outline.Files, files)
		slices.Sort(outline.Files)
	}
	return outline, err
}

func (x *Outliner) outlineProgram(o render.Options) (lang.Outline, error) {
	language, err := o.SelectLanguage(lang.NewReader(lang.Program{FS: o.FS}))
	if err != nil {
		return lang.Outline{}, err
	}
	p := lang.Program{
		FS: o.FS, Entry: o.Entry, Library: stdlib.FS(), Tests: lang.IsTest(o.Entry),
		Inputs: o.Inputs, Offers: o.Offers, Settings: o.Settings,
	}
	switch language {
	case render.Helm:
		return x.outlineChart(o)
	case render.Kustomize:
		return tool.Kustomization{Dir: o.Entry, Overrides: o.Settings.Overrides}.Outline(lang.NewReader(p))
	case render.CUE:
		x.cue.Store = x.Store
		return x.cue.Outline(p)
	case render.Jsonnet:
		return x.jsonnet.Outline(p)
	}
	return yaml.Outline(p)
}
