package project

import (
	"bytes"
	"encoding/base64"

	"github.com/writ-dev/writ/lang/diag"
)

const (
	lfsHeader      = "version https://git-lfs.github.com/spec/v1"
	gitCryptHeader = "\x00GITCRYPT"
)

// filterMarks has how a value starts, as JSON, if it is what a Git filter stores in place of a
// file. The headers fill whole groups of base64, so their encodings are prefixes too.
var filterMarks = []struct{ start, name string }{
	{lfsHeader + `\noid `, "a Git LFS pointer"},
	{base64.StdEncoding.EncodeToString([]byte(lfsHeader)), "a Git LFS pointer"},
	{base64.StdEncoding.EncodeToString([]byte(gitCryptHeader)), "git-crypt's ciphertext"},
}

// findFilteredFiles returns an error for each document that embeds a file from a checkout
// in which the file's Git filter has not run.
func (r *Result) findFilteredFiles() (errs diag.List) {
	for _, mark := range filterMarks {
		start := []byte(`:"` + mark.start)
		for _, p := range r.Programs {
			for _, d := range p.Bundle.Documents {
				if !bytes.Contains(d.Object.JSON(), start) {
					continue
				}

				errs = append(errs, diag.Diagnostic{
					Code: "GitFilter", Pos: d.Origin.Pos, Object: d.Object.Key().String(),
					Message: "contains " + mark.name + " instead of the file's content",
					Hint:    "run 'git lfs pull' or 'git-crypt unlock'; Git sync runs no filters, so commit the file itself, or encrypt a Secret with SOPS",
				})
			}
		}
	}
	return errs
}
