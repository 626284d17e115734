package sqlstream

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"regexp"
)

type pieceKind int

const (
	// filler is white space or a comment between statements.
	filler pieceKind = iota
	statement
	// command is a line for the client program: DELIMITER, or psql's backslash commands.
	command
)

// piece is a part of the input. It is valid until the next piece is read.
type piece struct {
	kind pieceKind
	line int
	text []byte
	// code is text with spaces for comments, and with x for the bytes between quotes.
	code []byte
}

// scanner splits SQL as psql and mysql do.
type scanner struct {
	input     *bufio.Reader
	isMySQL   bool
	delimiter []byte
	// hasEscapes says that a backslash escapes a quote in an ordinary string.
	hasEscapes bool

	line int
	// rest is the unread part of the current line.
	rest  []byte
	piece piece
}

var (
	delimiterCommand = regexp.MustCompile(`(?i)^delimiter[ \t]+(\S+)`)
	dollarQuote      = regexp.MustCompile(`^\$([\pL_][\pL\d_]*)?\$`)
	versionedComment = regexp.MustCompile(`^/\*M?!\d*`)
	sendCommand      = regexp.MustCompile(`^\\(gset|gexec|g)\b`)
)

// fill reads a line if the current line is used up.
func (s *scanner) fill() (err error) {
	if len(s.rest) > 0 {
		return nil
	}

	s.rest, err = s.input.ReadBytes('\n')
	if !s.isMySQL && bytes.IndexByte(s.rest, 0) >= 0 { // psql would skip the rest of the line
		return fmt.Errorf("line %d has a NUL byte, so the input is damaged or is not SQL in UTF-8", s.line+1)
	}
	if len(s.rest) > 0 && (err == nil || err == io.EOF) {
		s.line++
		return nil
	}
	return err
}

func (s *scanner) isAt(prefix string) bool {
	return len(s.rest) >= len(prefix) && string(s.rest[:len(prefix)]) == prefix
}

// take moves n bytes to the piece.
func (s *scanner) take(n int) {
	s.piece.text = append(s.piece.text, s.rest[:n]...)
	s.piece.code = append(s.piece.code, s.rest[:n]...)
	s.rest = s.rest[n:]
}

func (s *scanner) takeMasked(n int, mask byte) {
	s.take(n)
	taken := s.piece.code[len(s.piece.code)-n:]
	for i := range taken {
		taken[i] = mask
	}
}

