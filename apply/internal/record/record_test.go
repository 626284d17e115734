package record_test

import (
	"crypto/rand"
	"errors"
	"slices"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/registry"
	"github.com/writ-dev/writ/cluster/store"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func parseObject(t *testing.T, text string) object.Object {
	t.Helper()
	data, err := yaml.YAMLToJSON([]byte(text))
	check(t, err)

	o, err := object.Parse(data)
	check(t, err)
	return o
}

func newCluster(t *testing.T) api.Client {
	t.Helper()
	s := store.New(store.Options{})
	r, err := registry.New(registry.Options{Store: s, Proposer: store.Local(s)})
	check(t, err)

	c := r.As(registry.System)
	check(t, c.Bootstrap(t.Context()))
	return c
}

// storeChunks creates the chunks of a release, and returns their index and their keys.
func storeChunks(t *testing.T, c api.Client, release string, packed []byte) (index []byte, keys []object.Key) {
	t.Helper()
	r := &api.Release{}
	r.Spec.Documents = packed
	r.Namespace = "default"
	r.Name = release

	index, chunks, err := record.SplitDocuments(r, 0)
	check(t, err)

	for _, chunk := range chunks {
		_, err := c.Create(t.Context(), chunk)
		check(t, err)
		keys = append(keys, chunk.Key())
	}
	return index, keys
}

func TestPackOmitsSecretValues(t *testing.T) {
	const blank = `{apiVersion: v1, kind: Secret, metadata: {name: s}, data: {token: ""}}`
	const settings = `{apiVersion: v1, kind: ConfigMap, metadata: {name: s}, data: {token: plain}}`
	const custom = `{apiVersion: example.com/v1, kind: Secret, metadata: {name: s}, data: {token: plain}}`

	for _, c := range []struct{ name, document, want string }{
		{"data", `{apiVersion: v1, kind: Secret, metadata: {name: s}, data: {token: c2VjcmV0}}`, blank},
		{"stringData", `{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {token: secret}}`, blank},
		{"a ConfigMap is kept", settings, settings},
		{"a Secret of another group is kept", custom, custom},
	} {
		t.Run(c.name, func(t *testing.T) {
			packed, err := record.Pack([]object.Object{parseObject(t, c.document)}, record.Origins{})
			check(t, err)

			got, err := record.Unpack(packed)
			check(t, err)

			want := parseObject(t, c.want)
			if len(got) != 1 {
				t.Fatalf("got %d documents, want 1", len(got))
			}
			if string(got[0].JSON()) != string(want.JSON()) {
				t.Errorf("got %s, want %s", got[0].JSON(), want.JSON())
			}
		})
	}
}

func TestUnpackRejectsDamage(t *testing.T) {
	packed, err := record.Pack([]object.Object{parseObject(t, `{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}`)}, record.Origins{})
	check(t, err)

	wrongChecksum := slices.Clone(packed)
	wrongChecksum[len(packed)-8]++

	for name, data := range map[string][]byte{
		"no gzip":             []byte("text"),
		"truncated":           packed[:len(packed)-4],
		"a wrong checksum":    wrongChecksum,
		"the index of chunks": []byte(`{"chunks":1,"digest":"00"}`),
	} {
		t.Run(name, func(t *testing.T) {
			if documents, err := record.Unpack(data); err == nil {
				t.Errorf("got %d documents, want an error", len(documents))
			}
		})
	}
}

func TestLoadDocumentsJoinsChunks(t *testing.T) {
	// Random bytes do not compress, so these documents exceed one ConfigMap.
	noise := make([]byte, 1<<20)
	rand.Read(noise)
	text, err := object.Marshal(map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "metadata": map[string]any{"name": "a"}, "binaryData": map[string]any{"noise": noise}})
	check(t, err)
	document, err := object.Parse(text)
	check(t, err)
	packed, err := record.Pack([]object.Object{document}, record.Origins{})
	check(t, err)

	c := newCluster(t)
	index, keys := storeChunks(t, c, "shop", packed)
	if len(keys) < 2 {
		t.Fatalf("got %d chunks, want several", len(keys))
	}

	got, err := record.LoadDocuments(t.Context(), c, "default", "shop", index)
	check(t, err)
	if len(got) != 1 || string(got[0].JSON()) != string(document.JSON()) {
		t.Errorf("got %d documents that differ from the stored document", len(got))
	}
}

