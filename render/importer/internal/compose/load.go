// Package compose converts Compose files to apps of the standard library.
package compose

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus"

	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
)

const code = "IMPORT"

// Options say what to convert.
type Options struct {
	// Files are merged in order.
	Files    []string
	Profiles []string
	// Dir will receive the project. The paths of builds are relative to it.
	Dir string
	// EnvFiles replace the .env beside the first file. Variables, as NAME=VALUE, go first.
	EnvFiles, Variables []string
}

var (
	composeName     = regexp.MustCompile(`^(docker-)?compose([-.].*)?\.ya?ml$`)
	composeKey      = regexp.MustCompile(`(?m)^\{?\s?"?(services|include)"? *:`)
	manifestKey     = regexp.MustCompile(`(?m)^(\{.*|\s?\s?)"?apiVersion"? *:`)
	undefinedNotice = regexp.MustCompile(`^The "(.*)" variable is not set`)
)

// FindFiles returns the Compose files that a path stands for: a file that has the name or
// the content of one, or a directory's default file and its override.
func FindFiles(path string) []string {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil
	case info.IsDir():
		if main := findFirst(path, cli.DefaultFileNames); main != nil {
			return append(main, findFirst(path, cli.DefaultOverrideFileNames)...)
		}
		return nil
	case !info.Mode().IsRegular() || !yaml.HasExtension(strings.ToLower(path)):
		return nil
	}
	data, _ := readFile(path) // the reader of manifests reports it
	if !manifestKey.Match(data) && (composeName.MatchString(filepath.Base(path)) || composeKey.Match(data)) {
		return []string{path}
	}
	return nil
}

func findFirst(dir string, names []string) []string {
	for _, name := range names {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil && info.Mode().IsRegular() {
			return []string{filepath.Join(dir, name)}
		}
	}
	return nil
}

func readFile(name string) ([]byte, error) {
	data, err := lang.ReadSourceFile(name)
	return lang.DecodeText(data), err
}

// warningLog collects what compose-go logs, which is its only report of undefined
// variables in env files and included files.
type warningLog struct{ messages []string }

func (*warningLog) Levels() []logrus.Level { return []logrus.Level{logrus.WarnLevel} }

func (w *warningLog) Fire(e *logrus.Entry) error {
	w.messages = append(w.messages, e.Message)
	return nil
}

var loggerMu sync.Mutex

func captureWarnings(run func()) []string {
	loggerMu.Lock()
	defer loggerMu.Unlock()
	logger, log, hooks := logrus.StandardLogger(), &warningLog{}, logrus.LevelHooks{}
	hooks.Add(log)
	defer logger.ReplaceHooks(logger.ReplaceHooks(hooks))
	defer logger.SetOutput(logger.Out)
	logger.SetOutput(io.Discard)
	run()
	slices.Sort(log.messages)
	return slices.Compact(log.messages)
}

// load reads the project. An undefined variable is an error.
func (c *converter) load(ctx context.Context, o Options) error {
	var err error
	var undefined diag.List
	for _, message := range captureWarnings(func() { err = c.loadProject(ctx, o) }) {
		if m := undefinedNotice.FindStringSubmatch(message); m != nil {
			undefined = append(undefined, diag.Diagnostic{
				Code: code, Pos: c.locateVariable(m[1]), Message: "the variable " + m[1] + " is not defined",
				Hint: fmt.Sprintf("set it in .env or with --var %s=VALUE, or write ${%[1]s:-DEFAULT}; the environment is not read", m[1]),
			})
		} else if !strings.Contains(message, "`version` is obsolete") {
			c.Notes = append(c.Notes, message)
		}
	}
	if _, isDiagnostic := err.(diag.List); len(undefined) > 0 {
		return undefined
	} else if err != nil && !isDiagnostic {
		hint := "correct the file; 'docker compose config' shows how Compose reads it"
		if strings.Contains(err.Error(), "required variable") {
			hint = "set it in .env or with --var NAME=VALUE; the environment is not read"
		}
		return diag.List{{Code: code, Pos: diag.Position{File: o.Files[0]}, Message: err.Error(), Hint: hint}}
	}
	return err
}

