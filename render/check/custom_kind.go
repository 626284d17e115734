package check

import (
	"sync"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/structural"
)

// customKind is a kind that a CRD defines. The CRD is parsed when a document needs it.
type customKind struct {
	customName
	crd    object.Object
	digest string

	once       sync.Once
	definition *structural.Definition
	problems   []api.Problem
}

type customName struct{ Group, Kind string }

func (c *Cache) readCRD(crd object.Object) *customKind {
	digest := c.digest(crd)
	return c.crds.Ensure(digest, func() *customKind {
		k := &customKind{crd: crd, digest: digest}
		question := "kind " + digest
		if _, ok := load(c, question, &k.customName); !ok {
			k.customName = readCustomName(crd)
			save(c, question, k.customName, nil)
		}
		return k
	})
}

func readCustomName(crd object.Object) customName {
	var head struct {
		Spec struct {
			Group string `json:"group"`
			Names struct {
				Kind string `json:"kind"`
			} `json:"names"`
		} `json:"spec"`
	}

	_ = object.Decode(crd.JSON(), &head) // a CRD without these defines nothing
	return customName{head.Spec.Group, head.Spec.Names.Kind}
}

// parse returns the CRD and its problems. If it is known to be valid, each of its rules is
// compiled only when a document first needs it.
func (k *customKind) parse(isValid bool) (*structural.Definition, []api.Problem) {
	k.once.Do(func() {
		if isValid {
			k.definition = structural.ParseValidDefinition(k.crd.Tree())
		} else {
			k.definition, k.problems = structural.ParseDefinition(k.crd.Tree())
		}
	})
	return k.definition, k.problems
}
