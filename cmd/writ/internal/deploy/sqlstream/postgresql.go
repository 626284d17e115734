package sqlstream

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

var (
	copyFromInput    = compileStart(`\\?COPY\s.*\bFROM stdin\b`)
	beginTransaction = compileStart(`(BEGIN|START TRANSACTION)\b`)
	endTransaction   = compileStart(`(COMMIT|END)\b`)
	abortTransaction = compileStart(`(ROLLBACK|ABORT)( WORK| TRANSACTION)?( AND( NO)? CHAIN)?\s*[;\\]|PREPARE TRANSACTION\b`)
	beginFunction    = compileStart(`CREATE\s.*\bBEGIN ATOMIC\b( END\b)?`)
	createObject     = compileStart(`CREATE( DATABASE\b)?`)
	createSchema     = compileStart(`CREATE SCHEMA ([^\s;]+);`)
	dropObject       = compileStart(`DROP\s|ALTER\s.*\sDROP\s`)
	setStringSyntax  = compileStart(`SET standard_conforming_strings\b`)
	// Servers before version 17 do not know this setting.
	disableTimeout = compileStart(`SET transaction_timeout = 0;`)
)

var postgreSQLOmissions = []omission{
	{"owners", compileStart(`(SET|RESET) SESSION AUTHORIZATION\b`)},
	{omittedGrants, compileStart(`(GRANT|REVOKE|ALTER DEFAULT PRIVILEGES)\s`)},
	{omittedDatabase, compileStart(`(CREATE|ALTER|DROP|COMMENT ON) DATABASE\s`)},
	// Only the owner may set them, and that is often the server's administrator.
	{"comments on extensions and the schema public", compileStart(`COMMENT ON (EXTENSION|SCHEMA public)\s`)},
}

var (
	// A comma outside parentheses would mean that the statement also does something else.
	changeOwner = compileStart(`ALTER\s[^,(]*(\(.*\)\s*)?\bOWNER TO [^\s,]+\s*;`)
	otherChange = compileStart(`ALTER\s.*\s(RENAME|ADD)\s`)
)

// rewritePostgreSQL also removes the input's own transactions, since a load is one transaction.
func (r *rewriter) rewritePostgreSQL(p piece) ([]byte, error) {
	if p.kind == command {
		return r.rewritePsqlCommand(p)
	}
	if m := createObject.FindSubmatch(p.code); m != nil && m[1] == nil {
		r.hasCreated = true
	}

	switch {
	case r.isInFunction:
		r.isInFunction = !endTransaction.Match(p.code)
	case beginFunction.Match(p.code):
		r.isInFunction = beginFunction.FindSubmatch(p.code)[1] == nil
	case beginTransaction.Match(p.code):
		r.unclosed = fmt.Sprintf("the transaction of line %d has no COMMIT", p.line)
		return keepLineEnds(p.text), nil
	case endTransaction.Match(p.code):
		r.unclosed = ""
		return keepLineEnds(p.text), nil
	case abortTransaction.Match(p.code):
		return nil, errors.New("a load is one transaction, which the input cannot end; use a savepoint")
	case disableTimeout.Match(p.code):
		return append(keepLineEnds(p.text), "SELECT pg_catalog.set_config(name, '0', false) FROM pg_catalog.pg_settings WHERE name = 'transaction_timeout';"...), nil
	case setStringSyntax.Match(p.code):
		r.hasEscapes = bytes.Contains(bytes.ToLower(p.text), []byte("off"))
	case changeOwner.Match(p.code) && !otherChange.Match(p.code):
		return r.omit(p, "owners"), nil
	case r.awaitsTrailer && !r.hasCreated && dropObject.Match(p.code):
		return r.omit(p, "statements of pg_dump --clean"), nil
	case r.awaitsTrailer && createSchema.Match(p.code):
		// An empty database has public, and the schemas of its extensions.
		name := createSchema.FindSubmatchIndex(p.code)[2]
		return slices.Concat(p.text[:name], []byte("IF NOT EXISTS "), p.text[name:]), nil
	}
	return r.applyOmissions(p, postgreSQLOmissions), nil
}

func (r *rewriter) rewritePsqlCommand(p piece) ([]byte, error) {
	name := string(bytes.Fields(p.text)[0])
	switch name {
	case `\restrict`, `\unrestrict`:
		return nil, nil // an older psql lacks them, and this function restricts the commands
	case `\connect`, `\c`:
		return r.selectDatabase(p, len(name))
	case `\set`, `\unset`, `\echo`, `\encoding`, `\timing`, `\pset`:
		if !bytes.ContainsAny(p.text[1:], "\\`") {
			return p.text, nil
		}
	case `\copy`:
		if copyFromInput.Match(p.code) {
			return p.text, nil
		}
	}
	return nil, fmt.Errorf("a load cannot run this %.20s command of psql; put all statements and rows in one file", name)
}
