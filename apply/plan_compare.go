package apply

import (
	"bytes"
	"cmp"
	"runtime"
	"sync"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
)

// comparison is how a document, its previous version and the live object differ.
// It is zero unless the release holds the object and has the previous version.
type comparison struct {
	// drift includes defaults and ignored fields.
	drift []Drift
	// repeated says that the document equals its previous version.
	repeated bool
	// inEffect is the result of isInEffect for sent. It is false unless repeated.
	inEffect bool
	sent     object.Object
}

// compareDocuments calls compareDocument for all items, on all CPUs.
func (p *planner) compareDocuments(items []*item) error {
	errs := make([]error, len(items))
	workers := min(runtime.GOMAXPROCS(0), len(items))
	var wg sync.WaitGroup
	for first := range workers {
		wg.Go(func() {
			for i := first; i < len(items); i += workers {
				errs[i] = p.compareDocument(items[i])
			}
		})
	}
	wg.Wait()
	return cmp.Or(errs...)
}

// compareDocument sets an item's Object, Base and comparison. It neither reads the
// cluster nor modifies p.
func (p *planner) compareDocument(it *item) (err error) {
	sent := prepareTree(it.kind, it.Key, it.doc.Tree())
	if it.Object, err = object.FromTree(sent); err != nil || it.live.IsZero() {
		return err
	}
	live := it.live.Tree()
	content := own(it.kind, live)
	if it.Base, err = p.base(it.live, content); err != nil || it.previous.IsZero() || !p.release.Holds(it.live) {
		return err
	}
	c, previous := &it.comparison, sent
	if c.repeated = bytes.Equal(it.Object.JSON(), it.previous.JSON()); !c.repeated {
		previous = it.previous.Tree()
		c.repeated = diff.Identical(record.Redact(it.Key, it.doc.Tree()), previous)
		previous = own(it.kind, previous)
	}
	c.sent, c.inEffect = it.Object, c.repeated && isInEffect(sent, live, content)
	if it.previous.APIVersion() == it.doc.APIVersion() {
		api.WithoutJobLabels(live) // content shares its spec
		c.drift = classifyDrift(it.Key, diff.Compare(it.kind, previous, content), live)
	}
	return nil
}
