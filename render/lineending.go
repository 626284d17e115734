package render

import (
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// warnOfCRLF returns a warning for each of lang.Result.CRLFFiles.
func warnOfCRLF(files []string) (warnings diag.List) {
	for _, file := range files {
		warnings = append(warnings, diag.Diagnostic{
			Code: lang.CodeCarriageReturn, Pos: diag.Position{File: file},
			Message: "the program reads this file with its CRLF line endings, so a checkout with LF may render other documents",
			Hint:    "save the file with LF, and give it 'text eol=lf' in .gitattributes; if CRLF is intended, ignore " + lang.CodeCarriageReturn + " under lint.ignore",
		})
	}
	return warnings
}
