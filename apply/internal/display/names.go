package display

import (
	"fmt"
	"strings"
)

// ListSome joins the first few names, and counts the others.
func ListSome(names []string) string {
	const most = 3
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
