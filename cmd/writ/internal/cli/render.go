package cli

import (
	"context"
	"slices"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/cmd/writ/internal/source/sourcetree"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
	"github.com/writ-dev/writ/render/project"
)

func (a *app) renderCmd() *cobra.Command {
	var (
		src         sourceFlags
		output, out string
		origins     string
		export      exportFlags
	)
	cmd := &cobra.Command{
		Use:   "render [DIR]",
		Short: "Render a project to Kubernetes manifests",
		Long: `Evaluate the CUE, Jsonnet, YAML or JSON in DIR (default: the current directory), validate
the documents as Kubernetes would, and print them. Use 'writ check' to also find what a
Writ cluster would reject.

The output is a YAML stream, a List (-o json), or one canonical document per line
(-o jsonl). With several environments or --env all, each line has the form
{"document": ..., "environment": "prod"}.

--target kube prints only what Kubernetes accepts, for kubectl, Argo CD or Flux. Dependencies
are compiled as the kubernetes section of writ.yaml says.

--out writes one file per document and prunes stale files from earlier runs. --provenance
also records each field's source position, so that 'writ why --provenance DIR' works without
the sources. --provenance=chains is slower and also records how each value was computed.`,
		Example: `  writ render .
  writ render . --env prod -o json
  writ render . --env all -o jsonl | jq -r '[.environment, .document.kind] | @tsv'
  writ render . --env prod --out rendered --provenance
  writ render . --env all --out rendered    # one directory per environment
  writ render . --target kube | kubectl apply -f -
  helm template chart | writ render -       # read standard input`,
		ValidArgsFunction: completeDirs,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if out != "" && output != "" {
				return terminal.UsageError("--out writes YAML and cannot be combined with -o")
			}
			if origins != "" && out == "" {
				return terminal.UsageError("--provenance requires --out")
			}
			if origins != "" && origins != sourcetree.ProvenanceFields && origins != sourcetree.ProvenanceChains {
				return terminal.Usagef("--provenance=%s: want %s or %s", origins, sourcetree.ProvenanceFields, sourcetree.ProvenanceChains)
			}
			src.ClassifyInputs = origins == sourcetree.ProvenanceChains
			p, err := a.openProject(&src, cmd.Flags().Arg(0))
			if err != nil {
				return err
			}
			if err := export.selectTarget(p); err != nil {
				return err
			}
			if p.Namespace == "" {
				p.FallbackNamespace = export.namespace
			}
			if err := host.BuildEnvironmentImages(cmd.Context(), a.ui, p); err != nil {
				return err
			}
			if out == "" {
				return a.printDocuments(cmd.Context(), p, output, export)
			}
			result, err := export.load(cmd.Context(), p)
			if err != nil {
				return err
			}
			return sourcetree.WriteRendered(cmd.Context(), a.ui, result, out, origins)
		},
	}
	src.register(cmd)
	src.registerNamespace(cmd)
	export.register(cmd)
	registerFormats(cmd, &output, "yaml", "json", "jsonl")
	cmd.Flags().BoolVar(&src.Prove, "prove", false, "verify reproducibility by evaluating again in a different process environment, CUE packages whole, and Jsonnet with go-jsonnet")
	cmd.Flags().StringVar(&out, "out", "", "write one file per document to this directory")
	cmd.Flags().StringVar(&origins, "provenance", "", "with --out, record each field's source position; =chains also records how its value was computed")
	cmd.Flags().Lookup("provenance").NoOptDefVal = sourcetree.ProvenanceFields
	_ = cmd.RegisterFlagCompletionFunc("provenance", cobra.FixedCompletions([]string{sourcetree.ProvenanceFields, sourcetree.ProvenanceChains}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// exportFlags choose the cluster type that documents are rendered for.
type exportFlags struct {
	target, seedFile, namespace string
	// exported names the environments that are compiled for Kubernetes. With --target kube, all are.
	exported []string
}

func (f *exportFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.target, "target", "", "cluster type: writ, or kube to compile Writ's kinds to Kubernetes objects (default: the environment's target, or writ)")
	cmd.Flags().StringVar(&f.seedFile, "seed-file", "", "with --target kube, a secret file that generated credentials and the versions of Secrets are derived from")
	cmd.Flags().StringVar(&f.namespace, "default-namespace", "", "with --target kube, the namespace for a project that names none")
	_ = cmd.RegisterFlagCompletionFunc("target", cobra.FixedCompletions([]string{"writ", "kube"}, cobra.ShellCompDirectiveNoFileComp))
}

// selectTarget validates the flags, and without --target takes that of each environment.
func (f *exportFlags) selectTarget(p *project.Project) error {
	if f.target != "" && f.target != "writ" && f.target != "kube" {
		return terminal.Usagef("--target %s: want writ or kube", f.target)
	}

	p.RenderFor = check.Target(f.target)
	selected, _ := p.File.Selected(p.Environments) // loading reports the error
	for _, e := range selected {
		if f.target == "" && e.Target == "kube" {
			f.exported = append(f.exported, e.Name)
		}
	}

	if f.seedFile != "" && !f.exportsAny() {
		return terminal.UsageError("--seed-file requires --target kube")
	}
	if f.namespace != "" && !f.exportsAny() {
		return terminal.UsageError("--default-namespace requires --target kube")
	}
	if problems := validation.IsDNS1123Label(f.namespace); f.namespace != "" && len(problems) > 0 {
		return terminal.Usagef("--default-namespace %q: %s", f.namespace, problems[0])
	}
	return nil
}

func (f *exportFlags) exportsAny() bool { return f.target == "kube" || len(f.exported) > 0 }

func (f *exportFlags) exports(e render.Environment) bool {
	return f.target == "kube" || slices.Contains(f.exported, e.Name)
}

func (f *exportFlags) load(ctx context.Context, p *project.Project) (*project.Result, error) {
	result, err := p.Load(ctx)
	if err != nil {
		return nil, err
	}
	p.Warn(result.ListEncrypted())
	return result, sourcetree.ExportForKubernetes(result, f.seedFile, f.exports)
}

// encode keeps an export out of the cache, because it may hold credentials.
func (f *exportFlags) encode(ctx context.Context, p *project.Project, format string, encode func(*project.Result) ([]byte, error)) ([]byte, error) {
	if !f.exportsAny() {
		return p.Encode(ctx, format, encode)
	}
	result, err := f.load(ctx, p)
	if err != nil {
		return nil, err
	}
	return encode(result)
}

// encodeRendered is the text of one environment, or lines that name theirs.
func encodeRendered(all []project.Environment, output string, named bool) []byte {
	if named {
		var text []byte
		for _, r := range all {
			text = r.AppendLinesOf(text, r.Spec.Name)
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

func (a *app) printDocuments(ctx context.Context, p *project.Project, output string, export exportFlags) error {
	selected, _ := p.File.Selected(p.Environments) // Encode reports the error
	named := output == "jsonl" && (len(selected) > 1 || selected == nil && len(p.Environments) > 1 || slices.Contains(p.Environments, "all"))
	tooMany := terminal.UsageError("cannot print several environments as one stream; add --out DIR, or -o jsonl")
	if len(selected) > 1 && !named && len(p.Units) == 0 {
		return tooMany
	}
	text, err := export.encode(ctx, p, output, func(r *project.Result) ([]byte, error) {
		if len(r.Environments) > 1 && !named {
			return nil, tooMany
		}
		return encodeRendered(r.Environments, output, named), nil
	})
	if err == nil {
		_, err = a.out.Write(text)
	}
	return err
}
