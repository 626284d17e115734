package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/lang/diag"
)

type applyOptions struct {
	src      sourceFlags
	how      planFlags
	on       targetFlags
	planFile string
	checksum string
	deletes  optionalInt
	output   string
	yes      bool
	noWait   bool
	timeout  time.Duration
}

func (a *app) applyCmd() *cobra.Command {
	var o applyOptions
	cmd := &cobra.Command{
		Use:   "apply DIR | apply PLAN [DIR]",
		Short: "Plan, confirm, commit as one transaction, and wait until all is ready",
		Long: `Plans DIR against the cluster, shows the plan, asks, and commits it as one transaction:
all of it or nothing. Then waits until everything is ready. Ctrl-C while waiting ends
the wait; what was committed stays.

With --target kube the cluster is any Kubernetes. It has no transactions: objects are
applied in stages, and the first that is refused ends that; 'writ apply DIR' goes on
from there. The record of the release is kept there in ConfigMaps.

PLAN is a file that 'writ plan --out' made. Exactly that is committed, or nothing, when
the cluster has moved since. It does not hold the values of Secrets: if they change, DIR
is rendered again, and must come to the same documents.`,
		Example: `  writ apply . --env prod
  writ plan . --env prod --out plan.json && writ apply plan.json --yes`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.planFile == "" && len(args) > 0 && isPlanFile(args[0]) {
				o.planFile, args = args[0], args[1:]
			}
			if len(args) > 1 || len(args) == 0 && o.planFile == "" {
				return usageError{errors.New("want a directory, or a plan's file and perhaps its directory")}
			}
			work, err := a.toApply(cmd.Context(), args, &o)
			if work.client != nil {
				defer work.client.Close()
			}
			if err != nil {
				return err
			}
			return a.apply(cmd.Context(), work, o)
		},
	}
	o.src.register(cmd)
	o.how.register(cmd)
	o.on.register(cmd)
	a.outputFlag(cmd, &o.output)
	f := cmd.Flags()
	f.StringVar(&o.planFile, "plan", "", "commit exactly this plan, made by 'writ plan --out'")
	f.StringVar(&o.checksum, "checksum", "", "the checksum that the plan must have")
	o.registerCommitFlags(cmd)
	return cmd
}

func (o *applyOptions) registerCommitFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.Var(&o.deletes, "allow-deletes", "maximum number of objects to delete or replace; 0 means none (default: not all or most of a release)")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	f.BoolVar(&o.noWait, "no-wait", false, "do not wait for readiness")
	f.DurationVar(&o.timeout, "timeout", 5*time.Minute, "how long to wait for readiness")
}

// optionalInt is a flag that tells an explicit 0 from its absence.
type optionalInt struct{ value *int }

func (*optionalInt) Type() string { return "int" }

func (o *optionalInt) String() string {
	if o.value == nil {
		return ""
	}
	return strconv.Itoa(*o.value)
}

func (o *optionalInt) Set(text string) error {
	n, err := strconv.Atoi(text)
	o.value = &n
	return err
}

// toApply reads the plan, or makes it. The caller closes work.client if it is set.
func (a *app) toApply(ctx context.Context, args []string, o *applyOptions) (work applying, err error) {
	if o.planFile != "" {
		if work.plan, err = readPlan(o.planFile, o.checksum); err != nil {
			return work, err
		}
	} else if o.checksum != "" {
		return work, usageError{errors.New("--checksum is of a plan's file")}
	}
	if len(args) == 1 {
		work.bundle, work.client, err = a.renderForCluster(ctx, args[0], &o.src, o.on, work.plan)
	} else {
		namespace := work.plan.Namespace
		o.on.environments = o.src.environments
		work.client, err = a.reachRelease(ctx, o.on, &namespace, work.plan.Release)
	}
	if err != nil {
		return work, err
	}
	if work.plan != nil {
		return work, work.client.suits(work.plan)
	}
	work.plan, err = apply.Compute(ctx, work.client, work.bundle, o.src.planOptions(work.client, o.how))
	return work, o.src.locate(err)
}

func (a *app) apply(ctx context.Context, work applying, o applyOptions) error {
	if o.output == "" {
		work.plan.Print(a.out, a.color)
	}
	consent := apply.Consent{MaxDeletes: o.deletes.value, Replace: o.how.replace}
	if err := work.plan.CheckConsent(consent); err != nil { // before the user is asked in vain
		return o.src.locate(err)
	}
	if work.plan.Asks() && !o.yes {
		if err := a.confirm("apply this plan to " + work.client.name + "?"); err != nil {
			return err
		}
	}
	result, err := apply.Apply(ctx, work.client, work.plan, apply.CommitOptions{Bundle: work.bundle, Server: work.client.server, Consent: &consent, KeepRevisions: o.how.keep})
	if err != nil {
		return o.src.locate(err)
	}
	if o.output != "" {
		if err := a.encode(o.output, map[string]any{"revision": result.Revision, "plan": work.plan}); err != nil {
			return err
		}
	} else if !work.plan.Empty() || work.plan.Record != nil {
		fmt.Fprintf(a.out, "applied at revision %d%s\n", result.Revision, manner(work.plan))
	}
	if o.noWait {
		return nil
	}
	begin := time.Now()
	err = a.await(ctx, work.client, work.plan, o.timeout)
	if errors.Is(err, context.Canceled) {
		return diag.List{{
			Code: "INTERRUPTED", Message: fmt.Sprintf("stopped waiting; what was applied at revision %d stays, and the cluster goes on with it", result.Revision),
			Hint: fmt.Sprintf("see 'writ get all'; 'writ rollback %s -n %s' plans the way back", work.plan.Release, work.plan.Namespace),
		}}
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(a.err, "all ready after %s\n", time.Since(begin).Round(time.Millisecond))
	return nil
}

// manner says how a plan is applied.
func manner(p *apply.Plan) string {
	if p.Target == apply.Kube {
		return ", object by object"
	}
	return " in one transaction"
}

// await shows progress until every object of the plan is as written, or gone.
func (a *app) await(ctx context.Context, c *target, p *apply.Plan, timeout time.Duration) error {
	waitCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	shown := a.progress()
	err := apply.Wait(waitCtx, c, p.Goal(), shown.update)
	shown.done()
	var pending *apply.WaitError
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.As(err, &pending):
		a.explain(ctx, c.direct, pending.Pending)
		if errors.Is(err, apply.ErrFailed) {
			return pending.Diagnostic("will not be ready; what was applied stays")
		}
		return pending.Diagnostic(fmt.Sprintf("not ready after %s; what was applied stays", timeout))
	}
	return err
}

// confirm asks a person. Without a terminal to ask on, --yes is needed.
func (a *app) confirm(question string) error {
	if !term.IsTerminal(int(os.Stdin.Fd())) {
		return usageError{errors.New("standard input is no terminal to confirm on; use --yes")}
	}
	fmt.Fprintf(a.err, "%s [y/N] ", question)
	answer, err := bufio.NewReader(os.Stdin).ReadString('\n')
	if err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	switch strings.ToLower(strings.TrimSpace(answer)) {
	case "y", "yes":
		return nil
	}
	return errors.New("not applied")
}
