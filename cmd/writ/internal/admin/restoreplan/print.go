package restoreplan

import (
	"fmt"
	"io"
	"strings"

	"github.com/writ-dev/writ/apply"
)

// Summarize counts the objects by what happens to them.
func (p *Plan) Summarize() string {
	counts := map[apply.Action]int{}
	for _, o := range p.Objects {
		counts[o.Action]++
	}
	return fmt.Sprintf("%d to create, %d to change, %d unchanged, %d left out", counts[apply.Create], counts[apply.Update], counts[apply.Unchanged]+counts[apply.Keep], len(p.Excluded))
}

// Print lists the objects as a plan of writ apply does.
func (p *Plan) Print(w io.Writer, color bool) error {
	if err := apply.PrintObjects(w, p.Objects, color); err != nil {
		return err
	}

	var text strings.Builder
	for _, e := range p.Excluded {
		fmt.Fprintf(&text, "  left out %s: %s\n", e.Key, e.Reason)
	}
	if p.Derived > 0 {
		fmt.Fprintf(&text, "  skipped %d generated objects, such as pods and Events\n", p.Derived)
	}

	_, err := io.WriteString(w, text.String())
	return err
}
