package render

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/sops"
)

// DecryptOptions say where SOPS files and their keys are.
type DecryptOptions struct {
	// FS and Overlay are those that the bundle was rendered from.
	FS      fs.FS
	Overlay map[string][]byte
	// AgeKeys, unless nil, are the only private keys that sops can use, and it is
	// confined (see package confine). With nil, it has the user's environment and key files.
	AgeKeys []string
}

// IsEncrypted reports whether d is a Secret with values that need Bundle.Decrypt.
func (d Document) IsEncrypted() bool { return len(listEncrypted(d)) > 0 }

// encryptedValue is one key of a Secret.
type encryptedValue struct {
	key string
	sops.Placeholder
}

func listEncrypted(d Document) (values []encryptedValue) {
	if !api.Secret.Is(d.Object) || !bytes.Contains(d.Object.JSON(), []byte(sops.Prefix)) {
		return nil
	}
	v, _ := lang.ParseJSON("", d.Object.JSON()) // canonical JSON
	stringData, _ := v.Field("stringData")
	for _, f := range stringData.Fields {
		if p, ok := sops.ParsePlaceholder(f.Value.Text); ok {
			values = append(values, encryptedValue{f.Name, p})
		}
	}
	return values
}

// CheckDecrypted returns an error if a Secret still has encrypted values.
func (b *Bundle) CheckDecrypted() error {
	i := slices.IndexFunc(b.Documents, Document.IsEncrypted)
	if i < 0 {
		return nil
	}
	d := b.Documents[i]
	return diag.List{{Code: codeCiphertext, Pos: d.Origin.Pos, Object: d.Object.Key().String(), Message: "is still encrypted by SOPS", Hint: "call Decrypt before planning"}}
}

// Decrypt returns a copy with the plaintext of all SOPS-encrypted Secret values, which
// must not be cached or printed. It runs sops once for each file that they come from,
// and not at all if there is none. The Digest stays the same.
func (b *Bundle) Decrypt(ctx context.Context, o DecryptOptions) (*Bundle, error) {
	if b.CheckDecrypted() == nil {
		return b, nil
	}
	files, decrypted := findSOPSFiles(b.Reads, o), map[*sops.File]map[string]string{}
	return b.mapEncrypted(func(d Document, v encryptedValue) (_ string, err error) {
		fail := func(message, hint string) error {
			return diag.List{{Code: codeCiphertext, Pos: d.Origin.Pos, Object: d.Object.Key().String(), Message: fmt.Sprintf("key %q %s", v.key, message), Hint: hint}}
		}
		file := findSource(files, v)
		if file == nil {
			return "", diag.List{b.describeMissingSource(d, v, o)}
		}
		if decrypted[file] == nil {
			if decrypted[file], err = file.Decrypt(ctx, o.AgeKeys); err != nil {
				return "", err
			}
		}
		text, ok := decrypted[file][v.Ciphertext]
		if !ok {
			return "", fail("is missing or altered in what sops prints for "+file.Name, "store the value in base64 under data, in a file with one document")
		}
		if !v.Base64 {
			return base64.StdEncoding.EncodeToString([]byte(text)), nil
		}
		data, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return "", fail("is under data, but its plaintext is not base64", "move it to stringData")
		}
		return base64.StdEncoding.EncodeToString(data), nil
	})
}

// CheckCharts returns an error if a chart has values that only a plan can supply.
func (b *Bundle) CheckCharts() error {
	for _, chart := range b.Charts {
		if chart.HasUnknowns {
			return diag.List{{
				Code: "TOOL004", Message: "the chart " + chart.Name + " generates values or has encrypted ones, so only 'writ plan' and 'writ apply' can complete it",
				Hint: "to print or convert it, set those in plain values, or name an existing Secret there; 'writ diff' shows them as " + lang.Unknown,
			}}
		}
	}
	return nil
}

// DecryptValues returns the plaintexts of all SOPS files that b was rendered from, by their ciphertexts.
// findKeys, unless it is nil, supplies o.AgeKeys if there are any.
func (b *Bundle) DecryptValues(ctx context.Context, o DecryptOptions, findKeys func() ([]string, error)) (plaintexts map[string]string, err error) {
	plaintexts = map[string]string{}
	for _, file := range findSOPSFiles(b.Reads, o) {
		if findKeys != nil {
			if o.AgeKeys, err = findKeys(); err != nil {
				return nil, err
			}
		}

		decrypted, err := file.Decrypt(ctx, o.AgeKeys)
		if err != nil {
			return nil, err
		}
		maps.Copy(plaintexts, decrypted)
	}
	return plaintexts, nil
}