func (c *converter) loadProject(ctx context.Context, o Options) error {
	dir := filepath.Dir(o.Files[0])
	c.files, c.envFiles = slices.Clone(o.Files), o.EnvFiles
	if len(o.EnvFiles) == 0 {
		c.envFiles = findFirst(dir, []string{".env"})
	}
	if override := findFirst(dir, cli.DefaultOverrideFileNames); override != nil && len(o.Files) == 1 && override[0] != filepath.Clean(o.Files[0]) {
		c.Notes = append(c.Notes, "skipped "+override[0]+": name it as well to apply it")
	}
	given := types.Mapping{}
	for _, v := range o.Variables {
		name, value, ok := strings.Cut(v, "=")
		if given[name] = value; !ok {
			return diag.List{{Code: code, Message: "--var " + v + " has no value", Hint: "write --var " + shellword.Quote(v) + "=VALUE"}}
		}
	}
	variables, err := dotenv.GetEnvFromFile(given, c.envFiles)
	if err != nil {
		return err
	}
	maps.Copy(variables, given)
	if variables["COMPOSE_FILE"] != "" {
		c.Notes = append(c.Notes, "COMPOSE_FILE is not followed: name the files as arguments")
	}
	details := types.ConfigDetails{Environment: variables}
	if details.WorkingDir, err = filepath.Abs(dir); err != nil {
		return err
	}
	for _, name := range o.Files {
		data, err := readFile(name)
		if err != nil {
			return err
		}
		details.ConfigFiles = append(details.ConfigFiles, types.ConfigFile{Filename: name, Content: data})
	}
	c.project, err = loader.LoadWithContext(ctx, details, func(l *loader.Options) {
		l.SetProjectName(cmp.Or(loader.NormalizeProjectName(filepath.Base(details.WorkingDir)), "app"), false)
		if l.Profiles = o.Profiles; len(o.Profiles) == 0 {
			l.Profiles = strings.FieldsFunc(variables["COMPOSE_PROFILES"], func(r rune) bool { return r == ',' || r == ' ' })
		}
		l.ResourceLoaders = []loader.ResourceLoader{offlineLoader{c}}
		l.SkipResolveEnvironment = true
	})
	if err != nil {
		return err
	}
	return c.readEnvFiles()
}

// readEnvFiles resolves the services' environments, without the files outside the project.
func (c *converter) readEnvFiles() error {
	for _, name := range c.project.ServiceNames() {
		s := c.project.Services[name]
		s.EnvFiles = slices.DeleteFunc(s.EnvFiles, func(f types.EnvFile) bool {
			_, err := c.tree.resolve(f.Path)
			if err != nil {
				c.addMissing([]string{"services", name, "env_file"}, "%s %v", c.describePath(f.Path), err)
			}
			return err != nil
		})
		c.project.Services[name] = s
	}

	resolved, err := c.project.WithServicesEnvironmentResolved(false)
	if err != nil {
		return err
	}
	c.project = resolved
	return nil
}

// offlineLoader sees each file of include and extends. It refuses remote ones, and
// records the others for positions.
type offlineLoader struct{ c *converter }

func (l offlineLoader) Accept(path string) bool {
	if strings.Contains(path, "://") || strings.HasPrefix(path, "git@") {
		return true
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(l.c.files[0]), path)
	}
	if yaml.HasExtension(path) && !slices.Contains(l.c.files, path) {
		l.c.files = slices.Insert(l.c.files, 1, path)
	}
	return false
}

func (l offlineLoader) Load(_ context.Context, path string) (string, error) {
	return "", diag.List{{
		Code: code, Pos: l.c.locateText(regexp.QuoteMeta(path)), Message: path + " is remote, and import reads only local files",
		Hint: "download it, and name the copy",
	}}
}

func (offlineLoader) Dir(path string) string { return path }
