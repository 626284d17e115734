// Package render turns a directory of configuration into a Bundle: ordered,
// canonical documents with a digest, each remembering where it was written.
// After render everything is data.
//
// A document is any object in the program's result that has an apiVersion and
// a kind, however deeply nested; the items of a List are documents of their
// own, and so is what an Environment of Tanka has in its data. In YAML files there is
// nothing else, but for the project's policies. A null field means the same as no
// field. An equal document that is there twice, as in a list of all, counts once.
// Render never talks to a cluster and validates nothing but identity: see render/check.
package render

import (
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/split"
)

// Document is one API object and where it came from.
type Document struct {
	Object object.Object
	Origin Origin
	// Unplaced says that neither the document nor the project names the
	// object's namespace, which is the default one then.
	Unplaced bool
}

// Bundle is the result of rendering: documents sorted by apply order, then
// group, kind, namespace and name. Digest is "sha256:" and hex over the
// canonical documents only, so it is equal wherever the same documents are
// rendered; of the data of Secrets it covers the keys, and Secrets has the rest.
// Inputs are those that the program has.
type Bundle struct {
	Documents []Document
	Digest    string
	Inputs    map[string]string
	Reads     []lang.Read
	// InputUsage is that of a single program.
	InputUsage lang.InputUsage
	// Deleted has the objects of a single program that its patches delete.
	Deleted []DeletedObject
	// Pins are the clusters that Tanka environments name.
	Pins []ClusterPin
	// TankaEnvironments names the inline environments of one program, selected or not.
	TankaEnvironments []string
	// Charts are the Helm charts among the programs.
	Charts []RenderedChart
	// SecretInputs name the Inputs that may reach a Secret: all those of a program
	// that has one, unless AllOptions.ClassifyInputs has cleared them.
	SecretInputs []string
	// KnownSecretInputs name the inputs that AllOptions.ClassifyInputs has found in a
	// Secret, and that do not look public.
	KnownSecretInputs []string
	// SecretValues are what charts got from encrypted values and from the Secrets of a cluster. Output must hide them.
	SecretValues []string
	// Warnings name dropped and unused values.
	Warnings diag.List
	// DescribesRelease is copied from the project. Without it, another tool may deploy the documents.
	DescribesRelease bool
	// Kubernetes has the project's settings for that target, or is nil.
	Kubernetes *Kubernetes
	// Unprotected is the result of [Project.FindUnprotected] for the bundle's environment.
	Unprotected Unprotected
	// Siblings names the releases of the project's other environments.
	Siblings []string
	// Split tells how a single CUE program was evaluated, if it could have been in parts.
	Split *split.Summary
}

// RenderedChart says for which Kubernetes a chart was rendered.
type RenderedChart struct {
	// Name is the chart's directory or archive, or its name in its repository.
	Name string
	// KubeVersion is empty for Helm's default.
	KubeVersion string
	lang.ChartNeeds
	// Objects are the chart's documents.
	Objects []object.Key `json:",omitempty"`
}

// WithDocuments returns a copy with documents that are derived from b's, in apply
// order. The Digest stays that of the sources.
func (b *Bundle) WithDocuments(documents []Document) *Bundle {
	derived := *b
	derived.Documents = order(documents)
	return &derived
}

// ReplaceDocuments is like WithDocuments, but the Digest is that of the new documents.
func (b *Bundle) ReplaceDocuments(documents []Document) *Bundle {
	replaced := b.WithDocuments(documents)
	replaced.Digest = digest(replaced.Documents)
	return replaced
}

// Origin maps the fields of a document to source positions.
type Origin struct {
	// Pos is where the document itself starts.
	Pos diag.Position
	// Path is where the document is in the program's value.
	Path string
	// Written is a workload as it was before [Bundle.WithDefaults]. It is zero until then.
	Written object.Object

	value *originValue
}

// originValue is an evaluated tree. One that comes from the cache is unpacked
// when it is first asked for: most often nobody asks.
type originValue struct {
	once   sync.Once
	packed []byte
	value  lang.Value
	// hasBytes is HasBytes of the value.
	hasBytes bool
	// added has the list items that patches have added to the value.
	added []AddedItem
}

// NewOrigin is the origin of a document that is v, at path in the program's
// value.
func NewOrigin(pos diag.Position, path string, v lang.Value) Origin {
	return Origin{Pos: pos, Path: path, value: &originValue{value: v, hasBytes: v.HasBytes()}}
}

// Value returns the evaluated tree with the position of every field. The zero
// Origin's is null.
func (o Origin) Value() lang.Value {
	if o.value == nil {
		return lang.Value{}
	}
	o.value.once.Do(func() {
		if o.value.packed != nil {
			// A checksum was right: only a fault in Writ makes this fail, and
			// then positions are missing.
			o.value.value, _ = lang.ParseBinary(o.value.packed)
		}
	})
	return o.value.value
}

// HasBytes is Value().HasBytes(), but does not unpack a cached value.
func (o Origin) HasBytes() bool {
	return o.value != nil && o.value.hasBytes
}

// FromObjects is a bundle of documents that come from no sources at hand, such
// as those that were applied before.
func FromObjects(objects []object.Object) *Bundle {
	docs := make([]Document, len(objects))
	for i, o := range objects {
		docs[i] = Document{Object: o}
	}
	docs = order(docs)
	return &Bundle{Documents: docs, Digest: digest(docs)}
}

// Secrets is the canonical text of all Secrets, empty when there are none. It is
// for comparing bundles, and neither to be shown nor kept, not even as a digest that
// is quick to compute.
func (b *Bundle) Secrets() []byte {
	var text []byte
	for _, d := range b.Documents {
		if api.Secret.Is(d.Object) {
			text = append(append(text, d.Object.JSON()...), '\n')
		}
	}
	return text
}

// Find returns the document with the given key.
func (b *Bundle) Find(k object.Key) (Document, bool) {
	for _, d := range b.Documents {
		if d.Object.Key() == k {
			return d, true
		}
	}
	return Document{}, false
}
