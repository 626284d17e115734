package sops

import (
	"bytes"
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/yaml"
)

// File is a SOPS-encrypted YAML or JSON file.
type File struct {
	Name      string
	data      []byte
	documents []lang.Value
}

// DetectFormat returns the sops input type of a file, or "" if it is unsupported.
func DetectFormat(name string) string {
	return map[string]string{".yaml": "yaml", ".yml": "yaml", ".json": "json"}[path.Ext(name)]
}

// HasMetadata reports whether v is the top level of a SOPS file.
func HasMetadata(v lang.Value) bool {
	metadata, _ := v.Field("sops")
	_, ok := metadata.Field("mac")
	return ok
}

// ParseFile returns nil if data is not a SOPS file.
func ParseFile(name string, data []byte) *File {
	if !bytes.Contains(data, []byte(Prefix)) {
		return nil
	}
	documents, err := parseDocuments(DetectFormat(name), data)
	if err != nil || len(documents) == 0 || !HasMetadata(documents[0]) {
		return nil
	}
	return &File{name, data, documents}
}

func parseDocuments(format string, data []byte) ([]lang.Value, error) {
	parse := yaml.Parse
	if format == "json" {
		parse = lang.ParseJSONStream
	}
	documents, err := parse("", data)
	return slices.DeleteFunc(documents, func(v lang.Value) bool { return v.Kind == lang.Null }), err
}

// Has reports whether the file has a ciphertext.
func (f *File) Has(ciphertext string) bool { return bytes.Contains(f.data, []byte(ciphertext)) }

// listRecipients returns the public age keys that the file is encrypted for.
func (f *File) listRecipients() (recipients []string) {
	metadata, _ := f.documents[0].Field("sops")
	for at, v := range metadata.All() {
		if strings.HasSuffix(at, ".recipient") {
			recipients = append(recipients, v.Text)
		}
	}
	return recipients
}

// findOtherKeyType returns a metadata field that lists keys other than age, or "".
func (f *File) findOtherKeyType() string {
	for _, document := range f.documents {
		for _, top := range document.Fields {
			if !strings.EqualFold(top.Name, "sops") { // as encoding/json matches it
				continue
			}
			if name := findOtherKeys(top.Value); name != "" {
				return name
			}
		}
	}
	return ""
}

// findOtherKeys is findOtherKeyType for one document's metadata, or for a key group.
func findOtherKeys(keys lang.Value) string {
	for _, field := range keys.Fields {
		if field.Name == "age" || len(field.Value.Items)+len(field.Value.Fields) == 0 {
			continue
		}
		if field.Name != "key_groups" || field.Value.Kind != lang.List {
			return field.Name
		}

		for _, group := range field.Value.Items {
			if group.Kind != lang.Object {
				return field.Name
			}
			if name := findOtherKeys(group); name != "" {
				return name
			}
		}
	}
	return ""
}

// Decrypt verifies the file's MAC and returns the plaintext of each value by its
// ciphertext. If ageKeys is nil, sops finds the user's keys. Otherwise it can use no others.
func (f *File) Decrypt(ctx context.Context, ageKeys []string) (map[string]string, error) {
	format := "json" // which preserves all whitespace, but holds only one document
	if len(f.documents) > 1 {
		format = "yaml"
	}
	output, err := f.runSops(ctx, format, ageKeys)
	if err != nil {
		return nil, err
	}
	plain, err := parseDocuments(format, output)
	if err != nil || len(plain) != len(f.documents) { // the parser's message could quote plaintext
		return nil, f.newError(codeFailed, errors.New("the output of sops cannot be parsed"), "put each document in a file of its own")
	}
	plaintexts := map[string]string{}
	for i, document := range f.documents {
		matchValues(document, plain[i], plaintexts)
	}
	return plaintexts, nil
}

// matchValues pairs the ciphertexts in encrypted with the strings at the same paths in
// plain. It skips a string that sops has altered in printing.
func matchValues(encrypted, plain lang.Value, plaintexts map[string]string) {
	for _, f := range plain.Fields {
		field, _ := encrypted.Field(f.Name)
		matchValues(field, f.Value, plaintexts)
	}
	// Comments in a list are items only while they are encrypted.
	items := slices.DeleteFunc(slices.Clone(encrypted.Items), func(v lang.Value) bool { return ParseType(v.Text) == "comment" })
	if len(items) == len(plain.Items) {
		for i, item := range items {
			matchValues(item, plain.Items[i], plaintexts)
		}
	}
	if plain.Kind == lang.String && ParseType(encrypted.Text) == "str" && len(plain.Text) == measurePlaintext(encrypted.Text) {
		plaintexts[encrypted.Text] = plain.Text
	} else if slices.Contains([]string{"bool", "int", "float"}, ParseType(encrypted.Text)) {
		plaintexts[encrypted.Text] = string(plain.AppendJSON(nil))
	}
}
