package inspect

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// newSharedInstance has pods a and b share an instance with a claim and a Dependency.
func newSharedInstance(t *testing.T) access.State {
	var objects []object.Object
	add := func(k api.Kind, name, body string) {
		o, err := object.Parse(fmt.Appendf(nil, `{"apiVersion":%q,"kind":%q,"metadata":{"name":%q,"namespace":"n","uid":%[3]q},%s}`, k.APIVersion(), k.Kind, name, body))
		if err != nil {
			t.Fatal(err)
		}
		objects = append(objects, o)
	}
	for _, name := range []string{"a", "b"} {
		add(api.DependencyKind, name, `"spec":{"consumer":{"kind":"Pod","name":"`+name+`"},"target":{"class":"db","instance":"shared"}}`)
	}
	add(api.DependencyKind, "inner", `"spec":{"consumer":{"kind":"Deployment","name":"db-shared"},"target":{"service":{"name":"backup"}}}`)
	add(api.OfferKind, "db-shared", `"status":{"instance":{"chain":["n/Pod/a"],"objects":[{"uid":"inner"},{"uid":"data"}]}}`)
	for _, name := range []string{"data", "unrelated"} {
		add(api.PersistentVolumeClaim, name, `"spec":{"resources":{"requests":{"storage":"1k"}}}`)
	}
	return access.NewObjects(objects)
}

func TestSharedInstanceIsSplitEqually(t *testing.T) {
	now := time.Now()
	u := buildUsage(newSharedInstance(t), []api.AccessReport{
		{Since: now, Dependencies: map[string]api.Traffic{"a": {Bytes: 1}, "inner": {Bytes: 100}}},
		{Since: now.Add(-time.Hour), Dependencies: map[string]api.Traffic{"a": {Bytes: 2}}},
	}, nil)
	want := []ConsumerUsage{{"n/Pod/a", 53, Resources{Storage: 500}}, {"n/Pod/b", 50, Resources{Storage: 500}}}
	if !slices.Equal(u.Consumers, want) || !u.Since.Equal(now) {
		t.Errorf("got %v since %v, want %v since %v", u.Consumers, u.Since, want, now)
	}
}

func TestUnusedNeedsEveryNode(t *testing.T) {
	current := api.AccessReport{Since: time.Now()}
	for name, c := range map[string]struct {
		reports    []api.AccessReport
		unanswered map[string]string
		want       string
	}{
		"all answer":     {[]api.AccessReport{current}, nil, "unused"},
		"no nodes":       {nil, nil, "unknown"},
		"a node is down": {[]api.AccessReport{current}, map[string]string{"n2": "timeout"}, "unknown"},
		"full counters":  {[]api.AccessReport{{Since: current.Since, Incomplete: "full"}}, map[string]string{}, "unknown"},
	} {
		if got := buildUsage(newSharedInstance(t), c.reports, c.unanswered).Dependencies[0].State; got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestAccessIsSummedOverNodes(t *testing.T) {
	count := api.AccessCount{Declared: true, Bytes: 5}
	got := sumAccess([]api.AccessReport{{Access: []api.AccessCount{count, count}}, {Access: []api.AccessCount{count}}}, "")
	if len(got) != 1 || got[0].Bytes != 10 {
		t.Errorf("got %v, want 10 bytes", got)
	}
}
