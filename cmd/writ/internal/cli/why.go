package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/render/provenance"
	"github.com/writ-dev/writ/render/why"
)

func (a *app) whyCmd() *cobra.Command {
	var (
		src               sourceFlags
		output, namespace string
		record            string
	)
	cmd := &cobra.Command{
		Use:   "why KIND/NAME [FIELD] [DIR]",
		Short: "Show how a field of a document got its value",
		Long: `Render DIR (default: the current directory) and trace FIELD of a document back through the
source: where its value is set, what it was computed from, and what it overrides.

FIELD is a path such as .spec.replicas, .spec.containers[0].image,
'.metadata.labels["app.kubernetes.io/name"]' or '.spec.ports[port=80].name'. Without FIELD,
all fields are listed with their source positions. KIND is a kind, plural or short name as
in kubectl, with an optional group. Images are not built.

--provenance reads the file or directory written by 'writ render --out DIR --provenance'
instead of the sources.`,
		Example: `  writ why deployment/web .spec.replicas --env prod
  writ why deploy/web '.spec.template.spec.containers[name=web].image' examples/guestbook
  writ why dependency/web-api examples/guestbook
  writ why deployment/web .spec.replicas --provenance rendered/prod`,
		Args: cobra.RangeArgs(1, 3),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := why.ParseName(args[0])
			if err != nil {
				return terminal.UsageError(err.Error())
			}
			if namespace != "" {
				name.Namespace = namespace
			}
			if record != "" {
				if len(args) > 2 {
					return terminal.UsageError("--provenance cannot be combined with a source directory")
				}
				if len(src.inputs)+len(src.Environments)+len(src.Units) > 0 || src.Entry != "" {
					return terminal.UsageError("--provenance cannot be combined with --input, --env, --unit or --entry")
				}
				return a.whyRecorded(cmd.Context(), record, name, append(args, "")[1], output)
			}
			field, dir, err := fieldAndDir(args[1:])
			if err != nil {
				return err
			}
			r, err := a.loadPrograms(cmd.Context(), &src, dir)
			if err != nil {
				return err
			}
			found, err := why.Find(r.Programs, name)
			if err != nil {
				return r.Project.Locate(err)
			}
			if field == "" {
				return a.listFields(found, r.Project.Root, output)
			}
			var questions []why.Question
			for _, f := range found {
				questions = append(questions, why.Question{Found: f, Path: field})
			}
			return r.Project.Explain(func(asker why.Asker) error {
				answers, err := asker.AskAll(cmd.Context(), questions)
				if err != nil {
					return err
				}
				return a.showWhy(answers, r.Project.Root, output)
			})
		},
		ValidArgsFunction: a.completeWhy,
	}
	src.register(cmd)
	cmd.Flags().StringVarP(&namespace, "namespace", "n", "", "namespace of the document, if its name is ambiguous")
	cmd.Flags().StringVar(&record, "provenance", "", "read recorded provenance from this file or directory")
	a.outputFlag(cmd, &output)
	return cmd
}

// isField tells a path into a value from a directory: it begins with '.' and a letter,
// or with '['.
func isField(s string) bool {
	return strings.HasPrefix(s, "[") || len(s) > 1 && s[0] == '.' && s[1] != '.' && s[1] != '/'
}

// fieldAndDir tells the optional arguments apart.
func fieldAndDir(args []string) (field, dir string, err error) {
	switch {
	case len(args) == 2:
		return args[0], args[1], nil
	case len(args) == 1 && isField(args[0]):
		return args[0], dir, nil
	case len(args) == 1:
		if info, err := os.Stat(filepath.Clean(strings.TrimSuffix(args[0], "..."))); err != nil || !info.IsDir() {
			return "", "", terminal.Usagef("no such directory: %s; a field begins with '.'", args[0])
		}
		return "", args[0], nil
	}
	return "", dir, nil
}

func (a *app) showWhy(answers []*why.Answer, root, output string) error {
	place := locate.From(root)
	if output != "" {
		for _, answer := range answers {
			for i := range answer.Steps {
				answer.Steps[i].Pos = place(answer.Steps[i].Pos)
			}
		}
		if len(answers) == 1 {
			return a.ui.Encode(output, answers[0])
		}
		return a.ui.Encode(output, answers)
	}
	for i, answer := range answers {
		if i > 0 {
			fmt.Fprintln(a.out)
		}
		if err := answer.WriteText(a.out, why.Style{
			Place:  place,
			Strong: func(s string) string { return terminal.Paint(a.ui.Color, terminal.Bold, s) },
			Weak:   func(s string) string { return terminal.Paint(a.ui.Color, terminal.Dim, s) },
		}); err != nil {
			return err
		}
	}
	return nil
}

// listFields lists where each field of a document was written.
func (a *app) listFields(found []why.Found, root, output string) error {
	type line struct {
		Environment string          `json:"environment,omitempty"`
		Path        string          `json:"path"`
		Pos         diag.Position   `json:"pos"`
		Value       json.RawMessage `json:"value"`
	}
	var all []line
	place := locate.From(root)
	for _, f := range found {
		for _, at := range f.Fields() {
			v, _ := f.Document.Origin.Value().At(at)
			all = append(all, line{f.Target.Environment, at, place(f.Document.Origin.Field(at)), v.AppendJSON(nil)})
		}
	}
	if output != "" {
		return a.ui.Encode(output, all)
	}
	w := tabwriter.NewWriter(a.out, 0, 0, 2, ' ', 0)
	for _, l := range all {
		value := string(l.Value)
		if len(value) > 60 {
			value = strings.ToValidUTF8(value[:60], "") + "…"
		}
		in := ""
		if len(found) > 1 {
			in = l.Environment + "\t"
		}
		fmt.Fprintf(w, "%s%s\t%s = %s\n", in, filepath.ToSlash(l.Pos.String()), l.Path, value)
	}
	return w.Flush()
}

// completeWhy completes the names of documents and the paths of fields, of the
// current directory's program. It is silent about what is wrong with it.
func (a *app) completeWhy(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 1 {
		return nil, cobra.ShellCompDirectiveFilterDirs
	}
	var src sourceFlags
	src.Environments, _ = cmd.Flags().GetStringArray("env")
	src.inputs, _ = cmd.Flags().GetStringArray("input")
	src.Units, _ = cmd.Flags().GetStringArray("unit")
	config, invalid := a.parseConfig(&src, ".")
	config.DefaultToAll, config.Mode = true, project.SkipMerge
	config.Warn, config.Trace, config.Progress = nil, nil, nil
	r, err := project.Load(cmd.Context(), config)
	err = cmp.Or(invalid, err)
	if err != nil {
		return nil, cobra.ShellCompDirectiveDefault
	}
	if len(args) == 0 {
		return why.Names(r.Programs), cobra.ShellCompDirectiveNoFileComp
	}
	name, err := why.ParseName(args[0])
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	found, err := why.Find(r.Programs, name)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return found[0].Fields(), cobra.ShellCompDirectiveNoFileComp
}

// whyRecorded answers from a record beside rendered documents.
func (a *app) whyRecorded(ctx context.Context, record string, name why.Name, field, output string) error {
	store, err := provenance.Open(record)
	if err != nil {
		return err
	}
	defer store.Close()
	found, err := store.Find(ctx, name)
	if err != nil {
		return err
	}
	const noRoot = "" // positions are shown as they are recorded
	if field == "" {
		return a.listFields([]why.Found{found}, noRoot, output)
	}
	answer, err := store.Answer(why.Question{Found: found, Path: field})
	if err != nil {
		return err
	}
	return a.showWhy([]*why.Answer{answer}, noRoot, output)
}
