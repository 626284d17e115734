package cli

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"os/user"
	"strings"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/render"
)

// planFlags say how a plan deals with what is there already.
type planFlags struct {
	adopt   bool
	force   []string
	orphan  bool
	drift   bool
	replace []string
	keep    int
}

func (p *planFlags) register(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&p.adopt, "adopt", false, "take over objects that exist already, and their fields, from kubectl, Helm or another release")
	f.StringArrayVar(&p.force, "force-field", nil, "set this field although another program has set it, such as .spec.replicas; or all (repeatable)")
	f.StringArrayVar(&p.replace, "allow-replace", nil, allowReplaceUsage)
	f.IntVar(&p.keep, "keep-revisions", 10, "number of revisions to keep in the history")
	f.BoolVar(&p.orphan, "orphan", false, "let go of what is no longer in the documents, instead of deleting it")
	f.BoolVar(&p.drift, "drift", false, "also list the defaults of live objects")
}

const allowReplaceUsage = "allow deleting and recreating `KIND/NAME` even if that loses its data (repeatable)"

func (p planFlags) buildOptions(on *target) apply.Options {
	return apply.Options{
		Target: on.kind, ClusterName: on.name, Server: on.server, By: userName(), Adopt: p.adopt, ForceFields: p.force,
		AllowReplace: p.replace, KeepRevisions: p.keep, Orphan: p.orphan, Defaulted: p.drift,
	}
}

func (s *sourceFlags) planOptions(on *target, p planFlags) apply.Options {
	o := p.buildOptions(on)
	o.Source = gitSource(s.dir)
	o.Release, o.Namespace = s.release(s.environment())
	return o
}

// release is what the project is applied as: environments of one project are
// releases of their own, so that none takes another's objects for gone.
func (s *sourceFlags) release(e render.Environment) (name, namespace string) {
	name, namespace = s.project.Name, cmp.Or(e.Namespace, s.project.Namespace, s.fallbackNamespace, "default")
	if e.Name != "" {
		name += "-" + e.Name
	}
	return name, namespace
}

func userName() string {
	if u := os.Getenv("USER"); u != "" {
		return u
	}
	uid := hostUID()
	if u, err := user.LookupId(uid); err == nil {
		return u.Username
	}
	return "uid " + uid
}

// gitSource is the commit that a directory is at, with "+changes" when it is
// not as committed; empty where there is no Git repository, or no git.
func gitSource(dir string) string {
	git := func(args ...string) (string, bool) {
		out, err := exec.CommandContext(context.Background(), "git", append([]string{"-C", dir}, args...)...).Output()
		return strings.TrimSpace(string(out)), err == nil
	}
	commit, ok := git("rev-parse", "HEAD")
	if !ok {
		return ""
	}
	source := "git " + commit[:min(len(commit), 12)]
	if changes, ok := git("status", "--porcelain", "--", "."); !ok || changes != "" {
		source += "+changes"
	}
	return source
}
