// Package junit writes the JUnit XML format that CI systems read.
package junit

import (
	"encoding/xml"
	"fmt"
	"io"
)

// Report is the root element. Write computes all totals.
type Report struct {
	XMLName xml.Name `xml:"testsuites"`
	Name    string   `xml:"name,attr,omitempty"`
	totals
	Time   string  `xml:"time,attr,omitempty"`
	Suites []Suite `xml:"testsuite"`
	// CountSkipped adds the skipped attribute to the totals.
	CountSkipped bool `xml:"-"`
}

// Suite is a group of test cases.
type Suite struct {
	Name string `xml:"name,attr"`
	File string `xml:"file,attr,omitempty"`
	totals
	Time  string `xml:"time,attr,omitempty"`
	Cases []Case `xml:"testcase"`
}

// Case is one test.
type Case struct {
	Name      string    `xml:"name,attr"`
	Class     string    `xml:"classname,attr"`
	File      string    `xml:"file,attr,omitempty"`
	Line      int       `xml:"line,attr,omitempty"`
	Time      string    `xml:"time,attr,omitempty"`
	Failures  []Problem `xml:"failure"`
	Error     *Problem  `xml:"error"`
	Skipped   *Problem  `xml:"skipped"`
	SystemOut string    `xml:"system-out,omitempty"`
}

// Problem is the reason why a case did not pass.
type Problem struct {
	Message string `xml:"message,attr"`
	Type    string `xml:"type,attr,omitempty"`
	Text    string `xml:",chardata"`
}

type totals struct {
	Tests    int  `xml:"tests,attr"`
	Failures int  `xml:"failures,attr"`
	Errors   int  `xml:"errors,attr"`
	Skipped  *int `xml:"skipped,attr"`
}

func (r Report) countCases(cases []Case) totals {
	t, skipped := totals{Tests: len(cases)}, 0
	for _, c := range cases {
		switch {
		case len(c.Failures) > 0:
			t.Failures++
		case c.Error != nil:
			t.Errors++
		case c.Skipped != nil:
			skipped++
		}
	}
	if r.CountSkipped {
		t.Skipped = &skipped
	}
	return t
}

// Write writes the report as an XML document.
func (r Report) Write(w io.Writer) error {
	var all []Case
	for i, s := range r.Suites {
		r.Suites[i].totals, all = r.countCases(s.Cases), append(all, s.Cases...)
	}
	r.totals = r.countCases(all)
	text, err := xml.MarshalIndent(r, "", "  ")
	if err == nil {
		_, err = fmt.Fprintf(w, "%s%s\n", xml.Header, text)
	}
	return err
}
