package object

import "testing"

func TestWithMember(t *testing.T) {
	o, err := Parse([]byte(`{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p"},"spec":{"status":1},"status":{"a":"}"},"z":2}`))
	if err != nil {
		t.Fatal(err)
	}
	const want = `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p"},"spec":{"status":1},"status":{"b":true},"z":2}`
	if got, err := o.WithMember("status", map[string]bool{"b": true}); err != nil || string(got.JSON()) != want || got.Meta().Name != "p" {
		t.Errorf("got %s, %v", got.JSON(), err)
	}
	for _, name := range []string{"metadata", "absent"} {
		if _, err := o.WithMember(name, 1); err == nil {
			t.Errorf("replaced %s", name)
		}
	}
}
