package cli

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/source/survey"
	"github.com/writ-dev/writ/internal/atomicfile"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/editor"
)

// scaffolds holds a small project in each language.
//
//go:embed scaffold
var scaffolds embed.FS

// gitAttributes names only some file types, because others may have CRLF on purpose.
const gitAttributes = `# Keep LF line endings on Windows, so that every clone renders the same documents.
*.cue text eol=lf
*.jsonnet text eol=lf
*.libsonnet text eol=lf
*.yaml text eol=lf
*.sh text eol=lf
`

func (a *app) initCmd() *cobra.Command {
	var language string
	cmd := &cobra.Command{
		Use:   "init [DIR]",
		Short: "Create a new project, or describe an existing repository",
		Long: `Create a project with one application, two environments and tests in DIR (default: the
current directory). It renders, passes its tests and runs without changes. Your own files
are never overwritten. It also runs 'writ vendor', so that editors find the library.

The project is named after DIR. In a Git repository, a generic name such as deploy gives way
to that of the parent directory. Each environment gets its own namespace, which its first
apply creates.

If DIR is the top of a Git repository with Flux or Argo CD objects, kustomizations or charts,
write only a writ.yaml that proposes the repository's roots, exclusions, values files and
plugins. To create a project there instead, pass --language.`,
		Example: `  writ init shop
  writ init shop --language jsonnet
  writ test shop && writ render shop --env dev`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			dir := "."
			if len(args) == 1 {
				dir = args[0]
			}

			if !cmd.Flags().Changed("language") {
				if isProposed, err := a.proposeRepository(cmd.Context(), dir); isProposed || err != nil {
					return err
				}
			}
			return a.scaffold(dir, language)
		},
	}
	cmd.Flags().StringVarP(&language, "language", "l", "cue", "cue, jsonnet or yaml")
	_ = cmd.RegisterFlagCompletionFunc("language", cobra.FixedCompletions([]string{"cue", "jsonnet", "yaml"}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// proposeRepository writes the project file of an existing repository, if dir is one.
func (a *app) proposeRepository(ctx context.Context, dir string) (isProposed bool, _ error) {
	file := filepath.Join(dir, render.ProjectFile)
	if _, err := os.Lstat(file); err == nil {
		return false, nil // scaffold reports it
	}

	c, err := a.parseConfig(&sourceFlags{follow: true}, dir)
	if err != nil {
		return false, err
	}
	proposal, err := survey.Propose(ctx, c, dir)
	if proposal == nil || err != nil {
		return false, err
	}

	if err := atomicfile.WriteFile(file, []byte(proposal.Format()), atomicfile.Options{Mode: 0o644, Exclusive: true}); err != nil {
		return false, err
	}
	fmt.Fprintln(a.out, file)
	a.ui.Step("note", "this is a proposal for the existing repository; read it, and then run 'writ check ./... --fetch'")
	return true, nil
}

func (a *app) scaffold(dir, language string) error {
	from := path.Join("scaffold", language)
	entries, err := scaffolds.ReadDir(from)
	if err != nil || strings.ContainsAny(language, `/\.`) {
		return terminal.Usagef("--language %s: want cue, jsonnet or yaml", language)
	}
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return fmt.Errorf("%s is a file, not a directory", dir)
	}
	if err := atomicfile.MkdirAll(dir, atomicfile.Options{Mode: 0o755}); err != nil {
		return err
	}
	for _, e := range entries {
		if _, err := os.Lstat(filepath.Join(dir, e.Name())); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s already exists; nothing was written", filepath.Join(dir, e.Name()))
		}
	}

	name := render.SuggestName(dir)
	nameLine, err := yaml.Marshal(map[string]string{"name": name}) // a name such as 123 needs quotes
	if err != nil {
		return err
	}

	for _, e := range entries {
		b, err := scaffolds.ReadFile(path.Join(from, e.Name()))
		if err != nil {
			return err
		}
		b = bytes.Replace(b, []byte("name: NAME"), bytes.TrimSpace(nameLine), 1)
		b = bytes.ReplaceAll(b, []byte("namespace: NAME"), []byte("namespace: "+name))
		if err := atomicfile.WriteFile(filepath.Join(dir, e.Name()), b, atomicfile.Options{Mode: 0o644, Exclusive: true}); err != nil {
			return err
		}
		fmt.Fprintln(a.out, filepath.Join(dir, e.Name()))
	}

	attributes := filepath.Join(dir, ".gitattributes")
	err = atomicfile.WriteFile(attributes, []byte(gitAttributes), atomicfile.Options{Mode: 0o644, Exclusive: true})
	if err == nil {
		fmt.Fprintln(a.out, attributes)
	} else if !errors.Is(err, fs.ErrExist) {
		return err
	}

	return a.vendorProject(dir, editor.Options{Languages: []render.Language{render.Language(language)}}, "")
}
