// Package sqlstream reads the SQL of PostgreSQL's and MySQL's dumps and of seed files. It
// detects input that is cut off, and removes what ties it to one login or database. It holds
// one statement in memory at a time, and never changes rows or strings.
package sqlstream

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
)

const bufferSize = 64 << 10

var errCutOff = errors.New("the input is cut off")

// Summary describes the input of Rewrite.
type Summary struct {
	// IsDump says that the input has the first and the last line of a dump.
	IsDump bool
	// Omitted counts what was left out, by its description.
	Omitted map[string]int
}

// The descriptions in Summary.Omitted that both dialects use.
const (
	omittedGrants   = "grants"
	omittedDatabase = "statements about the original database"
)

// omission is a type of statement to leave out.
type omission struct {
	description string
	pattern     *regexp.Regexp
}

// compileStart returns a pattern for the start of a statement, in which a space stands for any white space.
func compileStart(pattern string) *regexp.Regexp {
	return regexp.MustCompile(`(?is)^\s*(?:` + strings.ReplaceAll(pattern, " ", `\s+`) + `)`)
}

var (
	dumpHeaders = map[string]*regexp.Regexp{
		api.FormatPostgreSQL: regexp.MustCompile(`^-- PostgreSQL database dump\s*$`),
		api.FormatMySQL:      regexp.MustCompile(`^-- (MySQL|MariaDB) dump \d`),
	}
	dumpTrailer = regexp.MustCompile(`^-- (PostgreSQL database dump complete|Dump completed)`)
)

type rewriter struct {
	scanner
	Summary
	format string

	hasStatements bool
	awaitsTrailer bool
	// unclosed describes a statement whose counterpart has yet to come.
	unclosed string
	// database is the name of the database that the input has selected.
	database string
	// hasCreated is false during the statements of pg_dump --clean.
	hasCreated bool
	// isInFunction is true between BEGIN ATOMIC and END.
	isInFunction bool
}

// Rewrite copies SQL of a format, which is api.FormatPostgreSQL or api.FormatMySQL. Lines
// keep their numbers. After an error, the output must not be committed.
func Rewrite(w io.Writer, input io.Reader, format string) (Summary, error) {
	isMySQL := format == api.FormatMySQL
	r := &rewriter{
		input: bufio.NewReaderSize(input, bufferSize), isMySQL: isMySQL, hasEscapes: isMySQL, delimiter: []byte(";"),
		Omitted: map[string]int{},
		format:  format,
	}

	output := bufio.NewWriterSize(w, bufferSize)
	var err error
	for err == nil {
		err = r.copyPiece(output)
	}

	switch {
	case err != io.EOF:
		return Summary{}, err
	case r.awaitsTrailer:
		return Summary{}, fmt.Errorf("%w after line %d: it lacks the comment that ends a dump; copy or dump it again", errCutOff, r.line)
	case r.unclosed != "":
		return Summary{}, fmt.Errorf("%w after line %d: %s", errCutOff, r.line, r.unclosed)
	case !r.hasStatements:
		return Summary{}, errors.New("the input has no SQL statements")
	}
	return r.Summary, output.Flush()
}

func (r *rewriter) copyPiece(w io.Writer) error {
	p, err := r.readPiece()
	if err != nil {
		return err
	}
	r.hasStatements = r.hasStatements || p.kind == statement

	text := p.text
	switch {
	case p.kind == filler:
		err = r.readMarks(p)
		if r.isMySQL { // its client would take a CR for a part of a statement or a delimiter
			text = bytes.ReplaceAll(text, []byte("\r"), nil)
		}
	case r.isMySQL:
		text, err = r.rewriteMySQL(p)
	default:
		text, err = r.rewritePostgreSQL(p)
	}
	if err != nil {
		return fmt.Errorf("line %d: %w", p.line, err)
	}

	if _, err := w.Write(text); err != nil {
		return err
	}
	if !r.isMySQL && copyFromInput.Match(p.code) {
		return r.copyRows(w)
	}
	return nil
}

// readMarks notes the comments with which a dump starts and ends.
func (r *rewriter) readMarks(p piece) error {
	for format, header := range dumpHeaders {
		switch {
		case !header.Match(p.text):
		case format != r.format:
			return fmt.Errorf("this is a %s dump, but the instance needs %s", format, r.format)
		case r.awaitsTrailer:
			return fmt.Errorf("%w: a second dump starts before the first has ended", errCutOff)
		default:
			r.IsDump = true
			r.awaitsTrailer = true
		}
	}

	if dumpTrailer.Match(p.text) {
		r.awaitsTrailer = false
	}
	return nil
}

// omit counts a piece as left out, and returns its replacement.
func (r *rewriter) omit(p piece, description string) []byte {
	r.Omitted[description]++
	return keepLineEnds(p.text)
}

func keepLineEnds(text []byte) []byte {
	return bytes.Repeat([]byte("\n"), bytes.Count(text, []byte("\n")))
}

func (r *rewriter) applyOmissions(p piece, omissions []omission) []byte {
	for _, o := range omissions {
		if o.pattern.Match(p.code) {
			return r.omit(p, o.description)
		}
	}
	return p.text
}

// selectDatabase omits a piece that selects a database, whose name starts at an offset.
func (r *rewriter) selectDatabase(p piece, offset int) ([]byte, error) {
	name := strings.Trim(string(p.text[offset:]), " \t\r\n;`\"")
	if r.database != "" && r.database != name {
		return nil, fmt.Errorf("the input has the databases %s and %s; dump only one of them", r.database, name)
	}

	r.database = name
	return r.omit(p, omittedDatabase), nil
}
