// Package destination chooses the cluster and namespace that a command acts on,
// from its flags, the project's environment and the kubeconfig. Choosing the
// cluster sends no request, so a contradiction is reported before any server
// is contacted.
package destination

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/check"
)

// code marks a contradiction between the project and the chosen cluster.
const code = "CLUSTER"

// Target combines the --target flag, which may be empty, with an environment.
func Target(flag string, e render.Environment) (check.Target, error) {
	if flag != "" && e.Target != "" && flag != e.Target {
		return "", diag.List{{
			Code: code, Pos: e.Pos, Hint: "remove --target",
			Message: fmt.Sprintf("environment %s requires target %s, but --target is %s", e.Name, e.Target, flag),
		}}
	}
	return check.Target(cmp.Or(flag, e.Target, string(check.Writ))), nil
}

// Request is everything that has a say in the choice of a cluster.
type Request struct {
	// Kubeconfig and Context are the flags.
	Kubeconfig, Context string
	Target              check.Target
	// Pins must all be satisfied.
	Pins []render.ClusterPin
	// Dir is the project's directory, or empty for the working directory. Its `writ up` is
	// the last resort of the Writ target.
	Dir string
	// CacheDir is that of client.Kubeconfig.
	CacheDir string
}

// Connect returns a client for the requested cluster, and the warnings about its choice.
func Connect(r Request) (c *client.Connection, warnings []string, err error) {
	if r.Target != check.Kubernetes && r.Kubeconfig == "" && len(client.KubeconfigFromEnv()) == 0 {
		r.Kubeconfig, err = r.findWritKubeconfig()
		if err != nil {
			return nil, nil, err
		}
	}
	config, err := client.OpenKubeconfig(r.Kubeconfig)
	if err != nil {
		return nil, nil, err
	}
	for _, file := range config.Skipped {
		warnings = append(warnings, fmt.Sprintf("$KUBECONFIG lists %s, which does not exist", file))
	}

	config.CacheDir = r.CacheDir
	if contexts := config.Contexts(); r.Context == "" && len(r.Pins) > 0 && len(contexts) > 0 {
		if r.Context, err = selectContext(contexts, r.Pins); err != nil {
			return nil, warnings, err
		}
	}
	if c, err = config.Connect(r.Context); err != nil {
		return nil, warnings, err
	}
	for _, pin := range r.Pins {
		if rankContext(pin, client.Context{Name: c.Context, Server: c.Server, Members: c.Members}) < 0 {
			return nil, warnings, diag.List{{
				Code: code, Pos: pin.Pos, Hint: "remove --context, or use another kubeconfig",
				Message: fmt.Sprintf("the environment requires %s, but the selected cluster is %s", pin, c),
			}}
		}
	}
	return c, warnings, nil
}

// findWritKubeconfig returns the kubeconfig of the running `writ up`. It returns "", which
// means ~/.kube/config, if the requested cluster is only there.
func (r Request) findWritKubeconfig() (kubeconfig string, _ error) {
	running, err := host.ListLocalClusters()
	if err != nil {
		return "", err
	}

	local, err := findLocal(running, r.Dir)
	namesCluster := r.Context != "" || len(r.Pins) > 0
	if namesCluster && (err != nil || !r.isServedBy(local)) && r.isServedBy("") {
		return "", nil
	}
	if err != nil && r.Context != "" {
		return "", diag.List{{
			Code: code, Message: fmt.Sprintf("context %q is not in ~/.kube/config", r.Context),
			Hint: "correct --context, or name a kubeconfig that has it with --kubeconfig",
		}}
	}
	if err != nil && len(r.Pins) > 0 {
		return "", diag.List{{
			Code: code, Pos: r.Pins[0].Pos, Hint: "add that cluster there, or name a kubeconfig that has it with --kubeconfig",
			Message: fmt.Sprintf("the environment requires %s, which is not in ~/.kube/config", r.Pins[0]),
		}}
	}

	return local, err
}

// isServedBy reports whether a kubeconfig has the context of the flag, or else one for the pins.
func (r Request) isServedBy(kubeconfig string) bool {
	config, err := client.OpenKubeconfig(kubeconfig)
	if err != nil {
		return false
	}

	return slices.ContainsFunc(config.Contexts(), func(c client.Context) bool {
		if r.Context != "" {
			return c.Name == r.Context
		}
		return !slices.ContainsFunc(r.Pins, func(pin render.ClusterPin) bool { return rankContext(pin, c) < 0 })
	})
}

// ListContexts returns the names of the contexts in a kubeconfig, or in the default one, for
// completion. It returns nothing after an error.
func ListContexts(kubeconfig string) (names []string) {
	config, err := client.OpenKubeconfig(kubeconfig)
	if err != nil {
		return nil
	}

	for _, c := range config.Contexts() {
		names = append(names, c.Name)
	}
	return names
}
