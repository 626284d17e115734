package display

import "github.com/writ-dev/writ/internal/phrase"

// ListSome joins the first few names, and counts the others.
func ListSome(names []string) string { return phrase.JoinFirst(names, 3) }
