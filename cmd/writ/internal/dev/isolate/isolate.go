// Package isolate turns the documents of an environment into those of a copy that can run
// beside it: in one namespace of its own, with hosts of its own, and without the environment's
// data or credentials.
//
// It is pure. What would lead back to the environment is redirected to the copy, left out with a
// note, or an error that names the entry of copies.share which allows it.
package isolate

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

const (
	// Label has the name of the copy, on its namespace and on its objects. It has no prefix,
	// because only the cluster itself may set labels of writ.dev.
	Label = "writ-copy"
	// Code is that of all diagnostics about copies.
	Code = "COPY"
)

// Options describe a copy.
type Options struct {
	// Name is a DNS label.
	Name string
	// Namespace is the copy's, which the programs were rendered for. Source is the environment's.
	// They are equal if the environment has no namespace, and the copy is a guest in the context's.
	Namespace, Source string
	Settings          render.Copies
	// Providers are those of the environment that Settings shares.
	Providers []render.Provider
	// Unpublished leaves out all routes, and makes Services internal.
	Unpublished bool
}

// Copy is the result of Derive.
type Copy struct {
	Bundle *render.Bundle
	// Published has the documents as they would be without Options.Unpublished.
	Published []render.Document
	// NamespaceLabels are those of the environment's namespace that the copy's needs too.
	NamespaceLabels map[string]string
	// Borrowed names the shared Secrets that are no documents. The caller reads them from Source.
	Borrowed []string
	// Notes say what differs from the environment, and Warnings what may not work.
	Notes, Warnings []string

	addresses *addresses
}

// item is a document that is being changed.
type item struct {
	render.Document
	// key has the namespace that the document has in the environment, or the copy's for Source.
	key  object.Key
	tree map[string]any
	root reference.Node
}

func newItem(d render.Document) *item {
	tree := d.Object.Tree()
	return &item{Document: d, key: d.Object.Key(), tree: tree, root: reference.Node{Value: tree}}
}

func (it *item) is(k api.Kind) bool { return it.key.Group == k.Group && it.key.Kind == k.Kind }

func (it *item) String() string { return it.key.Kind + "/" + it.key.Name }

// deriver holds the state of one call of Derive.
type deriver struct {
	Options
	Copy
	inventory *inventory
	items     []*item
	// aliases are the Services that stand for shared ones, by name.
	aliases map[string]render.Document
	// externalHosts are the web hosts that the copy may reach.
	externalHosts []string
	errs          diag.List
}

// Derive returns the copy of a bundle. narrow chooses the documents that it needs.
func Derive(b *render.Bundle, o Options, narrow func(*render.Bundle) (*render.Bundle, error)) (*Copy, error) {
	o.Settings.Share = slices.Concat(o.Settings.Share, listProviderEntries(o.Providers, o.Source))
	x := newDeriver(b, o)
	gathered, err := x.gather(b)
	if err != nil {
		return nil, err
	}
	narrowed, err := narrow(gathered)
	if err != nil {
		return nil, err
	}

	x.NamespaceLabels = x.readNamespaceLabels(b)
	for _, d := range narrowed.Documents {
		x.items = append(x.items, newItem(d))
	}

	x.dropUncopyable()
	x.addresses = x.mapAddresses(b.Documents)
	x.guardCredentials()
	x.checkMerging()
	x.suspendSchedules()
	for _, it := range x.items {
		x.guardAccess(it)
		x.warnOfMissing(it)
		x.releaseExclusive(it)
		x.rewriteAddresses(it)
	}
	if len(x.externalHosts) > 0 {
		slices.Sort(x.externalHosts)
		x.notef("the copy reaches the same web hosts as the environment: %s", strings.Join(slices.Compact(x.externalHosts), ", "))
	}

	x.Published = x.finishDocuments()
	documents := x.Published
	if o.Unpublished {
		x.unpublish()
		documents = x.finishDocuments()
	}
	if len(x.errs) > 0 {
		return nil, x.errs
	}

	x.Bundle = narrowed.ReplaceDocuments(documents)
	x.Bundle.Kubernetes = x.adaptSettings(b.Kubernetes)
	return &x.Copy, nil
}

func newDeriver(b *render.Bundle, o Options) *deriver {
	return &deriver{Options: o, inventory: buildInventory(b.Documents, o), aliases: map[string]render.Document{}}
}

