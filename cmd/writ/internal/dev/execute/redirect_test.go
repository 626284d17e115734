package execute

import (
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var testRoutes = routes{namespace: "shop", list: []route{
	{"shop", "postgres", 5432, 40001}, {"shop", "orders", 5432, 5432}, {"shop", "api", 80, 8080}, {"bank", "ledger", 9000, 9000},
}}

func TestRedirect(t *testing.T) {
	type values = map[string]string
	for name, c := range map[string]struct {
		given, changed values
		unchanged      []string
	}{
		"a URL keeps its login and path": {
			given:   values{"URL": "postgres://postgres:postgres@postgres:5432/postgres", "USER": "postgres"},
			changed: values{"URL": "postgres://postgres:postgres@127.0.0.1:40001/postgres"},
		},
		"the port of a scheme": {
			given:   values{"A": "http://api/v1 http://api.shop.svc.cluster.local", "B": "https://api", "C": "http://api.example.com"},
			changed: values{"A": "http://127.0.0.1:8080/v1 http://127.0.0.1:8080"},
		},
		"each host has its own port variable": {
			given:   values{"PGHOST": "postgres", "PGPORT": "5432", "ORDERS_SERVER": "orders", "ORDERS_PORT": "5432", "PORT": "5432"},
			changed: values{"PGHOST": "127.0.0.1", "PGPORT": "40001", "ORDERS_SERVER": "127.0.0.1"},
		},
		"the entries of a binding": {
			given:   values{"host": "postgres.shop.svc.cluster.local", "port": "5432", "provider": "shop/postgres"},
			changed: values{"host": "127.0.0.1", "port": "40001"},
		},
		"a connection string": {
			given:   values{"DSN": "Host=postgres;Port=5432;Database=postgres"},
			changed: values{"DSN": "Host=127.0.0.1;Port=40001;Database=postgres"},
		},
		"a host alone must not lead to another server of this machine": {
			given:     values{"DB_HOST": "postgres", "ORDERS_HOST": "orders"},
			changed:   values{"ORDERS_HOST": "127.0.0.1"},
			unchanged: []string{"DB_HOST"},
		},
		"another namespace": {
			given:   values{"A": "ledger:9000", "B": "ledger.bank:9000", "LEDGER": "ledger.bank.svc.cluster.local"},
			changed: values{"B": "127.0.0.1:9000", "LEDGER": "127.0.0.1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			want := maps.Clone(c.given)
			maps.Copy(want, c.changed)

			unchanged := testRoutes.redirect(c.given)
			if diff := cmp.Diff(want, c.given) + cmp.Diff(c.unchanged, unchanged); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func FuzzRedirect(f *testing.F) {
	f.Add("DB_HOST", "host=postgres port=5432,api:80 http://api")
	f.Fuzz(func(t *testing.T, name, value string) {
		untouched := map[string]string{name: value}
		if (routes{}).redirect(untouched); untouched[name] != value {
			t.Errorf("without routes, %q became %q", value, untouched[name])
		}
		testRoutes.redirect(map[string]string{name: value})
	})
}
