package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/worker"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/cache"
	"github.com/writ-dev/writ/render/check"
)

// sourceFlags say what to render. After open, they also know where it was
// found, so that positions can be printed as a person would open them.
type sourceFlags struct {
	inputs       []string
	code         []string
	search       []string
	modules      string
	entry        string
	environments []string
	units        []string
	noCache      bool
	prove        bool
	// target is what kind of cluster the documents are for.
	target check.Target
	// fallbackNamespace applies where the project names none.
	fallbackNamespace string
	// classify asks which inputs reach a Secret; redactor has those that may.
	classify bool
	redactor render.Redactor
	limitFlags

	// input is what standard input has, when that is the program.
	input []byte
	// top is the root of the repository where there is no sign of it, else empty.
	top     string
	project *render.Project
	dir     string
	root    string
	// built are the references of the images that were built for this run.
	built map[string]string
	// session is the one of the cache that is open, if any.
	session *cache.Session
	// found is what was looked at to find the programs.
	found found
	// traced says that a program traced something, which is to be shown again.
	traced bool
	// definitions are the CustomResourceDefinitions that are not in the documents;
	// nil says that they were not asked for.
	definitions []render.Document
	// pool evaluates what is rendered next, if something is known to need it.
	pool *worker.Pool
	// failed, when it is not nil, is told what is wrong with the programs of an
	// environment, of which the rest is rendered all the same.
	failed func(environment string, l diag.List)
}

func (s *sourceFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVarP(&s.inputs, "input", "i", nil, "an input of the program, as name=value (repeatable)")
	f.StringArrayVar(&s.code, "input-code", nil, "an input that is an expression of Jsonnet, as name=EXPRESSION (repeatable)")
	f.StringVar(&s.entry, "entry", "", "file or directory to evaluate, relative to DIR (default: what writ.yaml says, or DIR)")
	f.StringArrayVarP(&s.environments, "env", "e", nil, "the environment of writ.yaml")
	f.StringArrayVar(&s.units, "unit", nil, "only this unit of writ.yaml, or those that match a pattern (repeatable)")
	s.registerSettings(cmd)
	s.completeSource(cmd)
	f.BoolVar(&s.noCache, "no-cache", false, "evaluate everything, and keep nothing")
}

// registerSettings adds the flags that are about how programs are evaluated, whatever
// they are.
func (s *sourceFlags) registerSettings(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringArrayVarP(&s.search, "jpath", "J", nil, "a directory to look for Jsonnet's imports in, before lib and vendor; the last one counts most (repeatable)")
	f.StringVar(&s.modules, "modcache", "", "a cache of CUE modules inside of the module, as cue keeps one in CUE_CACHE_DIR")
	s.limitFlags.register(cmd)
}

// environment is the one selected, or one without a name.
func (s *sourceFlags) environment() render.Environment {
	if len(s.environments) != 1 {
		return render.Environment{}
	}
	return s.environmentNamed(s.environments[0])
}

// singleEnvironment is the selected environment, for commands that need exactly one.
func (s *sourceFlags) singleEnvironment() (render.Environment, error) {
	selected, err := s.project.Selected(s.environments)
	if err != nil {
		return render.Environment{}, relocate(err, s.dir)
	}
	if len(selected) != 1 {
		return render.Environment{}, usageError{fmt.Errorf("want one environment, not %d: name it with --env", len(selected))}
	}
	return selected[0], nil
}

// several reports whether more than one environment is selected.
func (s *sourceFlags) several() bool {
	selected, err := s.project.Selected(s.environments)
	return err == nil && len(selected) > 1 // an error is told by who lists the programs
}

func (s *sourceFlags) environmentNamed(name string) render.Environment {
	i := slices.IndexFunc(s.project.Environments, func(e render.Environment) bool { return e.Name == name })
	if i < 0 {
		return render.Environment{}
	}
	return s.project.Environments[i]
}

// open reads the project file of a directory, or of the directory that a
// named file is in. DIR/... is all programs in and below a directory, and DIR:NAME one
// of its packages of CUE. "-" is standard input, as a file of this directory.
func (s *sourceFlags) open(path string) error {
	if path == "-" {
		return s.openInput(os.Stdin)
	}
	path, below := strings.CutSuffix(filepath.ToSlash(path), "...")
	if below && path == "" {
		path = "."
	}
	if below && s.entry != "" && s.entry != "..." {
		return usageError{errors.New("--entry needs a directory, not all that is below it")}
	}
	if below {
		s.entry = "..."
	}
	dir, named, err := cutProgram(path)
	if err != nil {
		return err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	if named != "" {
		if s.entry != "" {
			return usageError{errors.New("--entry needs a directory, not a program")}
		}
		s.entry = named
	}
	s.dir = dir
	marked := false
	if s.root, marked = render.ModuleRoot(dir); s.top != "" && (!marked || !inside(s.top, s.root)) {
		s.root = s.top
	}
	s.project, err = render.LoadProjectIn(s.root, dir)
	if err != nil {
		return relocate(err, dir)
	}
	if s.entry != "" {
		s.project.SetEntry(filepath.ToSlash(s.entry))
		if len(s.units) > 0 && len(s.project.Units) == 0 {
			return usageError{errors.New("--entry names a program of its own; it goes without --unit")}
		}
	}
	return s.settings()
}

// cutProgram parts the path of a file, or DIR:NAME, in the directory and the program in
// it, as --entry names it. A directory has none.
func cutProgram(path string) (dir, program string, err error) {
	info, err := os.Stat(path)
	if name, packageName := lang.SplitEntry(path); err != nil && packageName != "" {
		return name, ":" + packageName, nil
	}
	if err != nil || info.IsDir() {
		return path, "", nil // what is not there is told by who looks for it
	}
	if !info.Mode().IsRegular() { // such as the /dev/fd/63 that shells give for <(command)
		return "", "", diag.List{{Code: "LANG001", Pos: diag.Position{File: path}, Message: "cannot be read: not a regular file", Hint: "for standard input, write -"}}
	}
	return filepath.Dir(path), filepath.Base(path), nil
}

// inputFile is the name that standard input has as a file.
const inputFile = "stdin.yaml"

func (s *sourceFlags) openInput(r io.Reader) error {
	if s.entry != "" {
		return usageError{errors.New("--entry needs a directory, not standard input")}
	}
	if s.prove {
		return usageError{errors.New("--prove needs files, not standard input")}
	}
	data, err := io.ReadAll(io.LimitReader(r, lang.MaxFileSize+1))
	if err != nil {
		return fmt.Errorf("read standard input: %w", err)
	}
	if len(data) > lang.MaxFileSize {
		return diag.List{{Message: fmt.Sprintf("standard input has more than %d MiB", lang.MaxFileSize>>20), Hint: "write the documents to several files of a directory, and name that"}}
	}
	s.input, s.entry, s.noCache = data, inputFile, true
	return s.open(".")
}
