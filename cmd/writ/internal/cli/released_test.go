package cli

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// listCommandLine returns one line for each command, alias, flag and shorthand.
func listCommandLine(cmd *cobra.Command) []string {
	path := cmd.CommandPath()
	lines := []string{path}
	for _, alias := range cmd.Aliases {
		lines = append(lines, path+" alias "+alias)
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		// At the release, pflag had no name for the type of an address range.
		valueType := strings.TrimSuffix(f.Value.Type(), "*netip.Prefix")

		lines = append(lines, path+" --"+f.Name+" "+valueType)
		if f.Shorthand != "" {
			lines = append(lines, path+" -"+f.Shorthand+" is --"+f.Name)
		}
	})
	for _, sub := range cmd.Commands() {
		lines = append(lines, listCommandLine(sub)...)
	}
	return lines
}

// The file is the output of listCommandLine at the released commit 558b6727.
func TestReleasedCommandsAndFlagsExist(t *testing.T) {
	released, err := os.ReadFile("testdata/released-commands.txt")
	if err != nil {
		t.Fatal(err)
	}
	current := listCommandLine(new(app).root())
	for line := range strings.SplitSeq(strings.TrimSpace(string(released)), "\n") {
		if !slices.Contains(current, line) {
			t.Errorf("%q was released and no longer exists", line)
		}
	}
}
