package render

import (
	"bytes"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

const carriageReturnHint = "save the file with LF, and give it 'text eol=lf' in .gitattributes; if CRLF is intended, ignore " + lang.CodeCarriageReturn + " under lint.ignore"

// readCRLFFiles returns the content of the evaluation's files with CRLF, by name.
func readCRLFFiles(o Options, result *lang.Result) map[string][]byte {
	reader := lang.NewReader(lang.Program{FS: o.FS, Overlay: o.Overlay, Still: o.Still, Shared: o.Shared})
	files := map[string][]byte{}

	for _, name := range result.CRLFFiles {
		if path.Ext(name) == ".cue" { // CUE discards carriage returns
			continue
		}
		if data, err := reader.ReadFile(name); err == nil { // it may have been deleted since
			files[name] = data
		}
	}
	return files
}

// findCarriageReturns warns once of each file whose CRLF line endings reach a document.
// It compares text, because helm and kustomize do not report where a value comes from.
// A "\r\n" that is written as an escape matches no line of a file.
func findCarriageReturns(docs []Document, crlfFiles map[string][]byte) (found diag.List) {
	if len(crlfFiles) == 0 {
		return nil
	}

	var filesByLine map[string][]string
	isReported := map[string]bool{}

	for _, d := range docs {
		if !mayHaveCarriageReturn(d) {
			continue
		}

		for at, v := range d.Origin.Value().All() {
			text := v.Text
			if strings.HasPrefix(at, ".binaryData") || api.Secret.Is(d.Object) && strings.HasPrefix(at, ".data") {
				text = decodeBase64(text)
			}

			lines := listCRLines(text)
			if len(lines) > 0 && filesByLine == nil {
				filesByLine = indexCRLines(crlfFiles)
			}

			file := findSourceOfLines(lines, filesByLine)
			if file == "" || isReported[file] {
				continue
			}

			isReported[file] = true
			found = append(found, diag.Diagnostic{
				Code: lang.CodeCarriageReturn, Pos: diag.Position{File: file}, Object: d.Object.Key().String(), Path: at,
				Message: "contains the CRLF line endings of this file, so a checkout with LF renders another value",
				Hint:    carriageReturnHint,
			})
		}
	}
	return found
}

func mayHaveCarriageReturn(d Document) bool {
	_, hasBinaryData := d.Origin.Value().Field("binaryData")
	return hasBinaryData || api.Secret.Is(d.Object) || bytes.Contains(d.Object.JSON(), []byte(`\r`))
}

// listCRLines returns the nonblank lines that end in a carriage return, trimmed.
func listCRLines(text string) (lines []string) {
	if !strings.Contains(text, "\r") || lang.IsBinary([]byte(text)) {
		return nil
	}

	for line := range strings.SplitSeq(text, "\n") {
		if trimmed := strings.TrimSpace(line); trimmed != "" && strings.HasSuffix(line, "\r") {
			lines = append(lines, trimmed)
		}
	}
	return lines
}

// indexCRLines maps each line of listCRLines to the files that have it.
func indexCRLines(crlfFiles map[string][]byte) map[string][]string {
	filesByLine := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(crlfFiles)) {
		for _, line := range listCRLines(string(crlfFiles[name])) {
			if files := filesByLine[line]; len(files) == 0 || files[len(files)-1] != name {
				filesByLine[line] = append(files, name)
			}
		}
	}
	return filesByLine
}

// findSourceOfLines returns the file that has most of the lines, or "" if none has any.
func findSourceOfLines(lines []string, filesByLine map[string][]string) (source string) {
	counts := map[string]int{}
	for _, line := range lines {
		for _, file := range filesByLine[line] {
			counts[file]++
			if counts[file] > counts[source] {
				source = file
			}
		}
	}
	return source
}
