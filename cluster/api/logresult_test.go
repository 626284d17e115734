package api

import (
	"bytes"
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestLogCollectorKeepsTheNewest(t *testing.T) {
	for _, size := range []int{0, MaxLogBytes / 4} {
		var c LogCollector
		want, text := min(MaxLogLines, MaxLogBytes/max(1, size)), make([]byte, size)
		for i := range want + 1 {
			c.Add(LogLine{Time: time.Unix(int64(i), 0), Text: text})
		}
		if r := c.Result(); len(r.Lines) != want || r.Lines[0].Time.Unix() != 1 || r.IsComplete() {
			t.Errorf("%d lines from %v; notes: %v", len(r.Lines), r.Lines[0].Time, r.Notes)
		}
	}
}

func TestLogResultCutOff(t *testing.T) {
	var encoded bytes.Buffer
	if err := (LogResult{Lines: make([]LogLine, 2)}).Encode(&encoded); err != nil {
		t.Fatal(err)
	}
	values := strings.SplitAfter(encoded.String(), "\n")
	if err := new(LogCollector).Decode(strings.NewReader(values[0]+values[1]), ""); err == nil {
		t.Error("a result without its last line was accepted")
	}
}

func TestParseLogQueryRejects(t *testing.T) {
	for _, query := range []string{
		"name=", "tailLines=-1", "tailLines=x", "sinceTime=2d", "regexp=maybe", "regexp=true&grep=(", "grep=a%0Ab",
		"grep=" + strings.Repeat("a", 1025), "regexp=true&grep=" + strings.Repeat(".{1000}", 3),
	} {
		v, _ := url.ParseQuery(query + "&kind=Pod&name=p")
		if _, err := ParseLogQuery(v); err == nil {
			t.Errorf("%.40s was accepted", query)
		}
	}
}

func FuzzParseLogQuery(f *testing.F) {
	f.Add("kind=Pod&name=p&grep=a%2B&regexp=1&tailLines=3&sinceTime=2026-01-01T00:00:00.5Z")
	f.Fuzz(func(t *testing.T, query string) {
		v, _ := url.ParseQuery(query)
		if q, err := ParseLogQuery(v); err == nil && q.Since.Year() > 0 && q.Since.Year() < 9999 {
			if again, err := ParseLogQuery(q.Values()); err != nil || again.Values().Encode() != q.Values().Encode() {
				t.Errorf("%+v became %+v, %v", q, again, err)
			}
		}
	})
}