// Gather returns the bundle that Derive narrows. In it, the documents that name the
// environment's namespace have joined those that name none.
func Gather(b *render.Bundle, o Options) (*render.Bundle, error) { return newDeriver(b, o).gather(b) }

func (x *deriver) gather(b *render.Bundle) (*render.Bundle, error) {
	isSource := func(namespace string) bool { return namespace == x.Source }
	mention := fmt.Appendf(nil, `"namespace":%q`, x.Source)

	documents := slices.Clone(b.Documents)
	for i, d := range documents {
		if d.Object.Namespace() == "" || !bytes.Contains(d.Object.JSON(), mention) {
			continue
		}

		it := newItem(d)
		x.moveDocument(it, isSource)
		moved, err := object.FromTree(it.tree)
		if err != nil {
			return nil, err
		}
		documents[i].Object = moved
	}

	documents, err := render.Unite(documents)
	return b.WithDocuments(documents), err
}

// finishDocuments moves all documents to the copy's namespace, and labels them.
func (x *deriver) finishDocuments() (documents []render.Document) {
	seen := map[object.Key]*item{}
	for _, it := range x.items {
		if it.key.Namespace == "" {
			documents = append(documents, it.Document)
			continue
		}

		x.moveDocument(it, x.inventory.hasNamespace)
		x.labelDocument(it)
		o, err := object.FromTree(it.tree)
		if err != nil {
			x.reject(it, "", err.Error(), "")
			continue
		}

		first := seen[o.Key()]
		switch {
		case first == nil:
			seen[o.Key()] = it
			documents = append(documents, render.Document{Object: o, Origin: it.Origin})
		case !isSameTree(first.tree, o) || !slices.Contains(mergeableKinds, it.key.Kind):
			x.rejectTwice(it, it.String(), first.key.Namespace)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(x.aliases)) {
		documents = append(documents, x.aliases[name])
	}
	return documents
}

func isSameTree(tree map[string]any, o object.Object) bool {
	other, err := object.FromTree(tree)
	return err == nil && bytes.Equal(other.JSON(), o.JSON())
}

func (x *deriver) labelDocument(it *item) {
	holders := append(it.root.Find("spec.volumeClaimTemplates.metadata"), it.root.Get("metadata"))
	for _, metadata := range holders {
		metadata.EnsureMap("labels").SetText(Label, x.Name)
	}
}

// findOriginal returns the namespace that a document of the given one has in the environment.
func (x *deriver) findOriginal(namespace string) string {
	if namespace == x.Namespace {
		return x.Source
	}
	return namespace
}

func (x *deriver) reject(it *item, path, message, hint string) {
	d := diag.Diagnostic{Code: Code, Pos: it.Origin.Field(path), Object: it.String(), Message: message, Hint: hint}
	if !slices.ContainsFunc(x.errs, func(other diag.Diagnostic) bool { return other.Error() == d.Error() }) {
		x.errs = append(x.errs, d)
	}
}

// require reports whether the project shares an entry, and rejects the document if not.
func (x *deriver) require(entry string, it *item, path, consequence string) bool {
	if x.Settings.Shares(entry) {
		return true
	}

	// Entries are patterns, so host/* would also share every named host and private address.
	literal := strings.ReplaceAll(entry, "*", `\*`)
	hint := fmt.Sprintf("if all copies may have that, add %s to copies.share in %s; otherwise copy an environment without it", literal, render.ProjectFile)
	x.reject(it, path, "the copy would "+consequence, hint)
	return false
}

func (x *deriver) notef(format string, args ...any) {
	x.Notes = append(x.Notes, fmt.Sprintf(format, args...))
}

func (x *deriver) warnf(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(x.Warnings, text) {
		x.Warnings = append(x.Warnings, text)
	}
}

// drop leaves out the documents for which findReason has one, with a note for each reason.
func (x *deriver) drop(findReason func(*item) string) {
	dropped := map[string][]string{}
	x.items = slices.DeleteFunc(x.items, func(it *item) bool {
		reason := findReason(it)
		if reason != "" {
			dropped[reason] = append(dropped[reason], it.String())
		}
		return reason != ""
	})

	for _, reason := range slices.Sorted(maps.Keys(dropped)) {
		x.notef("left out, because %s: %s", reason, strings.Join(dropped[reason], ", "))
	}
}
