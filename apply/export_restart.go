package apply

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render"
)

// ciphertextPrefix starts a value that SOPS has encrypted. It is not valid base64.
const ciphertextPrefix = "ENC["

// exportSecretVersions makes exported pod templates change with the Secret values that
// they read. An export has no live Secret to compare with, so a version is the value's
// ciphertext, or else a digest that is keyed with the seed. Without a seed, a value in
// clear has no version, and its Secret gets a warning.
func exportSecretVersions(b *render.Bundle, seed string) (_ *render.Bundle, warnings []string, err error) {
	values, err := indexSecretValues(b)
	if err != nil {
		return nil, nil, err
	}

	documents := slices.Clone(b.Documents)
	for i, d := range documents {
		if !restartsForValues(d.Object) {
			continue
		}

		digest, untracked := values.digestReads(d.Object, seed)
		documents[i].Object, err = setTemplateVersions(d.Object, digest)
		if err != nil {
			return nil, nil, err
		}

		for _, k := range untracked {
			warnings = append(warnings, fmt.Sprintf(
				"a change of %s will not restart its readers; encrypt it, or pass --seed-file with a secret of at least %d bytes", k, minSeed))
		}
	}

	slices.Sort(warnings)
	return b.WithDocuments(documents), slices.Compact(warnings), nil
}

// secretValues has the values of each Secret by key, in base64 or as ciphertext.
type secretValues map[object.Key]map[string]string

func indexSecretValues(b *render.Bundle) (secretValues, error) {
	exported, err := b.ExportCiphertext()
	if err != nil {
		return nil, err
	}

	values := secretValues{}
	for doc := range documentsOf(exported) {
		if !secret.Is(doc.Key()) {
			continue
		}

		folded, err := object.FromTree(secret.Fold(doc.Tree()))
		if err != nil {
			return nil, err
		}
		values[doc.Key()] = order.ReadData(folded)
	}
	return values, nil
}

// digestReads returns a digest of the values that a workload reads, and the Secrets whose
// values it cannot cover.
func (v secretValues) digestReads(workload object.Object, seed string) (digest string, untracked []object.Key) {
	var entries []string
	for _, r := range reference.ListDataSources(workload) {
		for key, value := range v[r.Target] {
			entry := r.Target.String() + " " + key + " " + value

			switch {
			case !r.ReadsKey(key):
			case strings.HasPrefix(value, ciphertextPrefix):
				entries = append(entries, entry)
			case len(seed) >= minSeed:
				mac := hmac.New(sha256.New, []byte(seed))
				mac.Write([]byte(entry))
				entries = append(entries, fmt.Sprintf("%x", mac.Sum(nil)))
			default:
				untracked = append(untracked, r.Target)
			}
		}
	}
	return digestLines(entries), untracked
}