// readPiece returns io.EOF only between pieces.
func (s *scanner) readPiece() (piece, error) {
	if err := s.fill(); err != nil {
		return piece{}, err
	}
	s.piece = piece{line: s.line, text: s.piece.text[:0], code: s.piece.code[:0]}

	var err error
	switch spaces := len(s.rest) - len(bytes.TrimLeft(s.rest, " \t\r\n\f")); {
	case spaces > 0:
		s.take(spaces)
	case s.isAtComment():
		err = s.takeComment()
	case s.isMySQL && delimiterCommand.Match(s.rest):
		s.delimiter = delimiterCommand.FindSubmatch(s.rest)[1]
		fallthrough
	case s.isAt(`\`):
		s.piece.kind = command
		s.take(len(bytes.TrimRight(s.rest, "\r\n")))
	default:
		s.piece.kind = statement
		err = s.takeStatement()
	}

	if err == io.EOF {
		err = fmt.Errorf("%w in the statement or comment that starts on line %d; if the file is whole, close its quotes and end it with %q", errCutOff, s.piece.line, s.delimiter)
	}
	return s.piece, err
}

func (s *scanner) isAtComment() bool {
	switch {
	case s.isAt("--"):
		return !s.isMySQL || len(s.piece.text) == 0 || len(s.rest) == 2 || s.rest[2] <= ' '
	case s.isAt("/*"):
		// MySQL runs a comment that has a version. No server has the version of MariaDB's sandbox mark.
		opening := versionedComment.Find(s.rest)
		return !s.isMySQL || opening == nil || bytes.HasSuffix(opening, []byte("999999"))
	}
	return s.isMySQL && s.isAt("#")
}

func (s *scanner) takeComment() error {
	if !s.isAt("/*") {
		if bytes.ContainsRune(bytes.TrimSpace(s.rest), '\r') { // it could hide the statements after it
			return fmt.Errorf("line %d has a carriage return inside a comment; end the lines with LF or CRLF", s.line)
		}
		s.takeMasked(len(s.rest), ' ')
		return nil
	}

	s.takeMasked(2, ' ')
	for depth := 1; depth > 0; {
		switch err := s.fill(); {
		case err != nil:
			return err
		case s.isAt("*/"):
			depth--
			s.takeMasked(2, ' ')
		case s.isAt("/*") && !s.isMySQL:
			depth++
			s.takeMasked(2, ' ')
		default:
			s.takeMasked(1, ' ')
		}
	}
	return nil
}

func (s *scanner) takeStatement() error {
	for {
		err := s.fill()
		switch {
		case err != nil:
		case bytes.HasPrefix(s.rest, s.delimiter):
			s.take(len(s.delimiter))
			return nil
		case !s.isMySQL && s.isAt(`\`):
			if !sendCommand.Match(s.rest) {
				return fmt.Errorf("line %d has a backslash outside quotes; end the statement before it", s.line)
			}
			s.take(len(s.rest))
			return nil
		default:
			err = s.takeToken()
		}

		if err != nil {
			return err
		}
	}
}

func (s *scanner) takeToken() error {
	switch c := s.rest[0]; {
	case c == '\'', c == '"' && s.isMySQL:
		return s.takeQuoted(1, s.hasEscapes)
	case c == '"', c == '`' && s.isMySQL:
		return s.takeQuoted(1, false)
	case !s.isMySQL && (s.isAt("E'") || s.isAt("e'")):
		s.take(1)
		return s.takeQuoted(1, true)
	case !s.isMySQL && c == '$' && dollarQuote.Match(s.rest):
		return s.takeQuoted(len(dollarQuote.Find(s.rest)), false)
	case s.isAtComment():
		return s.takeComment()
	case s.isAt("/*"):
		s.takeMasked(len(versionedComment.Find(s.rest)), ' ')
	case s.isMySQL && s.isAt("*/") && !s.isAt("*/*"):
		s.takeMasked(2, ' ')
	default:
		n := 1
		for s.isWordByte(c) && n < len(s.rest) && s.isWordByte(s.rest[n]) {
			n++
		}
		s.take(n)
	}
	return nil
}

func (s *scanner) isWordByte(c byte) bool {
	switch {
	case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '_', c >= 0x80:
		return true
	}
	return c == '$' && !s.isMySQL
}

// takeQuoted takes a string or a name whose opening quote has width bytes.
func (s *scanner) takeQuoted(width int, hasEscapes bool) error {
	quote := string(s.rest[:width])
	s.take(width)

	for {
		switch err := s.fill(); {
		case err != nil:
			return err
		case hasEscapes && s.isAt(`\`), width == 1 && s.isAt(quote+quote):
			s.takeMasked(min(2, len(s.rest)), 'x')
		case s.isAt(quote):
			s.take(width)
			return nil
		default:
			n := 1
			for n < len(s.rest) && s.rest[n] != quote[0] && s.rest[n] != '\\' {
				n++
			}
			s.takeMasked(n, 'x')
		}
	}
}

// copyRows copies the data that follows a COPY statement. A row can have any length.
func (s *scanner) copyRows(w io.Writer) error {
	if _, err := w.Write(s.rest); err != nil {
		return err
	}
	s.rest = nil

	for isLineStart := true; ; {
		part, err := s.input.ReadSlice('\n')
		if isLineStart {
			s.line++
		}

		isEnd := isLineStart && string(bytes.TrimRight(part, "\r\n")) == `\.`
		if err == io.EOF && !isEnd {
			return fmt.Errorf(`%w in the rows of the COPY on line %d, which must end with the line "\."`, errCutOff, s.piece.line)
		}
		if err != nil && err != io.EOF && err != bufio.ErrBufferFull {
			return err
		}
		isLineStart = err == nil

		if _, err := w.Write(part); err != nil || isEnd {
			return err
		}
	}
}
