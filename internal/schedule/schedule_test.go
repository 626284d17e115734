package schedule

import (
	"strings"
	"testing"
	"time"
)

func at(t testing.TB, text string) time.Time {
	t.Helper()
	v, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestLast(t *testing.T) {
	for name, c := range map[string]struct{ table, zone, after, until, want string }{
		"each minute, off for two hours":       {"* * * * *", "", "2026-03-01T10:00:00Z", "2026-03-01T12:00:30Z", "2026-03-01T12:00:00Z"},
		"not due yet":                          {"0 * * * *", "", "2026-03-01T10:00:00Z", "2026-03-01T10:59:59Z", ""},
		"due now":                              {"0 * * * *", "", "2026-03-01T10:00:00Z", "2026-03-01T11:00:00Z", "2026-03-01T11:00:00Z"},
		"the first of the month, in ten years": {"*/5 8 1 * *", "", "2016-03-02T10:00:00Z", "2026-03-31T12:00:30Z", "2026-03-01T08:55:00Z"},
		"a time zone":                          {"30 4 * * *", "Europe/Berlin", "2026-07-01T00:00:00Z", "2026-07-02T00:00:00Z", "2026-07-01T02:30:00Z"},
		"the hour that does not exist":         {"30 2 * * *", "Europe/Berlin", "2026-03-28T12:00:00Z", "2026-03-29T12:00:00Z", ""},
		"the hour that comes twice":            {"30 2 * * *", "Europe/Berlin", "2026-10-24T12:00:00Z", "2026-10-25T00:45:00Z", "2026-10-25T00:30:00Z"},
		"each half hour, from the last on":     {"@every 30m", "", "2026-03-01T10:10:00Z", "2026-03-01T12:00:30Z", "2026-03-01T11:40:00Z"},
		"each half hour, not due yet":          {"@every 30m", "", "2026-03-01T10:10:00Z", "2026-03-01T10:39:00Z", ""},
		"a day that never comes":               {"0 0 31 2 *", "", "2016-03-01T10:10:00Z", "2026-03-01T10:39:00Z", ""},
		"a leap day":                           {"@yearly", "", "2025-01-01T00:00:00Z", "2026-12-31T00:00:00Z", "2026-01-01T00:00:00Z"},
		"time that went backwards":             {"* * * * *", "", "2026-03-01T10:10:00Z", "2026-03-01T09:39:00Z", ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := Parse(c.table, c.zone)
			if err != nil {
				t.Fatal(err)
			}
			got := ""
			if last := s.Last(at(t, c.after), at(t, c.until)); !last.IsZero() {
				got = last.UTC().Format(time.RFC3339)
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestParseRefuses(t *testing.T) {
	for table, want := range map[string]string{
		"":                      "has 0 fields, expected 5",
		"61 * * *":              "has 4 fields, expected 5",
		"61 * * * *":            "minute: ",
		"* * * 13 *":            "month: ",
		"* * * * 7":             "day of the week: ",
		"5-1 * * * *":           "minute: ",
		", * * * *":             "is an empty list",
		"@fortnightly":          "@fortnightly",
		"@every soon":           "soon",
		"TZ=0 * * * *":          "timeZone",
		"CRON_TZ=UTC 0 * * * *": "timeZone",
	} {
		if _, err := Parse(table, ""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", table, err, want)
		}
	}
	for _, zone := range []string{"Local", "Mars/Olympus", "../etc/passwd"} {
		if _, err := Parse("@daily", zone); err == nil {
			t.Errorf("%q is a zone", zone)
		}
	}
}

// FuzzLast compares with a walk from one time to the next.
func FuzzLast(f *testing.F) {
	f.Add("*/7 3,5 * * 1-5", int64(1_770_000_000), uint32(900_000))
	f.Add("@every 90m", int64(1_770_000_000), uint32(90_000))
	f.Add("0 2 29 2 *", int64(1_700_000_000), uint32(200_000_000))
	f.Fuzz(func(t *testing.T, table string, from int64, seconds uint32) {
		s, err := Parse(table, "Europe/Berlin")
		if err != nil || from < 0 || from > 1<<32 {
			return
		}
		after := time.Unix(from, 0)
		until := after.Add(time.Duration(seconds) * time.Second)
		want := time.Time{}
		steps := 0
		for next := s.Next(after); !next.IsZero() && !next.After(until); next = s.Next(next) {
			want = next
			if steps++; steps > 5000 {
				return
			}
		}
		if got := s.Last(after, until); !got.Equal(want) {
			t.Errorf("%q after %v until %v: got %v, want %v", table, after, until, got, want)
		}
	})
}
