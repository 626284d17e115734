package rendertest

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/internal/catalog"
	"github.com/writ-dev/writ/render/test"
)

// Document is one document of a [Bundle], with assertions that report to the bundle's
// test.
type Document struct {
	// Document is the rendered object and its source positions.
	render.Document
	t      testing.TB
	bundle *Bundle
}

// Match checks that the document contains want, which must marshal to a JSON object.
// Objects in the document may have additional fields, but lists are compared in full. A
// null (nil) value asserts that the field is absent; it fails the test if the document
// could never have that field.
func (d *Document) Match(want any) {
	d.t.Helper()
	d.compare("", d.tree(), want, true)
	for _, path := range catalog.ListNulls(d.encode(want)) {
		d.checkPath(path)
	}
}

// checkPath fails the test if the document could never have a field at path.
func (d *Document) checkPath(path string) {
	d.t.Helper()
	if p := d.bundle.loadAbsence().CheckPath(d.Document, path); p != nil {
		d.t.Errorf("%s: %s; %s", d.Object.Key(), p.Message, p.Hint)
	}
}

// Equal checks that the document equals want, marshaled as JSON, and has no additional
// fields.
func (d *Document) Equal(want any) {
	d.t.Helper()
	d.compare("", d.tree(), want, false)
}

// Field checks that the value at path equals want, marshaled as JSON. A path looks like
// ".spec.template.spec.containers[name=web].image"; see [render.Origin.Field]. A nil
// want asserts that the field is absent; it fails the test if the document could never
// have that field.
func (d *Document) Field(path string, want any) {
	d.t.Helper()
	path = lang.WrittenPath(path)
	got, ok := render.Lookup(d.tree(), path)
	switch {
	case !ok && want == nil:
		d.checkPath(path)
	case !ok:
		d.fail(path, fmt.Sprintf("is missing, want %s", d.encode(want).AppendJSON(nil)), "")
	case want == nil:
		d.fail(path, fmt.Sprintf("is %s, want none", got.AppendJSON(nil)), "")
	default:
		d.compare(path, got, want, false)
	}
}

// Decode unmarshals the document into a Go value, such as an *appsv1.Deployment. It
// stops the test if decoding fails or the document has a field that the value lacks.
func (d *Document) Decode(into any) {
	d.t.Helper()
	decoder := json.NewDecoder(strings.NewReader(string(d.Object.JSON())))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		d.t.Fatalf("decode %s into a %T: %s", d.Object.Key(), into, err)
	}
}

func (d *Document) tree() lang.Value {
	d.t.Helper()
	v, err := lang.ParseJSON("", d.Object.JSON())
	if err != nil {
		d.t.Fatalf("read %s: %s", d.Object.Key(), err)
	}
	return v
}

func (d *Document) encode(want any) lang.Value {
	d.t.Helper()
	text, err := json.Marshal(want)
	if err == nil {
		var v lang.Value
		if v, err = lang.ParseJSON("", text); err == nil {
			return v
		}
	}
	d.t.Fatalf("encode the expected value of %s: %s", d.Object.Key(), err)
	return lang.Value{}
}

func (d *Document) compare(path string, got lang.Value, want any, partial bool) {
	d.t.Helper()
	c := test.Compare(got, d.encode(want), partial)
	for _, x := range c.Differences {
		d.fail(path+x.Path, x.Text, x.Lines)
	}
	if c.More > 0 {
		d.t.Errorf("%s: and %d more differences", d.Object.Key(), c.More)
	}
}

// fail reports one field, and where it is written.
func (d *Document) fail(path, text, lines string) {
	d.t.Helper()
	if lines != "" {
		text += "\n" + lines
	}
	if at := d.Origin.Field(path); at.IsValid() {
		text += fmt.Sprintf("\n\t%s: written here", locate.From(d.bundle.root)(at))
	}
	d.t.Errorf("%s: %s %s", d.Object.Key(), path, text)
}
