package apply

import (
	"fmt"

	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/secret"
)

// Differences tells in lines how the live objects are not as the documents, for
// who only wants to know.
func (p *Plan) Differences() []string {
	var all []string
	for _, o := range p.Objects {
		switch o.Action {
		case Create:
			all = append(all, o.Key.String()+" is missing")
		case Delete, Orphan:
			all = append(all, o.Key.String()+" is not in the documents")
		}
		for _, c := range o.alignChanges() {
			if secret.Is(o.Key) {
				all = append(all, fmt.Sprintf("%s %s differs from the documents", o.Key, c.Path))
				continue
			}
			by := ""
			if c.By != nil {
				by = ", set by " + ownerText(*c.By)
			}
			texts := display.Contrast("absent", c.Old, c.New)
			all = append(all, display.Escape(fmt.Sprintf("%s %s is %s, not %s%s", o.Key, c.Path, texts[0], texts[1], by)))
		}
	}
	return all
}
