package envvar

import (
	"fmt"
	"strings"
	"testing"
)

var hostCases = []struct{ key, text, want string }{
	{"URL", "http://api/v1?next=other:80", "api:80"},
	{"URL", "postgresql+asyncpg://user:1234@DB:6432/app", "db:6432"},
	{"URL", "jdbc:mysql://db/app", "db:3306"},
	{"URL", "redis://:p@ss@cache", "cache:6379"},
	{"URL", "mongodb://a:1,b:2/app", "a:1 b:2?"},
	{"URL", "http://a,https://b", "a:80 b:443"},
	{"URL", "dns:///cart:7070", "cart:7070"},
	{"URL", "file:///db", ""},
	{"DSN", "host=db user=cache dbname=app", "db:0"},
	{"DSN", "root:1234@tcp(db:3306)/app", "db:3306?"},
	{"PEERS", "a:9092,b.shop.svc:9092", "a:9092? b.shop.svc:9092?"},
	{"DB_HOST", "my_db", "my_db:0"},
	{"KAFKA_BROKERS", "a,b:1", "a:0 b:1"},
	{"POSTGRES_USER", "db", ""},
	{"ALLOWED_HOSTS", "web", ""},
	{"", "--image=redis:7000", ""},
	{"", "--redis-addr=cache:6379", "cache:6379"},
	{"-h", "db", "db:0"},
	{"", "psql -h db cache && curl http://api:8080/", "db:0 api:8080"},
	{"", "api:99999", ""},
}

func TestFindHosts(t *testing.T) {
	for _, c := range hostCases {
		var got []string
		for _, h := range FindHosts(c.key, c.text) {
			got = append(got, fmt.Sprintf("%s:%d%s", h.Name, h.Port, map[bool]string{true: "?"}[h.IsAmbiguous]))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s=%s: got %q, want %q", c.key, c.text, got, c.want)
		}
	}
}

// FuzzFindHosts checks what import relies on to replace names: exact, disjoint offsets.
func FuzzFindHosts(f *testing.F) {
	for _, c := range hostCases {
		f.Add(c.key, c.text)
	}
	f.Fuzz(func(t *testing.T, key, text string) {
		end := 0
		for _, h := range FindHosts(key, text) {
			if h.Start < end || strings.ToLower(text[h.Start:h.End]) != h.Name {
				t.Fatalf("%q: %+v", text, h)
			}
			end = h.End
		}
	})
}
