package render

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/internal/sops"
)

const (
	codeCiphertext    = "SOPS004"
	codeEncryptedFile = "SOPS006"
	encryptCommand    = "sops encrypt --in-place --encrypted-regex '^(data|stringData)$'"
)

// replaceCiphertext turns the encrypted values of a Secret into placeholders, which
// pass validation without a key, and drops the SOPS metadata. It reports other
// encrypted documents.
func (c *collector) replaceCiphertext(v lang.Value, origin Origin, apiVersion, kind string) (_ lang.Value, ok bool) {
	isSecret, isFile := apiVersion == "v1" && kind == api.Secret.Kind, sops.HasMetadata(v)
	switch {
	case sops.Contains(kind):
		c.fail(origin.Pos, origin.Path, "", "the whole document is encrypted by SOPS, including its kind and name", "run 'sops decrypt --in-place' on the file, then: "+encryptCommand)
		return v, false
	case isFile && !isSecret:
		c.fail(origin.Pos, origin.Path, "", "the "+kind+" is encrypted by SOPS, but only Secrets can be", "move the secret values to a Secret, or render the output of 'sops decrypt'")
		return v, false
	case !isSecret:
		return v, true
	}
	v, found := insertPlaceholders(v)
	hasValue := func(f lang.Field) bool { return f.Value.Kind != lang.String || f.Value.Text != "" }
	values := slices.Concat(v.Get("data").Fields, v.Get("stringData").Fields)
	isBlank := len(values) > 0 && !slices.ContainsFunc(values, hasValue) // SOPS does not encrypt an empty string
	if isFile && !found && !isBlank {
		c.fail(origin.Pos, origin.Path, "", "the Secret has SOPS metadata, but no encrypted string in data or stringData", "quote its values and encrypt it with: "+encryptCommand)
		return v, false
	}
	if isFile {
		v = v.Without("sops")
	}
	return v, true
}

// insertPlaceholders moves each encrypted string of a Secret to stringData.
func insertPlaceholders(secret lang.Value) (_ lang.Value, found bool) {
	data, _ := secret.Field("data")
	stringData, _ := secret.Field("stringData")
	if stringData.Kind != lang.Null && stringData.Kind != lang.Object {
		return secret, false
	}
	stringData.Kind = lang.Object
	insert := func(f lang.Field, p sops.Placeholder) {
		f.Value.Text, found = p.String(), true
		stringData = stringData.With(f.Name, f.Value)
	}
	for _, f := range stringData.Fields {
		if sops.ParseType(f.Value.Text) == "str" {
			insert(f, sops.Placeholder{Ciphertext: f.Value.Text})
		}
	}
	for _, f := range data.Fields {
		p := sops.Placeholder{Ciphertext: f.Value.Text, Base64: true}
		if decoded := decodeBase64(f.Value.Text); decoded != "" { // a program has encoded it
			p = sops.Placeholder{Ciphertext: decoded}
		}
		if sops.ParseType(p.Ciphertext) != "str" {
			continue
		}
		if _, overridden := stringData.Field(f.Name); !overridden {
			insert(f, p)
		}
		data, found = data.Without(f.Name), true
	}
	if !found {
		return secret, false
	}
	secret = secret.With("stringData", stringData).Without("data")
	if data.Kind != lang.Object && data.Kind != lang.Null || len(data.Fields) > 0 {
		secret = secret.With("data", data)
	}
	return secret, true
}

// decodeBase64 returns "" if text is not base64.
func decodeBase64(text string) string {
	data, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		return ""
	}
	return string(data)
}

