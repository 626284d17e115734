package backups

import (
	"errors"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

func TestParseLocation(t *testing.T) {
	for path, want := range map[string]location{
		"s3://b":       {"s3://b/", "b", true},
		"s3://b/p/q/":  {"s3://b/p/q/", "b", true},
		"s3://b/a b:c": {"s3://b/a b:c", "b", false},
		"./a:b":        {"./a:b", "", false},
		"/mnt/a:b/":    {"/mnt/a:b/", "", true},
	} {
		if got, err := parseLocation(path); got != want || err != nil {
			t.Errorf("%s: got %+v, %v; want %+v", path, got, err, want)
		}
	}

	for path := range strings.FieldsSeq(`gs://b/ https://me:hunter2@h/ file:///x s3:/x s3:x S3://b/ s3:// s3:///x s3://127.0.0.1:9/prod/
		s3://me:hunter2@b/ s3://b// s3://b/a//c s3://b/../c s3://b/?key=hunter2 me@host:/path/ host:path host: [::1]:path`) {
		err := CheckLocation(path)
		if _, ok := errors.AsType[terminal.UsageError](err); !ok || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want a usage error without a secret", path, err)
		}
	}
}

func TestWindowsPaths(t *testing.T) {
	for path, want := range map[string]bool{`C:\backups\`: false, `c:/b`: false, `\\?\C:\b`: false, `.\a:b`: false, `host:b`: true} {
		if got := isRemote(path, "windows"); got != want {
			t.Errorf("isRemote(%s) = %t", path, got)
		}
	}
	if !isRemote("h:path", "linux") {
		t.Error("a host of one letter is a drive on Linux")
	}
}
