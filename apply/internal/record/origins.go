package record

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"

	"github.com/writ-dev/writ/cluster/api"
)

// Origins are the source positions of a revision, which a rollback restores. They are in
// the gzip header of its documents, which older servers and clients pass over.
type Origins struct {
	// Objects is keyed by the text of an object's key.
	Objects map[string]string `json:"objects,omitempty"`
	// Alerts is api.ReleaseSpec.AlertOrigins.
	Alerts map[string]string `json:"alerts,omitempty"`
}

// originsField is the ID of the header's subfield, which its length follows.
const originsField = "WO"

const subfieldHeader = len(originsField) + 2

// encode returns nil if the header has no room, which takes about ten thousand objects.
func (o Origins) encode() ([]byte, error) {
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.DefaultCompression)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(json.NewEncoder(w).Encode(o), w.Close()); err != nil || packed.Len() > math.MaxUint16-subfieldHeader {
		return nil, err
	}

	header := binary.LittleEndian.AppendUint16([]byte(originsField), uint16(packed.Len()))
	return append(header, packed.Bytes()...), nil
}

// LoadOrigins returns the positions that a revision has stored, if any.
func LoadOrigins(ctx context.Context, c api.Client, revision *api.ReleaseRevision) (o Origins, _ error) {
	packed, err := loadPacked(ctx, c, revision.Namespace, revision.Spec.Release, revision.Spec.Documents)
	if err != nil {
		return o, err
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil || len(r.Extra) < subfieldHeader || !bytes.HasPrefix(r.Extra, []byte(originsField)) {
		return o, err
	}

	if err := json.NewDecoder(flate.NewReader(bytes.NewReader(r.Extra[subfieldHeader:]))).Decode(&o); err != nil {
		return o, fmt.Errorf("read the source positions of %s: %w", revision.Name, err)
	}
	return o, nil
}
