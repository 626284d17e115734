package store

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/writ-dev/writ/cluster/object"
)

// written is the object that a checked mutation writes at revision.
func (m Mutation) written(revision uint64) (object.Object, error) {
	b, err := object.Splice(m.Object, strconv.FormatUint(revision, 10))
	if err != nil {
		return object.Object{}, err
	}
	return object.Stored(b, m.Key)
}

// stamp parses doc with its metadata.resourceVersion set to revision and
// checks that it is the object that k names.
func stamp(k object.Key, doc []byte, revision uint64) (object.Object, error) {
	version := strconv.FormatUint(revision, 10)
	b, err := object.Splice(doc, version)
	if err != nil {
		return object.Object{}, err
	}
	o, err := object.Parse(b)
	if err != nil {
		return object.Object{}, err
	}
	if o.Key() != k {
		return object.Object{}, fmt.Errorf("the document is %s", o.Key())
	}
	// The splice and encoding/json could only disagree about a document with
	// duplicate or oddly-cased members, which nobody may store.
	if o.Meta().ResourceVersion != version {
		return object.Object{}, errors.New("the document has duplicate metadata keys")
	}
	return o, nil
}
