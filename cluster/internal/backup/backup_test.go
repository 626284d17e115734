package backup

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/store"
)

func writeSample(t testing.TB) []byte {
	s := store.New(store.Options{})
	_, err := store.Local(s).Propose(t.Context(), store.Command{Mutations: []store.Mutation{{
		Key: object.Key{Kind: "Namespace", Name: "a"}, Object: []byte(`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"a"}}`),
	}}})
	var b bytes.Buffer
	if err == nil {
		err = Write(&b, Header{Version: "v1"}, s.View())
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestEveryByteIsVerified(t *testing.T) {
	sample := writeSample(t)
	if h, _, err := Read(bytes.NewReader(sample), nil); err != nil || h.Revision != 1 {
		t.Fatal(h, err)
	}
	for i := range sample {
		if _, _, err := Read(bytes.NewReader(sample[:i]), nil); err == nil || i > len(magic) && !strings.Contains(err.Error(), "truncated") {
			t.Errorf("cut at %d: %v", i, err)
		}
		sample[i] ^= 1
		if _, _, err := Read(bytes.NewReader(sample), nil); err == nil {
			t.Errorf("a change of byte %d was accepted", i)
		}
		sample[i] ^= 1
	}
}

func TestForeignFiles(t *testing.T) {
	for content, want := range map[string]string{
		"": "empty", "kind: Pod\n": "not a Writ backup", "writ backup 2\n": "has format 2", "writ backup 1\r\n": "line endings",
		"\x1f\x8b\x08": "gzip", string(writeSample(t)) + "\n": "after the trailer",
	} {
		if _, _, err := Read(strings.NewReader(content), nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.20q: got %v, want %q", content, err, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add(writeSample(f))
	f.Fuzz(func(t *testing.T, b []byte) {
		h, state, err := Read(bytes.NewReader(b), nil)
		if err != nil {
			return
		}
		var again bytes.Buffer
		if err = Write(&again, h, state.View()); err == nil {
			_, _, err = Read(&again, nil)
		}
		if err != nil {
			t.Errorf("an accepted backup does not round-trip: %v", err)
		}
	})
}
