package workload

import (
	"path"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
)

// checkCommands warns of commands whose first item holds the arguments too.
func checkCommands(c container) (found []api.Problem) {
	check := func(at string, command []string) {
		if len(command) > 0 && isCommandLine(command[0]) {
			found = append(found, newWarning(CodeUnsplitCommand, at+"[0]",
				`make each word an item of the list, or start the list with "sh", "-c"`,
				"the command line is one word, so all of it is taken as the name of a program"))
		}
	}

	check(c.path+".command", c.Command)
	for _, h := range c.listHandlers() {
		if h.Exec != nil {
			check(h.path+".exec.command", h.Exec.Command)
		}
	}
	return found
}

// isCommandLine tells a program with arguments from a path that contains spaces.
func isCommandLine(program string) bool {
	words := strings.Fields(program)
	if len(words) < 2 {
		return false
	}

	startsArgument := func(word string) bool {
		return len(word) > 1 && (word[0] == '-' || word[0] == '/' || strings.HasPrefix(word, "./"))
	}
	switch first := words[0]; {
	case slices.ContainsFunc(words[1:], startsArgument):
		return true
	case strings.Contains(first, `\`):
		return false // spaces are common in the paths of Windows
	case !strings.Contains(first, "/"), strings.HasSuffix(path.Dir(first), "bin"):
		return true
	}

	// In "/opt/My App/run", the space is in the name of a directory.
	return !strings.Contains(words[len(words)-1], "/")
}
