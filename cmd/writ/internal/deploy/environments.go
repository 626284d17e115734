package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"text/tabwriter"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/render/project"
)

// ListEnvironments returns the selected environments in the order of the --env
// flags. For "all", the order is that of writ.yaml.
func ListEnvironments(p *project.Project) (names []string) {
	selected, _ := p.File.Selected(p.Environments) // Prepare reports the error
	for _, e := range selected {
		names = append(names, e.Name)
	}
	rank := func(name string) int {
		if i := slices.Index(p.Environments, name); i >= 0 {
			return i
		}
		return slices.Index(p.Environments, "all")
	}
	slices.SortStableFunc(names, func(a, b string) int { return rank(a) - rank(b) })
	return names
}

// PlanEnvironments plans every selected environment, even after one has failed,
// and reports whether any has changes.
func (f Connector) PlanEnvironments(ctx context.Context, p *project.Project, o Options) (changes bool, err error) {
	var outcomes []outcome
	for _, name := range ListEnvironments(p) {
		out := outcome{Environment: name, Status: statusNotPlanned}
		change, failure := f.prepareEnvironment(ctx, p, name, o)
		if failure == nil {
			change.Close()
			out.Cluster, out.Plan, out.Status = change.name, change.Plan, statusUnchanged
			if change.Plan.Asks() {
				out.Status, changes = statusPlanned, true
			}
			change.printPlan(o)
		}
		out.setError(failure)
		outcomes, err = append(outcomes, out), errors.Join(err, failure)
	}
	return changes, errors.Join(err, f.printOutcomes(outcomes, o.Output))
}

// ApplyEnvironments applies the selected environments in order, and stops at the
// first that does not become ready. Each is planned when its turn comes, because
// an earlier plan could be stale by then.
func (f Connector) ApplyEnvironments(ctx context.Context, p *project.Project, o Options) (err error) {
	if o.NoWait {
		return terminal.UsageError("--no-wait cannot be used with several environments: each must be ready before the next is applied")
	}
	var outcomes []outcome
	for _, name := range ListEnvironments(p) {
		out := outcome{Status: statusSkipped}
		if err == nil {
			var change *Change
			out.Status = statusNotApplied
			if change, err = f.prepareEnvironment(ctx, p, name, o); err == nil {
				out, err = change.confirmAndRun(ctx, o)
				change.Close()
			}
			out.setError(err)
		}
		out.Environment = name
		outcomes = append(outcomes, out)
	}
	return errors.Join(err, f.printOutcomes(outcomes, o.Output))
}

func (f Connector) prepareEnvironment(ctx context.Context, all *project.Project, name string, o Options) (*Change, error) {
	if o.Output == "" {
		fmt.Fprintf(f.UI.Out, "== environment %s\n", name)
	}
	p := *all // loading changes a project
	p.Environments = []string{name}
	return f.Prepare(ctx, &p, nil, o.Options)
}

func (f Connector) printOutcomes(outcomes []outcome, format string) error {
	if format != "" {
		return f.UI.Encode(format, map[string][]outcome{"environments": outcomes})
	}
	w := tabwriter.NewWriter(f.UI.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nENVIRONMENT\tSTATUS\tDETAIL")
	for _, out := range outcomes {
		fmt.Fprintf(w, "%s\t%s\t%s\n", out.Environment, out.Status, terminal.Sanitize(out.describe()))
	}
	return w.Flush()
}
