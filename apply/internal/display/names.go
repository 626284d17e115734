package display

import (
	"github.com/writ-dev/writ/lang/diag"
)

import "github.com/writ-dev/writ/internal/phrase"

// ListSome joins the first few names, and counts the others.
func ListSome(names []string) string { return phrase.JoinFirst(names, 3) }

// FormatPosition returns a source position as the last thing on a line, or "" if it is unknown.
func FormatPosition(pos diag.Position) string {
	if !pos.IsValid() {
		return ""
	}
	return "  (" + pos.String() + ")"
}
