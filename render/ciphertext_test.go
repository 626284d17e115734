package render_test

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	"github.com/writ-dev/writ/render"
)

func TestCiphertextIsOnlyAWholeSecretValue(t *testing.T) {
	const text = "ENC[AES256_GCM,data:YQ==,iv:YQ==,tag:YQ==,type:str]"
	encode := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	for _, c := range []struct {
		name, kind, fields string
		encrypted          bool
		err                string
	}{
		{name: "stringData", kind: "Secret", fields: `stringData: {k: "` + text + `"}`, encrypted: true},
		{name: "data", kind: "Secret", fields: `data: {k: "` + text + `"}`, encrypted: true},
		{name: "encoded data", kind: "Secret", fields: "data: {k: " + encode(text) + "}", encrypted: true},
		{name: "overridden data", kind: "Secret", fields: `data: {k: "` + text + `"}, stringData: {k: plain}`},
		{name: "a complete file", kind: "ConfigMap", fields: `data: {f: '{k: "` + text + `", sops: {lastmodified: x}}'}`},
		{name: "part of a value", kind: "Secret", fields: `stringData: {k: "db://` + text + `"}`, err: "contains SOPS ciphertext"},
		{name: "part of encoded data", kind: "Secret", fields: "data: {k: " + encode("a:"+text) + "}", err: "contains SOPS ciphertext"},
		{name: "another field", kind: "Secret", fields: `type: "` + text + `"`, err: "contains SOPS ciphertext"},
		{name: "a number", kind: "Secret", fields: `stringData: {k: "` + strings.Replace(text, ":str", ":int", 1) + `"}`, err: "is an encrypted int"},
		{name: "another kind", kind: "ConfigMap", fields: `data: {k: "` + text + `"}`, err: "contains SOPS ciphertext"},
		{name: "another kind, encoded", kind: "ConfigMap", fields: "binaryData: {k: " + encode(text) + "}", err: "contains SOPS ciphertext"},
		{name: "another kind of file", kind: "ConfigMap", fields: "sops: {mac: m}", err: "only Secrets can be"},
		{name: "only empty values", kind: "Secret", fields: `stringData: {k: ""}, sops: {mac: m}`},
		{name: "values replaced by hand", kind: "Secret", fields: "stringData: {k: plain}, sops: {mac: m}", err: "no encrypted string"},
	} {
		t.Run(c.name, func(t *testing.T) {
			fsys := fstest.MapFS{"a.yaml": {Data: fmt.Appendf(nil, "{apiVersion: v1, kind: %s, metadata: {name: a}, %s}", c.kind, c.fields)}}
			b, err := frontend.Render(t.Context(), render.Options{FS: fsys})
			if (err != nil) != (c.err != "") || err != nil && !strings.Contains(err.Error(), c.err) {
				t.Fatalf("got error %v, want %q", err, c.err)
			}
			if got := b.CheckDecrypted() != nil; got != c.encrypted {
				t.Errorf("got encrypted %v, want %v", got, c.encrypted)
			}
		})
	}
}
