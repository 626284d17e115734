package apiserver

import (
	"bytes"
	"encoding/json"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/api"
)

// TestTableParts: they are what encoding/json makes of the table.
func TestTableParts(t *testing.T) {
	table := newTable([]column{colName, colAge})
	table.ResourceVersion = "7"
	for _, rows := range [][]metav1.TableRow{
		{},
		{{Cells: []any{"a", "1d"}, Object: runtime.RawExtension{Raw: []byte(`{"kind":"X"}`)}}},
		{{Cells: []any{"<none>", int64(3), 4, true, nil}}, {Cells: []any{`"quoted"`}, Object: runtime.RawExtension{Raw: []byte(`{}`)}}},
	} {
		table.Rows = rows
		parts, err := tableParts(table)
		if err != nil {
			t.Fatal(err)
		}
		var want bytes.Buffer
		e := json.NewEncoder(&want)
		e.SetEscapeHTML(false)
		if err := e.Encode(table); err != nil {
			t.Fatal(err)
		}
		if got := bytes.Join(parts, nil); string(got) != string(bytes.TrimSpace(want.Bytes())) {
			t.Errorf("got  %s\nwant %s", got, want.Bytes())
		}
	}
}

func TestEveryKindHasColumns(t *testing.T) {
	for _, k := range api.Kinds {
		p, ok := printers[k.Kind]
		if !ok {
			t.Errorf("%s has no entry in printers", k.Kind)
			continue
		}
		o, err := api.Encode(k, k.New())
		if err != nil {
			t.Fatal(err)
		}
		if cells, err := p.cells(o, time.Now()); err != nil || len(cells) != len(p.columns) {
			t.Errorf("%s: %d cells for %d columns: %v", k.Kind, len(cells), len(p.columns), err)
		}
	}
}
