// Package need has the one table of what each feature of the documents needs from the cluster.
//
// Check compares a release with the facts about its target. A need is met, unmet or unknown.
// The caller decides what to refuse: a Finding has the severity of its need.
package need

import (
	"fmt"

	"github.com/writ-dev/writ/apply/internal/facts"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// Severity says what a need's findings do to a plan.
type Severity int

const (
	// Wanted is a need whose findings are warnings.
	Wanted Severity = iota
	// Required is a need that must not be known to be unmet.
	Required
	// Protective is a need that must be known to be met.
	Protective
)

// need is one row of the table.
type need struct {
	name     string
	severity Severity
	// onlyKubernetes marks what Writ's cluster validates or predicts by itself.
	onlyKubernetes bool
	// A need is about each object, or about the whole release.
	checkObject  func(Input, Object) []Finding
	checkRelease func(Input) []Finding
}

var table = []need{
	{name: "protection", severity: Protective, checkObject: checkProtection},
	{name: "nginx-on-traefik", severity: Protective, checkObject: checkNginxOnTraefik},
	{name: "passwords", checkObject: checkPasswords},
	{name: "routing", severity: Protective, checkObject: checkRouting},
	{name: "https", severity: Protective, checkObject: checkPlainHTTP},
	{name: "bypass", severity: Required, checkRelease: checkBypasses},
	{name: "foreign-backend", severity: Required, onlyKubernetes: true, checkObject: checkForeignBackends},
	{name: "backend", severity: Required, onlyKubernetes: true, checkObject: checkBackendTypes},
	{name: "ingress-controller", onlyKubernetes: true, checkObject: checkIngressController},
	{name: "gateway", checkObject: checkGateways},
	{name: "listener-tls", severity: Required, checkObject: checkListenerTLS},
	{name: "issuer", onlyKubernetes: true, checkObject: checkIssuer},
	{name: "tls-secret", onlyKubernetes: true, checkObject: checkTLSSecrets},
	{name: "storage-class", onlyKubernetes: true, checkObject: checkStorageClasses},
	{name: "priority-class", onlyKubernetes: true, checkObject: checkPriorityClass},
	{name: PodSecurity, onlyKubernetes: true, checkObject: checkPodSecurity},
	{name: "mesh", severity: Required, onlyKubernetes: true, checkRelease: checkMeshes},
	{name: "mesh-control-plane", onlyKubernetes: true, checkObject: checkControlPlanes},
	{name: "version", onlyKubernetes: true, checkRelease: checkCharts},
	{name: "prometheus", onlyKubernetes: true, checkRelease: checkMonitors},
}

// Input is a release as it will be after its plan.
type Input struct {
	Facts   *facts.Set
	Objects []Object
	// Namespace is that of the release.
	Namespace string
	// Settings is nil in a rollback, and for a project without any.
	Settings *render.Kubernetes
	Charts   []render.RenderedChart
}

// Object is one object of a release.
type Object struct {
	object.Object
	// Live is zero if the plan creates the object.
	Live object.Object
}

// Finding is a need that is unmet or unknown.
type Finding struct {
	// Need names its row of the table.
	Need      string
	Severity  Severity
	IsUnknown bool
	// Key is zero if the problem names its own subject. Path may be empty.
	Key          object.Key
	Path         string
	Problem, Fix string
}

// String returns the finding as a warning.
func (f Finding) String() string {
	text := f.Problem
	if f.Key != (object.Key{}) {
		text = f.Key.String() + ": " + text
	}
	if f.Fix != "" {
		text += "; " + f.Fix
	}
	return text
}

// Check returns the needs of a release that are not known to be met. With onlyRequired, it
// reads no facts for the others. The caller must check in.Facts.Err.
func Check(in Input, onlyRequired bool) (findings []Finding) {
	for _, n := range table {
		if (n.onlyKubernetes && in.Facts.IsWrit()) || (onlyRequired && n.severity == Wanted) {
			continue
		}

		for _, f := range n.check(in) {
			f.Need = n.name
			f.Severity = n.severity
			findings = append(findings, f)
		}
	}
	return findings
}

func (n need) check(in Input) (findings []Finding) {
	if n.checkRelease != nil {
		return n.checkRelease(in)
	}

	for _, o := range in.Objects {
		for _, f := range n.checkObject(in, o) {
			f.Key = o.Key()
			findings = append(findings, f)
		}
	}
	return findings
}

func reportUnmet(fix, format string, args ...any) []Finding {
	return []Finding{{Problem: fmt.Sprintf(format, args...), Fix: fix}}
}

// reportUnknown completes "it is unknown whether" with the format.
func reportUnknown(reason, fix, format string, args ...any) []Finding {
	return []Finding{{IsUnknown: true, Problem: "it is unknown whether " + fmt.Sprintf(format, args...) + ", because " + reason, Fix: fix}}
}

// hintState says how a project states a fact.
func hintState(fact string) string {
	return fmt.Sprintf("state it in %s: kubernetes: {facts: {%s}}", render.ProjectFile, fact)
}