func TestLoadDocumentsReportsLoss(t *testing.T) {
	packed, err := record.Pack(nil, record.Origins{})
	check(t, err)

	for _, c := range []struct {
		name string
		// replacement is the content of the chunk, which is deleted if this is empty.
		replacement string
		lacksIndex  bool
	}{
		{name: "a chunk was deleted"},
		{name: "a chunk was edited", replacement: "ZWRpdA=="},
		{name: "nothing was recorded", lacksIndex: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := newCluster(t)
			index, keys := storeChunks(t, cluster, "shop", packed)
			check(t, cluster.Delete(t.Context(), keys[0], ""))

			if c.replacement != "" {
				edited := `{apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: ` + keys[0].Name + `}, binaryData: {documents: "` + c.replacement + `"}}`
				_, err := cluster.Create(t.Context(), parseObject(t, edited))
				check(t, err)
			}
			if c.lacksIndex {
				index = nil
			}

			if _, err := record.LoadDocuments(t.Context(), cluster, "default", "shop", index); !errors.Is(err, record.ErrNoDocuments) {
				t.Errorf("got the error %v, want %v", err, record.ErrNoDocuments)
			}
		})
	}
}

func TestDeleteUnusedChunks(t *testing.T) {
	cluster := newCluster(t)
	first, firstKeys := storeChunks(t, cluster, "shop", []byte("first"))
	second, secondKeys := storeChunks(t, cluster, "shop", []byte("second"))
	storeChunks(t, cluster, "blog", []byte("first"))

	for _, c := range []struct {
		name string
		kept [][]byte
		want []object.Key
	}{
		{"all revisions are kept", [][]byte{first, second}, nil},
		{"one revision is kept", [][]byte{second}, firstKeys},
		{"an inline revision needs no chunk", [][]byte{first, []byte("inline")}, secondKeys},
		{"another release keeps its chunks", nil, slices.Concat(firstKeys, secondKeys)},
	} {
		t.Run(c.name, func(t *testing.T) {
			operations, err := record.DeleteUnusedChunks(t.Context(), cluster, "default", "shop", c.kept)
			check(t, err)

			if len(operations) != len(c.want) {
				t.Errorf("got %d deletions, want %v", len(operations), c.want)
			}
			for _, op := range operations {
				if !slices.Contains(c.want, op.Object.Key()) {
					t.Errorf("%s would be deleted, want only %v", op.Object.Key(), c.want)
				}
			}
		})
	}
}

func TestHoldsComparesUIDs(t *testing.T) {
	r := &record.Release{UIDs: map[object.Key]string{api.ConfigMap.Key("default", "a"): "1"}}

	for _, c := range []struct {
		name, metadata string
		want           bool
	}{
		{"the listed object", `namespace: default, name: a, uid: "1"`, true},
		{"an object that was recreated", `namespace: default, name: a, uid: "2"`, false},
		{"an object that is not listed", `namespace: default, name: b`, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			live := parseObject(t, `{apiVersion: v1, kind: ConfigMap, metadata: {`+c.metadata+`}}`)
			if got := r.Holds(live); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestWitnessVouchesForOneRevision(t *testing.T) {
	formatDocuments := func(color string) []object.Object {
		return []object.Object{parseObject(t, `{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {color: `+color+`}}`)}
	}
	cluster := newCluster(t)
	check(t, record.AddWitness(t.Context(), cluster, "default", "shop", formatDocuments("red")))
	check(t, record.AddWitness(t.Context(), cluster, "default", "shop", formatDocuments("blue")))

	for _, c := range []struct {
		name, namespace, release, color string
		want                            bool
	}{
		{"the latest revision", "default", "shop", "blue", true},
		{"an earlier revision", "default", "shop", "red", true},
		{"edited documents", "default", "shop", "green", false},
		{"another release", "default", "blog", "blue", false},
		{"another namespace", "team", "shop", "blue", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := record.HasWitness(t.Context(), cluster, c.namespace, c.release, formatDocuments(c.color))
			if got != c.want || err != nil {
				t.Errorf("got %t and %v, want %t", got, err, c.want)
			}
		})
	}
}
