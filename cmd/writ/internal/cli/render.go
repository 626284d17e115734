package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/provenance"
)

func (a *app) renderCmd() *cobra.Command {
	var (
		src         sourceFlags
		output, out string
		origins     string
	)
	cmd := &cobra.Command{
		Use:   "render [DIR]",
		Short: "Evaluate and check a directory, and print its documents",
		Long: `Evaluates DIR (default: this directory; CUE, Jsonnet, YAML or JSON), checks every
document as Kubernetes would ("writ check" tells what Writ's own cluster refuses), and
prints the documents: as a YAML stream, as one List with -o json, or one a line in
canonical form with -o jsonl. With several environments, or --env all, a line says which
one it is of: {"document": ..., "environment": "prod"}. With --out every document becomes
a file of its own; files that an earlier run wrote there and that are no longer rendered
are removed. --provenance writes beside them where every field was written, for "writ why
--provenance DIR", which needs no source; --provenance=chains also how each got its value,
which takes longer.`,
		Example: `  writ render .
  writ render . --env prod -o json
  writ render . --env all -o jsonl | jq -r '[.environment, .document.kind] | @tsv'
  writ render . --env prod --out rendered --provenance
  writ render . --env all --out rendered    one directory for each environment
  helm template chart | writ render -       what standard input has`,
		ValidArgsFunction: completeDirs,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains([]string{"", "yaml", "json", "jsonl"}, output) {
				return usageError{fmt.Errorf("-o %s: want yaml, json or jsonl", output)}
			}
			if out != "" && output != "" && output != "yaml" {
				return usageError{errors.New("--out writes YAML; it goes without -o")}
			}
			if origins != "" && out == "" {
				return usageError{errors.New("--provenance is written beside the documents: give --out")}
			}
			if origins != "" && origins != provenanceFields && origins != provenanceChains {
				return usageError{fmt.Errorf("--provenance=%s: want %s or %s", origins, provenanceFields, provenanceChains)}
			}
			if err := src.open(append(args, ".")[0]); err != nil {
				return err
			}
			if err := a.buildImages(cmd.Context(), &src); err != nil {
				return err
			}
			if out == "" {
				return a.renderText(cmd.Context(), &src, output)
			}
			src.classify = origins == provenanceChains
			all, err := a.renderAll(cmd.Context(), &src, check.Options{Anywhere: true})
			if err != nil {
				return err
			}
			return a.writeRendered(cmd.Context(), all, out, origins, &src)
		},
	}
	src.register(cmd)
	cmd.Flags().StringVarP(&output, "output", "o", "", "output format: yaml, json or jsonl (default yaml)")
	cmd.Flags().BoolVar(&src.prove, "prove", false, "evaluate everything a second time in other surroundings, and compare")
	cmd.Flags().StringVar(&out, "out", "", "write each document to a file below this directory")
	cmd.Flags().StringVar(&origins, "provenance", "", "write beside the documents where each field was written, or, with =chains, how each got its value")
	cmd.Flags().Lookup("provenance").NoOptDefVal = provenanceFields
	_ = cmd.RegisterFlagCompletionFunc("provenance", cobra.FixedCompletions([]string{provenanceFields, provenanceChains}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// renderText prints the documents. When nothing has changed since they were last
// printed, it is not even looked for programs.
func (a *app) renderText(ctx context.Context, src *sourceFlags, output string) error {
	several := src.several()
	// That lines have their environment does not depend on how many there are.
	named := output == "jsonl" && (several || slices.Contains(src.environments, "all"))
	tooMany := usageError{errors.New("several environments do not go into one stream; add --out DIR, or -o jsonl")}
	if several && !named && len(src.units) == 0 {
		return tooMany
	}
	forRendering()
	m, err := src.module()
	if err != nil {
		return err
	}
	defer m.close()
	start := sync.OnceFunc(func() { a.start(src) })
	defer func() {
		if src.pool != nil { // what had changed made no difference
			a.ending.Go(src.pool.Close)
		}
	}()
	return src.withCache(m, func() error {
		if src.session != nil {
			src.session.Changed = start
		}
		question, err := renderQuestion(src, output)
		if err != nil {
			return err
		}
		if a.recall(src, question) {
			return nil
		}
		start()
		all, remarks, err := a.renderSilently(ctx, src, check.Options{Anywhere: true})
		if err != nil {
			return err
		}
		a.tell(remarks)
		if len(all) > 1 && !named {
			return tooMany
		}
		text := encodeRendered(all, output, named)
		_, err = a.out.Write(text)
		remarks = slices.Insert(remarks, 0, remark{Warnings: src.found.warnings})
		if head, e := json.Marshal(remarks); e == nil && src.session != nil && !src.traced {
			src.session.Remember(question, src.found.with(all), append(head, '\n'), text)
		}
		return err
	})
}

// recall prints what was printed when nothing has changed since.
func (a *app) recall(src *sourceFlags, question string) bool {
	if src.session == nil {
		return false
	}
	b, _, ok := src.session.Recall(question)
	if !ok {
		return false
	}
	var remarks []remark
	first, text, _ := bytes.Cut(b, []byte{'\n'})
	if json.Unmarshal(first, &remarks) != nil {
		return false
	}
	a.tell(remarks)
	_, err := a.out.Write(text)
	return err == nil
}

// renderQuestion is all that decides what is printed, but for the files read.
func renderQuestion(src *sourceFlags, output string) (string, error) {
	wd, err := os.Getwd() // positions in warnings are relative to it
	if err != nil {
		return "", err
	}
	given, err := src.given()
	if err != nil {
		return "", err
	}
	question, err := json.Marshal([]any{"render", output, src.root, src.dir, wd, src.project, given, src.environments, src.units, src.built, src.entry})
	return string(question), err
}

// encodeRendered is the text of one environment, or lines that name theirs.
func encodeRendered(all []rendered, output string, named bool) []byte {
	if named {
		var text []byte
		for _, r := range all {
			text = r.AppendLinesOf(text, r.Environment)
		}
		return text
	}
	encode := all[0].YAML
	switch output {
	case "json":
		encode = all[0].JSON
	case "jsonl":
		encode = all[0].JSONLines
	}
	return encode()
}

// writeRendered writes a directory, or one for each of several environments.
func (a *app) writeRendered(ctx context.Context, all []rendered, out, origins string, src *sourceFlags) error {
	every := slices.Contains(src.environments, "all") && len(src.project.Environments) > 0
	several := len(src.environments) > 1 || every
	for _, r := range all {
		dir := out
		if several && r.Environment != "" {
			dir = filepath.Join(out, r.Environment)
		}
		w, err := render.WriteDir(dir, render.Output{Project: src.dir, Environment: r.Environment}, r.Documents)
		if err != nil {
			return err
		}
		if err := writeProvenance(ctx, r, dir, origins, src); err != nil {
			return err
		}
		a.step("rendered", "%s: %d files, %d changed, %d removed  %s", dir, w.Files, w.Changed, w.Removed, short(r.Digest))
	}
	if every {
		return a.removeStale(out, src)
	}
	return nil
}

// removeStale removes from a directory with one for each environment what an earlier
// run wrote for environments that there are no more, or for one alone.
func (a *app) removeStale(out string, src *sourceFlags) error {
	for _, dir := range render.StaleDirs(out, src.dir, src.project.EnvironmentNames()) {
		if err := provenance.Remove(dir); err != nil {
			return err
		}
		w, err := render.RemoveDir(dir)
		if err != nil {
			return err
		}
		a.step("removed", "%s: %d files of an earlier run", dir, w.Removed)
	}
	return nil
}
