package destination

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/internal/shellword"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// findLocal returns the kubeconfig of the running writ up that belongs to dir, or else to the
// working directory. If neither has one, it returns the only other cluster, which is an error
// inside a project.
func findLocal(running []host.LocalCluster, dir string) (kubeconfig string, _ error) {
	home := ""
	for _, anchor := range []string{host.ResolveDir(dir), host.ResolveDir(".")} {
		own := listOwnClusters(running, anchor)
		if len(own) > 0 {
			return selectOnly(own)
		}

		if root, isInProject := render.ProjectRoot(anchor); isInProject {
			home = root
			break
		}
	}

	kubeconfig, err := selectOnly(running)
	if err != nil || home == "" || running[0].Dir == "" {
		return kubeconfig, err
	}

	return "", diag.List{{
		Code: code, Message: fmt.Sprintf("no cluster is running for the project in %s, only the cluster of %s", home, running[0].Dir),
		Hint: "run 'writ up', or choose the other cluster with --kubeconfig " + shellword.Quote(kubeconfig),
	}}
}

// listOwnClusters returns the clusters of a directory's project. Among several, and outside a
// project, only the cluster that was started nearest above the directory counts.
func listOwnClusters(running []host.LocalCluster, dir string) []host.LocalCluster {
	home, isInProject := render.ProjectRoot(dir)

	var own, above []host.LocalCluster
	for _, c := range running {
		if c.Dir == "" {
			continue
		}

		root, _ := render.ProjectRoot(c.Dir)
		if isInProject && root == home {
			own = append(own, c)
		}
		if locate.Within(c.Dir, dir) && (!isInProject || root == home) {
			above = append(above, c)
		}
	}

	if len(above) == 0 {
		return own
	}
	nearest := slices.MaxFunc(above, func(a, b host.LocalCluster) int { return len(a.Dir) - len(b.Dir) })
	return []host.LocalCluster{nearest}
}

func selectOnly(clusters []host.LocalCluster) (kubeconfig string, _ error) {
	switch len(clusters) {
	case 0:
		return "", errors.New("no cluster is running here; start one with 'writ up', and leave it running in another terminal. For another cluster, such as a 'writ server', pass --env, --context or --kubeconfig; the current context of ~/.kube/config counts only for --target kube")
	case 1:
		return clusters[0].Kubeconfig, nil
	}

	var lines []string
	for _, c := range clusters {
		lines = append(lines, fmt.Sprintf("%s  (%s)", c.Kubeconfig, cmp.Or(c.Dir, filepath.Base(filepath.Dir(c.Kubeconfig)))))
	}
	return "", fmt.Errorf("several clusters are running here; run the command in a project's directory, or choose one with --kubeconfig:\n  %s", strings.Join(lines, "\n  "))
}
