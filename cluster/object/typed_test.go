package object_test

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/writ-dev/writ/cluster/object"
)

// odd has what the types of Kubernetes seldom or never have.
type odd struct {
	Inner  `json:",inline"`
	A      string
	B      *int8             `json:"b,omitempty"`
	C      map[string][]byte `json:"c"`
	D      []*bool           `json:"d"`
	E      any               `json:"e"`
	F      float32           `json:"f"`
	G      json.RawMessage   `json:"g"`
	H      map[int]string    `json:"h"`
	I      json.Number       `json:"i"`
	J      [2]uint8          `json:"j"`
	K      int               `json:"k,string"`
	L      time.Time         `json:"l"`
	M      uint16            `json:"m"`
	Nested []odd             `json:"nested"`
}

type Inner struct {
	N string `json:"n"`
	O string `json:"-"`
}

// plain is odd without what is left to encoding/json.
type plain struct {
	Inner  `json:",inline"`
	A      string
	B      *int8                 `json:"b,omitempty"`
	C      map[string][]byte     `json:"c"`
	D      []*bool               `json:"d"`
	F      float32               `json:"f"`
	G      json.RawMessage       `json:"g"`
	M      uint16                `json:"m"`
	P      map[string]plain      `json:"p"`
	Q      map[string]*time.Time `json:"q"`
	Nested []plain               `json:"nested"`
}

// TestDecodeSharesDocument checks that a decoded object holds no copy of its document, and
// that the fields which the type lacks cost nothing.
func TestDecodeSharesDocument(t *testing.T) {
	o, err := object.Parse([]byte(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"a": "b", "c": "d"}}`))
	if err != nil {
		t.Fatal(err)
	}

	var head struct {
		Kind string `json:"kind"`
	}
	allocations := testing.AllocsPerRun(10, func() {
		head.Kind = ""
		err = o.Decode(&head)
	})

	// Only the name apiVersion is copied, to compare it in lower case.
	if err != nil || head.Kind != "ConfigMap" || allocations > 1 {
		t.Errorf("got %+v and error %v in %v allocations, want a ConfigMap in at most 1", head, err, allocations)
	}
}

// FuzzDecode: what is decoded is what encoding/json makes of it.
func FuzzDecode(f *testing.F) {
	for _, seed := range []string{
		document, `{}`, `null`, `[]`, `{"a":"x","A":"y"}`, `{"A":"x","A":""}`, `{"b":1,"b":2}`, `{"b":128}`, `{"b":1.0}`, `{"b":null}`, `{"c":{"x":"eA==","y":"?"}}`,
		`{"d":[true,null,false]}`, `{"d":[]}`, `{"d":[true],"d":[]}`, `{"f":1e40}`, `{"f":0.1}`, `{"g": [1, 2 ]}`, `{"g":null}`, `{"m":-1}`, `{"p":{"a":{"A":"1"},"a":{"n":"2"}}}`, `{"q":{"t":"2026-01-31T12:00:00Z","u":"x"}}`,
		`{"nested":[{"A":"1"},{"n":"x","O":"y","-":"z"}]}`, `{"nested":[{"A":"1"}],"nested":[{"n":"2"}]}`, `{"spec":{"replicas":1.5}}`, `{"spec":{"template":{"spec":{"containers":[{"resources":{"limits":{"cpu":1,"memory":"1Gi"}},"ports":[{"containerPort":80}]}]}}}}`,
		`{"spec":{"ports":[{"port":80,"targetPort":"http"},{"port":81,"targetPort":8}]}}`, `{"metadata":{"creationTimestamp":null,"managedFields":[{"fieldsV1":{"f:a":{}}}]}}`, `{"h":{"1":"a"}}`, `{"k":"5"}`, `{"e":{"x":[1]}}`, "{\"A\":\"\xff\"}", `{"A":"x"} x`, `{"c":{"":"`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, typ := range []reflect.Type{
			reflect.TypeFor[odd](), reflect.TypeFor[plain](), reflect.TypeFor[appsv1.Deployment](), reflect.TypeFor[corev1.Service](), reflect.TypeFor[networkingv1.NetworkPolicy](),
		} {
			got, want := reflect.New(typ), reflect.New(typ)
			err, wantErr := object.Decode(b, got.Interface()), json.Unmarshal(b, want.Interface())
			if (err == nil) != (wantErr == nil) || err != nil && err.Error() != wantErr.Error() {
				t.Fatalf("%s: %s: %v, want %v", typ, b, err, wantErr)
			}
			if err == nil && !reflect.DeepEqual(got.Interface(), want.Interface()) {
				t.Fatalf("%s: %s:\n got %+v\nwant %+v", typ, b, got.Elem(), want.Elem())
			}
		}
	})
}

func BenchmarkDecode(b *testing.B) {
	for name, decode := range map[string]func([]byte, any) error{"json": json.Unmarshal, "object": object.Decode} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if err := decode([]byte(document), new(appsv1.Deployment)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
