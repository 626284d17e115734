package tool

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// helm gets no cluster. For a plan, each call of lookup in the copy of the chart goes to a template
// that has the answers so far. Without an answer it fails, and the caller supplies it for the next run.

var (
	lookupCall    = regexp.MustCompile(`[{(|\s=-]lookup\s`)
	lookupRequest = regexp.MustCompile(`writ-lookup:([\w+/=]+);`)
)

const lookupTemplate = `{{define "writ.lookup"}}{{$query := printf "%%v|%%v|%%v|%%v" (index . 0) (index . 1) (index . 2) (index . 3)}}{{$known := dict %s}}` +
	`{{if hasKey $known $query}}{{get $known $query}}{{else}}{{fail (print "writ-lookup:" (b64enc $query) ";")}}{{end}}{{end}}`

func (f *chartFiles) answersLookups() bool { return f.usesLookup && f.chart.Settings.Live != nil }

// redirectLookups defines its template at the end, where it moves no line.
func (f *chartFiles) redirectLookups(text []byte) []byte {
	var known []string
	for query, answer := range f.chart.Settings.Live.Objects {
		known = append(known, strconv.Quote(query), strconv.Quote(answer))
	}

	text = rewriteCalls(text, "lookup", "list", ` | include "writ.lookup" | fromJson `)
	return fmt.Appendf(text, lookupTemplate, strings.Join(known, " "))
}

// findRequest returns the request for a lookup that a failure of helm stands for, or nil.
func findRequest(failure error) error {
	match := lookupRequest.FindStringSubmatch(failure.Error())
	if match == nil {
		return nil
	}

	query, _ := base64.StdEncoding.DecodeString(match[1]) // a damaged one finds nothing
	return diag.List{newRequest(string(query))}
}

func newRequest(query string) diag.Diagnostic {
	return diag.Diagnostic{Code: lang.CodeLookup, Object: query, Message: "the chart needs this object from the cluster"}
}
