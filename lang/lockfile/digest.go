package lockfile

import (
	"bytes"
	"fmt"
	"path"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// DigestArchive returns the Digest of a Chart with this archive.
func DigestArchive(data []byte) string { return digestPrefix + lang.Digest(data) }

// VerifyArchive checks a file in ChartDir against the digest that it is named after.
// It accepts files elsewhere.
func VerifyArchive(r *lang.Reader, name string) error {
	if path.Dir(name) != ChartDir {
		return nil
	}
	data, err := r.ReadFile(name)
	if err != nil {
		return lang.Failure(diag.Position{}, name, err)
	}
	if (Chart{Digest: DigestArchive(data)}).Path() != name {
		return diag.List{{
			Code: Code, Pos: diag.Position{File: name}, Message: "the downloaded chart " + name + " does not match its digest in " + Name,
			Cause: diag.NotFetched,
			Hint:  FetchHint + " to download it again",
		}}
	}
	return nil
}

// DigestTree returns a digest of the names and contents of the files below dir.
func DigestTree(r *lang.Reader, dir string) (string, error) {
	return digestFiles(r, dir, func(string) bool { return false })
}

func digestFiles(r *lang.Reader, dir string, isOmitted func(name string) bool) (string, error) {
	var listing []byte
	err := r.WalkFiles(dir, func(name string, data []byte) error {
		if isOmitted(name) {
			return nil
		}
		listing = fmt.Appendf(listing, "%s  %q\n", lang.Digest(data), strings.TrimPrefix(name, dir+"/"))
		return nil
	})
	return DigestArchive(listing), err
}

// Verify checks the module's files in dir against its digest.
func (m Module) Verify(r *lang.Reader, dir string) error {
	digest, err := DigestTree(r, dir)
	if err == nil && digest != m.Digest {
		digest, err = digestFiles(r, dir, lang.IsAppleDouble)
	}

	if err == nil && digest != m.Digest {
		return diag.List{{Code: Code, Pos: m.Pos, Message: "the module " + m.String() + " in " + dir + " does not match its digest", Hint: suggestRepair(r, dir), Cause: diag.NotFetched}}
	}
	return err
}

// suggestRepair returns the hint for a module that does not match its digest.
func suggestRepair(r *lang.Reader, dir string) string {
	hasCRLF := false
	_ = r.WalkFiles(dir, func(_ string, data []byte) error { // the reader has cached these files
		hasCRLF = hasCRLF || bytes.Contains(data, []byte("\r\n"))
		return nil
	})

	hint := FetchHint + " to download it again"
	if hasCRLF {
		hint += "; if Git wrote its CRLF line endings, mark that directory as -text in .gitattributes"
	}
	return hint
}
