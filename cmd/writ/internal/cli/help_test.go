package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/render"
)

// silent are the verbs whose results are no data: they run until they are
// stopped, print what others wrote, or only do something.
var silent = map[string]bool{
	"writ agent": true, "writ server": true, "writ up": true, "writ ui": true, "writ logs": true, "writ init": true,
	"writ cache clean": true, "writ image rm": true, "writ key new": true, "writ key rotate": true, "writ key prune": true,
	"writ apparmor": true, "writ systemd": true, "writ fetch": true, "writ lsp": true, "writ debug": true,
	"writ observer run": true, "writ exec": true, "writ takeover": true,
}

// TestHelp: every verb says in a line what it is for, shows how it is used, and
// has its results as JSON.
func TestHelp(t *testing.T) {
	root := (&app{out: io.Discard, err: io.Discard}).root()
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		for _, sub := range c.Commands() {
			walk(sub)
		}
		path := c.CommandPath()
		if c == root {
			return
		}
		if c.Short == "" || strings.HasSuffix(c.Short, ".") {
			t.Errorf("%s: its line is %q", path, c.Short)
		}
		if c.IsAdditionalHelpTopicCommand() {
			return
		}
		if !strings.Contains(c.Example, path) || !strings.HasPrefix(c.Example, "  ") {
			t.Errorf("%s has no example of its use, but %q", path, c.Example)
		}
		if c.HasSubCommands() {
			return
		}
		if o := c.Flags().Lookup("output"); (o == nil) != silent[path] {
			t.Errorf("%s has the flag -o: %t", path, o != nil)
		}
	}
	walk(root)
}

// TestProjectTopic: what the help shows is a project.
func TestProjectTopic(t *testing.T) {
	_, example, _ := strings.Cut(projectTopic().Long, "\n\n")
	example, _, _ = strings.Cut(example, "\n\n")
	p, err := render.ParseProject([]byte(example))
	if err != nil || len(p.Units) != 2 || len(p.Environments) != 2 {
		t.Errorf("%+v, %v", p, err)
	}
}
