package api

import (
	"strings"
	"testing"
)

func TestParseServiceName(t *testing.T) {
	for _, c := range []struct {
		host                 string
		want                 ServiceName
		isQualified, isWhole bool
	}{
		{"db", ServiceName{Name: "db"}, false, true},
		{"db.shop", ServiceName{Name: "db", Namespace: "shop"}, false, true},
		{"db.shop.svc", ServiceName{Name: "db", Namespace: "shop", Suffix: "svc"}, true, true},
		{"db.shop.svc.cluster.local.", ServiceName{Name: "db", Namespace: "shop", Suffix: "svc.cluster.local"}, true, true},
		{"svc.svc.svc", ServiceName{Name: "svc", Namespace: "svc", Suffix: "svc"}, true, true},
		{"db-0.db.shop", ServiceName{Prefix: "db-0", Name: "db", Namespace: "shop"}, false, false},
		{"_sql._tcp.db.shop.svc", ServiceName{Prefix: "_sql._tcp", Name: "db", Namespace: "shop", Suffix: "svc"}, true, false},
		{"db.shop.svc.clusterset.local", ServiceName{Name: "db", Namespace: "shop", Suffix: "svc.clusterset.local"}, false, false},
	} {
		got, ok := ParseServiceName(c.host)
		if !ok || got != c.want || got.IsQualified() != c.isQualified || got.IsWholeService() != c.isWhole {
			t.Errorf("%s: got %#v, %t, qualified %t, whole %t", c.host, got, ok, got.IsQualified(), got.IsWholeService())
		}
		if want := strings.TrimSuffix(c.host, "."); got.String() != want {
			t.Errorf("%s is printed as %s", c.host, got)
		}
	}

	for _, host := range []string{"", ".", "db.svc.cluster.local", "api.eu.example.com"} {
		if got, ok := ParseServiceName(host); ok {
			t.Errorf("%q: got %#v, want no Service", host, got)
		}
	}
}

func FuzzParseServiceName(f *testing.F) {
	f.Add("db-0.db.shop.svc.cluster.local.")
	f.Fuzz(func(t *testing.T, host string) {
		name, ok := ParseServiceName(host)
		hasEmptyLabel := strings.HasPrefix(host, ".") || strings.Contains(host, "..")
		if ok && !hasEmptyLabel && name.String() != strings.TrimSuffix(host, ".") {
			t.Errorf("%q is printed as %q", host, name)
		}
	})
}
