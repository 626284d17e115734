package check

import (
	"encoding/json"
	"io"
)

// jsonReport is the JSON form of a Report.
type jsonReport struct {
	// Checked is the number of documents that were validated.
	Checked int `json:"checked"`
	// Unchecked is the number of documents that could not be validated, for example for lack of a schema.
	Unchecked int `json:"unchecked"`
	// Errors is the number of findings that are errors.
	Errors int `json:"errors"`
	// Warnings is the number of findings that are warnings.
	Warnings int `json:"warnings"`
	// Findings lists the errors and warnings. With a base, it lists only the new findings.
	Findings []Finding `json:"findings"`
	// Documents lists what was checked.
	Documents []Document `json:"documents"`
	// Unresolved lists the references whose targets are not among the documents.
	Unresolved []Finding `json:"unresolved,omitempty"`
	// Base is the revision that the findings were compared with.
	Base string `json:"base,omitempty"`
	// Inherited lists the findings that the base has too.
	Inherited []Finding `json:"inherited,omitempty"`
}

// WriteJSON writes the report with its counts.
func (r *Report) WriteJSON(w io.Writer) error {
	out := jsonReport{r.Checked(), r.Unchecked(), r.Count(Error), r.Count(Warning), r.Findings, r.Documents, r.Unresolved, r.Base, r.Inherited}
	if out.Findings == nil {
		out.Findings = []Finding{}
	}
	if out.Documents == nil {
		out.Documents = []Document{}
	}
	b, err := json.MarshalIndent(out, "", "  ")
	if err != nil {
		return err
	}
	_, err = w.Write(append(b, '\n'))
	return err
}
