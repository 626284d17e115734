package backup

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/section"
	"github.com/writ-dev/writ/internal/testenv"
)

func writeSample(t testing.TB, withVolumes bool) []byte {
	s := store.New(store.Options{})
	_, err := store.Local(s).Propose(t.Context(), store.Command{Mutations: []store.Mutation{{
		Key: object.Key{Kind: "Namespace", Name: "a"}, Object: []byte(`{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"a"}}`),
	}}})
	var b bytes.Buffer
	if err == nil && withVolumes {
		var out *section.Writer
		if out, err = BeginVolumes(&b, Header{Version: "v1"}, s.View()); err == nil {
			_ = out.Begin(section.Header{Kind: section.Volume, Name: "data"})
			_, _ = out.Write([]byte("rows"))
			err = errors.Join(out.End(section.Trailer{Bytes: 4}), out.Close())
		}
	} else if err == nil {
		err = Write(&b, Header{Version: "v1"}, s.View())
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestEveryByteIsVerified(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	verifyEveryByte(t, writeSample(t, false))
	verifyEveryByte(t, writeSample(t, true))
}

func verifyEveryByte(t *testing.T, sample []byte) {
	if h, err := Read(bytes.NewReader(sample), nil); err != nil || h.Revision != 1 {
		t.Fatal(h, err)
	}
	for i := range sample {
		if _, err := Read(bytes.NewReader(sample[:i]), nil); err == nil || i > len(magic) && !strings.Contains(err.Error(), "truncated") {
			t.Errorf("cut at %d: %v", i, err)
		}
		sample[i] ^= 1
		if _, err := Read(bytes.NewReader(sample), nil); err == nil {
			t.Errorf("a change of byte %d was accepted", i)
		}
		sample[i] ^= 1
	}
}

func TestForeignFiles(t *testing.T) {
	for content, want := range map[string]string{
		"": "empty", "kind: Pod\n": "not a Writ backup", "writ backup 3\n": "has format 3", "writ backup 1\r\n": "line endings",
		"\x1f\x8b\x08": "gzip", string(writeSample(t, false)) + "\n": "after the trailer", string(writeSample(t, true)) + "\n": "follows its end",
	} {
		if _, err := Read(strings.NewReader(content), nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.20q: got %v, want %q", content, err, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add(writeSample(f, false))
	f.Add(writeSample(f, true))
	f.Fuzz(func(t *testing.T, b []byte) {
		found, err := Read(bytes.NewReader(b), nil)
		if err != nil {
			return
		}
		var again bytes.Buffer
		if err = Write(&again, found.Header, found.State.View()); err == nil {
			_, err = Read(&again, nil)
		}
		if err != nil {
			t.Errorf("an accepted backup does not round-trip: %v", err)
		}
	})
}
