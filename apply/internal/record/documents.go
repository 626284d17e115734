package record

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// maxDocuments bounds the documents of a release when unpacked, in bytes.
const maxDocuments = 64 << 20

// inputsRedacted in the gzip header of a record's documents says that its inputs
// passed through Bundle.PublicInputs. Older records hide an input only if it
// equals a whole Secret value.
const inputsRedacted = "inputs redacted"

// Redact returns a document as a Release stores it: the values of Secrets
// are blank, since only the names of their keys matter later.
func Redact(k object.Key, doc map[string]any) map[string]any {
	if !secret.Is(k) {
		return doc
	}
	return secret.Hide(secret.Fold(doc), func(string) string { return "" })
}

// Pack encodes the documents for a Release.
func Pack(documents []object.Object, origins Origins) ([]byte, error) {
	docs := make([]map[string]any, len(documents))
	for i, d := range documents {
		docs[i] = Redact(d.Key(), d.Tree())
	}
	text, err := object.Marshal(docs)
	if err != nil {
		return nil, err
	}
	if len(text) > maxDocuments {
		return nil, fmt.Errorf("the documents total %d bytes, and the limit for a release is %d; split the release", len(text), maxDocuments)
	}
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	w.Comment = inputsRedacted
	if w.Extra, err = origins.encode(); err != nil {
		return nil, err
	}
	if _, err := w.Write(text); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

// Unpack decodes the result of Pack.
func Unpack(packed []byte) ([]object.Object, error) {
	if len(packed) == 0 {
		return nil, nil
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, fmt.Errorf("unpack documents: %w", err)
	}
	text, err := io.ReadAll(io.LimitReader(r, maxDocuments+1))
	if err != nil {
		return nil, fmt.Errorf("unpack documents: %w", err)
	}
	if len(text) > maxDocuments {
		return nil, fmt.Errorf("unpack documents: more than %d bytes", maxDocuments)
	}
	var docs []object.Object
	if err := json.Unmarshal(text, &docs); err != nil {
		return nil, fmt.Errorf("unpack documents: %w", err)
	}
	return docs, nil
}

// HasPublicInputs reports whether a record's inputs are redacted, or it has no Secret.
func HasPublicInputs(a api.Application) bool {
	if _, split := parseChunkIndex(a.Documents); split {
		return true
	}
	if r, err := gzip.NewReader(bytes.NewReader(a.Documents)); err == nil && r.Comment == inputsRedacted {
		return true
	}

	docs, err := Unpack(a.Documents)
	return err == nil && len(a.Documents) > 0 && !slices.ContainsFunc(docs, api.Secret.Is)
}

// DigestDocument identifies a document as a record stores it.
func DigestDocument(doc object.Object) string {
	text, _ := object.Marshal(Redact(doc.Key(), doc.Tree())) // it was decoded from JSON
	sum := sha256.Sum256(text)
	return base64.RawURLEncoding.EncodeToString(sum[:20])
}
