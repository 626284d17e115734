package cue

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/split"
)

// Outliner tells what programs may read and which inputs they may take, without
// evaluating them. It keeps what they import from one to the next. It is not for
// concurrent use.
type Outliner struct {
	// Store, if set, keeps outlines between runs.
	Store split.Store

	kept *kept
}

// Outline outlines a program. Files count whatever their @if says.
func (x *Outliner) Outline(p lang.Program) (lang.Outline, error) {
	if x.Store == nil {
		outline, _, err := x.load(p)
		return outline, err
	}

	settings, err := json.Marshal(p.Settings)
	if err != nil {
		return lang.Outline{}, err
	}
	question := fmt.Sprintf("CUE outline %q %t %s", p.Entry, p.Tests, settings)

	var outline lang.Outline
	if answer, _, ok := x.Store.Recall(question); ok && json.Unmarshal(answer, &outline) == nil {
		return outline, nil
	}

	outline, reads, err := x.load(p)
	if err != nil {
		return outline, err
	}

	answer, err := json.Marshal(outline)
	if err == nil {
		x.Store.Remember(question, reads, answer)
	}
	return outline, err
}

func (x *Outliner) load(p lang.Program) (o lang.Outline, reads []lang.Read, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = diag.Errorf(diag.Position{File: p.Entry}, codeCrash, "the CUE loader failed: %v", r)
		}
		if err != nil {
			x.kept = nil // what a failure left behind is not known
		}
	}()
	if x.kept == nil {
		x.kept = newKept()
	}
	p.Inputs, p.Offers = nil, nil
	l := newLoader(p, x.kept)
	l.inputs.all = true
	if _, err := l.entry(); err != nil {
		return o, nil, err
	}

	o.Inputs = slices.Sorted(maps.Keys(l.inputs.known))
	o.Unused = l.listUnusedInputs()
	reads = l.reader.Reads()
	o.Files = lang.FilesOf(reads)
	return o, reads, nil
}
