package admission

import (
	"github.com/writ-dev/writ/cluster/api"
)

// HintTargetKube is the hint for kinds that Kubernetes serves and Writ does not.
const HintTargetKube = "use --target kube to deploy it to a Kubernetes cluster"

// ipAddressStrategy has no version: it applies to all.
var ipAddressStrategy = strategy{kind: api.Kind{Group: "networking.k8s.io", Kind: "IPAddress"}, name: pathSegment}