// rejectCiphertext reports the first ciphertext of a document that is not a
// placeholder, and so would be applied as it is. text is the JSON of v.
func (c *collector) rejectCiphertext(v lang.Value, text []byte, origin Origin, kind string) (rejected bool) {
	isSecret := kind == api.Secret.Kind
	if !isSecret && !bytes.Contains(text, []byte(sops.Prefix)) && !bytes.Contains(text, []byte(sops.Base64Prefix)) {
		return false
	}
	apiVersion, _ := stringField(v, "apiVersion")
	for at, part := range v.All() {
		if !sops.Contains(part.Text) && !sops.Contains(decodeBase64(part.Text)) {
			continue
		}
		isValue := isSecret && apiVersion == "v1" && (strings.HasPrefix(at, ".data") || strings.HasPrefix(at, ".stringData"))
		if _, ok := sops.ParsePlaceholder(part.Text); ok && isValue && strings.HasPrefix(at, ".stringData") {
			continue
		}
		d := diag.Diagnostic{
			Code: codeCiphertext, Pos: origin.Field(at), Object: kind, Path: at,
			Message: "contains SOPS ciphertext, which is decrypted only as a whole value of a Secret",
			Hint:    "make the encrypted value a key of a Secret, unchanged, and refer to that key",
		}
		if name, _ := v.At(".metadata.name"); name.Text != "" && !sops.Contains(name.Text) {
			d.Object += " " + name.Text
		}
		if plain := sops.ParseType(part.Text); plain != "" && isValue {
			d.Message, d.Hint = "is an encrypted "+plain+", and values are strings", "quote it with 'sops edit'"
		}
		c.errs = append(c.errs, d)
		return true
	}
	return false
}

// findEncryptedFiles warns of Secret values that are whole SOPS files. Flux decrypts
// the files of a secretGenerator, and Writ leaves them to the application.
func findEncryptedFiles(docs []Document) (found diag.List) {
	for _, d := range docs {
		data, _ := d.Origin.Value().Field("data")
		for _, f := range data.Fields {
			if api.Secret.Is(d.Object) && sops.IsFile(decodeBase64(f.Value.Text)) {
				found = append(found, diag.Diagnostic{
					Code: codeEncryptedFile, Pos: d.Origin.Pos, Object: d.Object.Key().String(), Path: lang.JoinField(".data", f.Name),
					Message: "is a whole SOPS file, which is applied without being decrypted",
					Hint:    "put the content in a Secret manifest and encrypt that; if the application decrypts it, ignore " + codeEncryptedFile + " under lint.ignore",
				})
			}
		}
	}
	return found
}

// MaskCiphertext turns into unknown values what Flux decrypts and Writ does not: documents
// other than Secrets, and the files of a secretGenerator. Each changes with its ciphertext, so that a diff shows it.
func MaskCiphertext(documents []lang.Value) {
	var mask func(v *lang.Value)
	mask = func(v *lang.Value) {
		if sops.ParseType(v.Text) != "" {
			v.Text = lang.NewUnknown(lang.Digest([]byte(v.Text))[:8])
		}
		for i := range v.Items {
			mask(&v.Items[i])
		}
		for i := range v.Fields {
			mask(&v.Fields[i].Value)
		}
	}
	for i, d := range documents {
		if kind := d.Get("kind").Text; kind != api.Secret.Kind && !sops.Contains(kind) && sops.HasMetadata(d) {
			documents[i] = d.Without("sops")
			mask(&documents[i])
		} else if kind == api.Secret.Kind && !sops.HasMetadata(d) {
			data := d.Get("data")
			_, isDotenv := data.Field("sops_mac")
			for _, f := range data.Fields {
				if text := decodeBase64(f.Value.Text); isDotenv && strings.HasPrefix(f.Name, "sops_") {
					data = data.Without(f.Name)
				} else if sops.Contains(text) || sops.IsFile(text) {
					f.Value.Text = base64.StdEncoding.EncodeToString([]byte(lang.NewUnknown(lang.Digest([]byte(text))[:8])))
					data = data.With(f.Name, f.Value)
				}
			}
			if data.Kind == lang.Object {
				documents[i] = d.With("data", data)
			}
		}
	}
}
