package deploy

import (
	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/render"
)

// ConnectToEnvironment opens the cluster of an environment of the project in dir,
// without rendering it. Both may be zero.
func (f Connector) ConnectToEnvironment(e render.Environment, dir string) (*Cluster, error) {
	r, err := f.buildRequest(e, dir)
	if err != nil {
		return nil, err
	}
	return f.openCluster(r)
}

// IsKubernetes reports whether the target is kube.
func (c *Cluster) IsKubernetes() bool { return c.kind == apply.Kube }
