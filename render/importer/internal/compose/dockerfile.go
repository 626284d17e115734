package compose

import (
	"cmp"
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strings"
)

// stage is what the import needs to know of a stage of a Dockerfile. Variables are not
// expanded, so an instruction with one matches nothing.
type stage struct {
	workDir string
	copies  []stageCopy
}

// stageCopy is one source of a COPY or ADD instruction.
type stageCopy struct {
	// from is nil for the build context.
	from *stage
	// source and destination are absolute.
	source, destination string
}

var (
	commentLine  = regexp.MustCompile(`(?m)^[ \t]*#.*\n?`)
	continuation = regexp.MustCompile(`\\[ \t\r]*\n`)
)

// parseStage returns the stage named target, or the last one. It returns nil if there is none.
func parseStage(dockerfile, target string) *stage {
	var current *stage
	named := map[string]*stage{}
	text := continuation.ReplaceAllString(commentLine.ReplaceAllString(dockerfile, ""), " ")
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) < 2 {
			continue
		}

		instruction := strings.ToUpper(words[0])
		from, arguments := splitArguments(words[1:])
		switch {
		case len(arguments) == 0:
		case instruction == "FROM":
			current = deriveStage(named[strings.ToLower(arguments[0])])
			if len(arguments) == 3 {
				named[strings.ToLower(arguments[2])] = current
			}
		case current == nil:
		case instruction == "WORKDIR":
			current.workDir = current.resolvePath(arguments[0])
		case instruction == "COPY", instruction == "ADD":
			if from == "" || named[from] != nil {
				current.addCopies(named[from], arguments)
			}
		}
	}

	if target != "" {
		return named[strings.ToLower(target)]
	}
	return current
}

// splitArguments returns the value of --from, and the arguments that follow the options.
func splitArguments(words []string) (from string, arguments []string) {
	for len(words) > 0 && strings.HasPrefix(words[0], "--") {
		if name, ok := strings.CutPrefix(words[0], "--from="); ok {
			from = strings.ToLower(name)
		}
		words = words[1:]
	}

	if json.Unmarshal([]byte(strings.Join(words, " ")), &arguments) == nil {
		return from, arguments
	}
	return from, words
}

func deriveStage(base *stage) *stage {
	if base == nil {
		return &stage{}
	}
	return &stage{workDir: base.workDir, copies: slices.Clone(base.copies)}
}

func (s *stage) resolvePath(name string) string {
	name = strings.Trim(name, `"`)
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join(cmp.Or(s.workDir, "/"), name)
}

func (s *stage) addCopies(from *stage, arguments []string) {
	last := len(arguments) - 1
	for _, name := range arguments[:last] {
		if from != s {
			s.copies = append(s.copies, stageCopy{from: from, source: path.Join("/", name), destination: s.resolvePath(arguments[last])})
		}
	}
}

// hasCopy reports whether the directory target of the image is a copy of dir, which is
// relative to the build context.
func (s *stage) hasCopy(dir, target string) bool {
	return slices.ContainsFunc(s.copies, func(c stageCopy) bool {
		rest, isInside := cutDir(target, c.destination)
		if !isInside {
			return false
		}

		origin := path.Join(c.source, rest)
		if c.from != nil {
			return c.from.hasCopy(dir, origin)
		}
		return origin == path.Join("/", dir)
	})
}

// cutDir returns a path of a container relative to dir, and whether it is dir or is below it.
func cutDir(name, dir string) (string, bool) {
	return strings.CutPrefix(path.Clean(name)+"/", strings.TrimSuffix(path.Clean(dir), "/")+"/")
}