// CheckDecryptable returns an error for each Secret that Decrypt would reject whatever
// the keys are. It needs no keys, and does not run sops.
func (b *Bundle) CheckDecryptable(o DecryptOptions) error {
	if b.CheckDecrypted() == nil {
		return nil
	}
	files := findSOPSFiles(b.Reads, o)
	var problems diag.List
	for _, d := range b.Documents {
		values := listEncrypted(d)
		if i := slices.IndexFunc(values, func(v encryptedValue) bool { return findSource(files, v) == nil }); i >= 0 {
			problems = append(problems, b.describeMissingSource(d, values[i], o))
		}
	}
	return problems.Err()
}

func findSource(files []*sops.File, v encryptedValue) *sops.File {
	if i := slices.IndexFunc(files, func(f *sops.File) bool { return f.Has(v.Ciphertext) }); i >= 0 {
		return files[i]
	}
	return nil
}

// describeMissingSource explains a value that is in no file which Decrypt can read.
func (b *Bundle) describeMissingSource(d Document, v encryptedValue, o DecryptOptions) diag.Diagnostic {
	out := diag.Diagnostic{
		Code: codeCiphertext, Pos: d.Origin.Pos, Object: d.Object.Key().String(),
		Message: fmt.Sprintf("key %q is encrypted, but no SOPS file that the project reads has its value", v.key),
		Hint:    "use the .yaml or .json file that sops wrote, not a copy of the value or rendered output",
	}
	for _, name := range lang.FilesOf(b.Reads) {
		data, _ := lang.ReadSource(o.FS, name) // an unreadable file is not the source
		if sops.DetectFormat(name) == "" && bytes.Contains(data, []byte(v.Ciphertext)) && sops.IsFile(string(data)) {
			out.Pos = diag.Position{File: name}
			out.Message = fmt.Sprintf("key %q cannot be decrypted: only .yaml, .yml and .json files of SOPS are supported", v.key)
			out.Hint = "put the values in a Secret manifest, and run: " + encryptCommand
		}
	}
	return out
}

// ExportCiphertext returns a copy for other tools to apply. Encrypted values are under
// data, where API servers reject them as invalid base64 instead of storing them.
func (b *Bundle) ExportCiphertext() (*Bundle, error) {
	return b.mapEncrypted(func(_ Document, v encryptedValue) (string, error) { return v.Ciphertext, nil })
}

// mapEncrypted returns a copy in which each placeholder is replaced by a value under data.
func (b *Bundle) mapEncrypted(replace func(Document, encryptedValue) (string, error)) (*Bundle, error) {
	out := *b
	out.Documents = slices.Clone(b.Documents)
	for i, d := range b.Documents {
		values := listEncrypted(d)
		if len(values) == 0 {
			continue
		}
		secret, _ := lang.ParseJSON("", d.Object.JSON()) // canonical JSON
		data, _ := secret.Field("data")
		stringData, _ := secret.Field("stringData")
		data.Kind = lang.Object
		for _, v := range values {
			text, err := replace(d, v)
			if err != nil {
				return nil, err
			}
			data, stringData = data.With(v.key, lang.Value{Kind: lang.String, Text: text}), stringData.Without(v.key)
		}
		if secret = secret.With("data", data).Without("stringData"); len(stringData.Fields) > 0 {
			secret = secret.With("stringData", stringData)
		}
		out.Documents[i].Object = object.Known(encode(secret), d.Object.APIVersion(), d.Object.Key())
	}
	return &out, nil
}

func findSOPSFiles(reads []lang.Read, o DecryptOptions) (files []*sops.File) {
	for _, r := range reads {
		if sops.DetectFormat(r.File) == "" {
			continue
		}
		data, ok := o.Overlay[r.File]
		if !ok {
			data, _ = lang.ReadSource(o.FS, r.File) // reads include files that do not exist
		}
		if f := sops.ParseFile(r.File, data); f != nil {
			files = append(files, f)
		}
	}
	return files
}
