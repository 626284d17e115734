package api_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func TestListValidLogins(t *testing.T) {
	var objects []object.Object
	for _, fields := range [][3]string{
		{"Login", `"name":"zoe"`, "2030-01-01T00:00:01Z"},
		{"Login", `"name":"ann"`, "2031-01-01T00:00:00Z"},
		{"Login", `"name":"expired"`, "2030-01-01T00:00:00Z"},
		{"Login", `"name":"deleted","deletionTimestamp":"2029-01-01T00:00:00Z"`, "2031-01-01T00:00:00Z"},
		{"Login", `"name":"damaged"`, "soon"},
		{"Offer", `"name":"other"`, "2031-01-01T00:00:00Z"},
	} {
		o, err := object.Parse(fmt.Appendf(nil, `{"apiVersion":"writ.dev/v1alpha1","kind":%q,"metadata":{%s},"spec":{"expires":%q}}`, fields[0], fields[1], fields[2]))
		if err != nil {
			t.Fatal(err)
		}
		objects = append(objects, o)
	}

	var got []string
	for _, login := range api.ListValidLogins(objects, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)) {
		got = append(got, login.Name)
	}
	if want := []string{"ann", "zoe"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
