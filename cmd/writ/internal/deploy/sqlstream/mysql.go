package sqlstream

import (
	"bytes"
	"fmt"
	"slices"
)

const accountPart = "(?:`x*`|'x*'|\"x*\"|[\\w.%-]+)"

var (
	definerClause = compileStart(`(?:CREATE|ALTER) (?:OR REPLACE )?(?:ALGORITHM\s*=\s*\w+ )?(DEFINER\s*=\s*` + accountPart + `(?:@` + accountPart + `|\(\))?)`)
	// A dump changes the database's character set for the routines that had another.
	alteredDatabase = compileStart("ALTER DATABASE (`x*`)")
	useDatabase     = compileStart(`USE\b`)
	setSQLMode      = compileStart(`SET (SESSION )?sql_mode\b`)
	// These statements enclose a dump even if it has no comments.
	saveSettings    = compileStart(`SET @OLD_CHARACTER_SET_CLIENT\b`)
	restoreSettings = compileStart(`SET CHARACTER_SET_CLIENT\s*=\s*@OLD_CHARACTER_SET_CLIENT\b`)
)

var mySQLOmissions = []omission{
	{omittedGrants, compileStart(`(GRANT|REVOKE|FLUSH PRIVILEGES)\b`)},
	{omittedDatabase, compileStart(`(CREATE( OR REPLACE)?|DROP) (DATABASE|SCHEMA)\b`)},
	{"replication settings", compileStart(`SET (@@GLOBAL.GTID_PURGED|@@SESSION.SQL_LOG_BIN|GLOBAL gtid_slave_pos)\b|CHANGE (MASTER|REPLICATION)\b`)},
}

func (r *rewriter) rewriteMySQL(p piece) ([]byte, error) {
	switch {
	case p.kind == command && !delimiterCommand.Match(p.text):
		return nil, fmt.Errorf("a load cannot run the client's command %.2s; put all statements in one file", p.text)
	case useDatabase.Match(p.code):
		if bytes.Contains(p.text, []byte("\n")) {
			return nil, fmt.Errorf("end the line of USE with %q", r.delimiter)
		}
		return r.selectDatabase(p, len(useDatabase.Find(p.code)))
	case definerClause.Match(p.code):
		r.Omitted["definers"]++
		return removeGroup(p.text, definerClause.FindSubmatchIndex(p.code)), nil
	case alteredDatabase.Match(p.code):
		return removeGroup(p.text, alteredDatabase.FindSubmatchIndex(p.code)), nil
	case setSQLMode.Match(p.code):
		r.hasEscapes = !bytes.Contains(bytes.ToUpper(p.text), []byte("NO_BACKSLASH_ESCAPES"))
	case saveSettings.Match(p.code):
		r.unclosed = fmt.Sprintf("a whole dump restores the setting that line %d saves", p.line)
	case restoreSettings.Match(p.code):
		r.unclosed = ""
	}
	return r.applyOmissions(p, mySQLOmissions), nil
}

// removeGroup returns text without the first group of a match.
func removeGroup(text []byte, match []int) []byte {
	return slices.Concat(text[:match[2]], keepLineEnds(text[match[2]:match[3]]), text[match[3]:])
}
