package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/health"
	"github.com/writ-dev/writ/cmd/writ/internal/view/liveaccess"
)

// cutOffWindow is how long after its last denied attempt a connection counts as cut off.
const cutOffWindow = 10 * time.Minute

// checkEnforcement follows checkReleases, whose states it corrects.
func (r *KubernetesReport) checkEnforcement(s *liveaccess.State) {
	const remedy = "unless an apply is running, apply it again without --no-wait; delete the pods that it reports as staying"
	for _, u := range s.Unenforced {
		r.AddProblem(health.Releases, codeNotEnforced, "release "+u.Release, u.DescribeCause(), remedy)

		i := slices.IndexFunc(r.Releases, func(x Release) bool { return x.Namespace+"/"+x.Name == u.Release })
		if i >= 0 && r.Releases[i].State == stateReady {
			r.Releases[i].State = stateNotReady
			r.Releases[i].Message = liveaccess.NotEnforced
		}
	}
}

func (r *KubernetesReport) checkDeclared(s *liveaccess.State) {
	for _, d := range s.Dependencies {
		i := slices.IndexFunc(d.Connections, func(c access.Connection) bool { return c.Verdict == access.Deny })
		if i < 0 {
			continue
		}

		remedy := fmt.Sprintf("admit the consumer at the provider; see 'writ graph --live -n %s --from %s'", d.Namespace, d.Consumer)
		if verdict, _ := s.CheckService(d.Connections[i]); verdict == access.Deny {
			remedy = "restore the Service and its port, or make the Dependency match them and apply the consumer's release"
		}
		r.AddProblem(health.Workloads, "DependencyNotReady", "Dependency "+d.Namespace+"/"+d.Name, d.Connections[i].Reason, remedy)
	}
}

// checkCutOffs reports the connections that were once answered, and that checkDeclared does not know.
func (r *KubernetesReport) checkCutOffs(s *liveaccess.State) {
	for _, record := range s.Records {
		if !isCutOff(s, record) || isDeniedDependency(s, record) {
			continue
		}

		peer := record.Peer
		name := cmp.Or(peer.Service, peer.Workload.Name, peer.Host, peer.Address, peer.Node)
		if peer.Namespace != "" {
			name = peer.Namespace + "/" + name
		}

		subject := record.Workload.Kind + " " + record.Namespace + "/" + record.Workload.Name
		cause := "the NetworkPolicies now deny its connections to " + api.FormatDestination(name, record.Port, string(record.Protocol)) + ", which used to be answered"
		r.AddProblem(health.Workloads, codeConnectionCutOff, subject, cause, "run 'writ get refused -n "+record.Namespace+"'")
	}
}

func isCutOff(s *liveaccess.State, r liveaccess.Record) bool {
	if r.IsIncoming || s.Namespace != "" && r.Namespace != s.Namespace {
		return false
	}

	isRecent := s.Now.Sub(r.LastUnanswered.Time) < cutOffWindow
	return r.Answered > 0 && isRecent && s.Evaluate(r) == access.Deny
}

// isDeniedDependency reports whether a record is one of a Dependency that is denied.
func isDeniedDependency(s *liveaccess.State, r liveaccess.Record) bool {
	matches := func(c access.Connection) bool {
		possibly, _ := c.MatchesObserved(r.ObservedConnection)
		return possibly && c.Verdict == access.Deny
	}
	return slices.ContainsFunc(s.Dependencies, func(d liveaccess.Dependency) bool {
		return d.Namespace == r.Namespace && d.Consumer == r.FormatWorkload() && slices.ContainsFunc(d.Connections, matches)
	})
}
