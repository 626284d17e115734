package cli

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/writ-dev/writ/cluster/client"
)

// connect finds the cluster for a command that has no --target. It sets an
// empty namespace to the context's.
func (a *app) connect(namespace *string) (*client.Client, error) {
	c, err := a.reach(targetFlags{})
	if err != nil {
		return nil, err
	}
	*namespace = cmp.Or(*namespace, c.namespace)
	return c.direct, nil
}

// findLocalKubeconfig finds the one cluster that `writ up` runs on this machine
// for this user.
func findLocalKubeconfig() (string, error) {
	base, err := stateHome()
	if err != nil {
		return "", err
	}
	running, err := filepath.Glob(filepath.Join(base, "up", "*", kubeconfigName))
	if err != nil {
		return "", err
	}
	switch len(running) {
	case 0:
		return "", errors.New("no cluster is running here; start one with 'writ up DIR' or 'writ server', or name one with --kubeconfig")
	case 1:
		return running[0], nil
	}
	return "", fmt.Errorf("several clusters are running here; choose one with --kubeconfig:\n  %s", strings.Join(running, "\n  "))
}

// kubeconfigName is the file in a run directory that other commands look for.
const kubeconfigName = "kubeconfig"
