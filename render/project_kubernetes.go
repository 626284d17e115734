package render

import (
	"cmp"
	"maps"
	"net/netip"

	"github.com/writ-dev/writ/render/internal/tagged"
)

// The values of Kubernetes.Dependencies and Kubernetes.Hosts.
const (
	DependenciesEnforce   = "enforce"
	DependenciesProvision = "provision"
	DependenciesSkip      = "skip"

	HostsCilium     = "cilium"
	HostsAnyAddress = "any-address"
)

// Kubernetes is the kubernetes section of writ.yaml. It says how Dependencies
// compile to Kubernetes objects, and has no effect on Writ's cluster.
type Kubernetes struct {
	Dependencies string                    `yaml:"dependencies" enum:"enforce provision skip" doc:"What Dependencies compile to. The default is enforce; provision leaves out the NetworkPolicies, and skip the instances too."`
	Hosts        string                    `yaml:"hosts" enum:"cilium any-address" doc:"How external host names are enforced."`
	ClusterCIDRs []netip.Prefix            `yaml:"clusterCIDRs" is:"cidr" doc:"The ranges of pods, Services and nodes, which are left out of external ranges."`
	DNS          string                    `yaml:"dns" is:"service" doc:"The DNS Service, as NAMESPACE/NAME."`
	Services     map[string]ForeignService `yaml:"services" keys:"service" doc:"Services that Writ cannot read from the cluster, by NAMESPACE/NAME."`
	Callers      map[string]Caller         `json:",omitempty" yaml:"callers" keys:"name" doc:"Sources that Writ does not manage and that may connect, by a name of your choice."`
	ProbeImage   string                    `json:",omitempty" yaml:"probeImage" doc:"An image with BusyBox, for the containers that test connections. The default is busybox:1."`
	Prometheus   *Prometheus               `yaml:"prometheus" doc:"Compiles metrics and alerts for the Prometheus Operator; {} has the defaults."`
	Gateway      Gateway                   `json:",omitzero" yaml:"gateway" is:"gateway" doc:"The Gateway on which apps get HTTPRoutes instead of Ingresses, as NAMESPACE/NAME[/LISTENER]."`
	Facts        Facts                     `json:",omitzero" yaml:"facts" doc:"What a plan cannot find out about the cluster."`
}

// IsEnforced reports whether Dependencies compile to NetworkPolicies. k may be nil.
func (k *Kubernetes) IsEnforced() bool {
	return k == nil || k.Dependencies == "" || k.Dependencies == DependenciesEnforce
}

// GetProbeImage returns ProbeImage or its default. k may be nil.
func (k *Kubernetes) GetProbeImage() string {
	if k == nil || k.ProbeImage == "" {
		return "busybox:1"
	}
	return k.ProbeImage
}

// ForeignService says where a Service leads: to pods, to addresses, or to both.
type ForeignService struct {
	Selector map[string]string `yaml:"selector,empty" keys:"key" is:"label" doc:"The Service's selector."`
	CIDRs    []netip.Prefix    `yaml:"cidrs" is:"cidr" doc:"The addresses behind the Service."`
	Ports    []ForeignPort     `yaml:"ports" is:"port" doc:"Its ports, as PORT[:TARGET][/PROTOCOL]."`
}

// ForeignPort maps a Service port to its target. Each is a number or a name.
type ForeignPort struct {
	Port, Target, Protocol string
}

// Override returns the settings with those of an environment on top. Either may be nil.
func (k *Kubernetes) Override(over *Kubernetes) *Kubernetes {
	if k == nil || over == nil {
		return cmp.Or(over, k)
	}
	merged := *over
	merged.Dependencies, merged.Hosts, merged.DNS = cmp.Or(over.Dependencies, k.Dependencies), cmp.Or(over.Hosts, k.Hosts), cmp.Or(over.DNS, k.DNS)
	merged.Prometheus = cmp.Or(over.Prometheus, k.Prometheus)
	merged.ProbeImage = cmp.Or(over.ProbeImage, k.ProbeImage)
	merged.Gateway = cmp.Or(over.Gateway, k.Gateway)
	merged.Facts = k.Facts.override(over.Facts)
	if over.ClusterCIDRs == nil {
		merged.ClusterCIDRs = k.ClusterCIDRs
	}
	merged.Services = map[string]ForeignService{}
	maps.Copy(merged.Services, k.Services)
	maps.Copy(merged.Services, over.Services)
	merged.Callers = map[string]Caller{}
	maps.Copy(merged.Callers, k.Callers)
	maps.Copy(merged.Callers, over.Callers)
	return &merged
}

func checkForeignService(s ForeignService) (ForeignService, error) {
	if len(s.Selector)+len(s.CIDRs) == 0 || len(s.Ports) == 0 {
		return s, tagged.Errorf("needs ports, and a selector or cidrs").WithHint(`write {selector: {app: db}, ports: ["5432"]}`)
	}
	return s, nil
}
