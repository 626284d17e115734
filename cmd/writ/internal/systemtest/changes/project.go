// Package changes generates small projects and sequences of everyday edits, for the tests of
// the order of an apply. Its model test runs them without pods.
//
// The pods of an app call every address in their variables CALL_*, and answer a request only
// if all those calls succeed. The variable's name ends with the ID of the app that it leads to,
// or with DATA for an instance with data.
package changes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Project is one version of a generated project.
type Project struct {
	// Name is empty until the project is renamed.
	Name string
	Apps []App
	// Hook, if set, runs before each apply.
	Hook *App
	// IsChart says that the apps and the hook come from a chart, which declares no call of an app.
	IsChart bool
	// Partner, if set, is the app of another release. It calls the first app, and the first app calls it.
	Partner *App
}

// App is a Deployment with its Service, Secret, route and Dependencies.
type App struct {
	// ID stays the same through all renames.
	ID int
	// Name is the name of the Deployment, and Selector the value of its label app.
	Name, Selector string
	// Track, if set, is a pod label that the Service selects and the Deployment does not.
	Track string
	// Service and Route are the names of those objects. Route may be empty.
	Service, Route string
	// HostID, if set, is the app on whose host the route has a path.
	HostID int

	Image, Variable, Secret int
	Replicas                int
	Port, ContainerPort     int
	Calls                   []Call
	Instance                Instance

	// PortName is the name of Port, or empty for http. Spare, unless it is zero, is a port that nobody calls.
	PortName       string
	Spare          Port
	HasDroppedPort bool

	// IsBroken pods never become ready, and IsSlow pods take long.
	IsBroken, IsSlow    bool
	HasCanary, HasOffer bool
	// HasAutoscaler leaves the number of pods to an autoscaler, which has chosen ScaledReplicas.
	HasAutoscaler bool
	// IsRecreated and HasNumericTarget make some changes interrupt the app.
	IsRecreated, HasNumericTarget bool
}

// ScaledReplicas is the number of pods of an app with an autoscaler.
const ScaledReplicas = 2

// Port is one port of an app's Service and of its container.
type Port struct {
	Name                  string
	Number, ContainerPort int
}

// Call is a Dependency on another app.
type Call struct {
	Name   string
	Target int
	// IsBound takes the address from the Dependency instead of the pod template.
	IsBound bool
	// IsByNumber makes the Dependency give the port's number instead of its name.
	IsByNumber bool
}

// Clone returns a copy that shares nothing with p.
func (p Project) Clone() Project {
	clone := p
	clone.Apps = slices.Clone(p.Apps)
	if p.Partner != nil {
		clone.Partner = new(*p.Partner)
	}
	if p.Hook != nil {
		clone.Hook = new(*p.Hook)
	}

	for _, app := range clone.listCallers() {
		app.Calls = slices.Clone(app.Calls)
	}
	return clone
}

// FormatRelease returns the name of the release.
func (p Project) FormatRelease() string { return cmp.Or(p.Name, "app") }

// Find returns the app with an ID, or nil.
func (p Project) Find(id int) *App {
	i := slices.IndexFunc(p.Apps, func(a App) bool { return a.ID == id })
	if i < 0 {
		return nil
	}
	return &p.Apps[i]
}

// listCallers returns the apps and the hook.
func (p Project) listCallers() (callers []*App) {
	for i := range p.Apps {
		callers = append(callers, &p.Apps[i])
	}
	if p.Hook != nil {
		callers = append(callers, p.Hook)
	}
	return callers
}

// IsBroken reports whether an apply of p must fail.
func (p Project) IsBroken() bool {
	return slices.ContainsFunc(p.listCallers(), func(a *App) bool { return a.IsBroken || a.Instance.IsBroken })
}

// HasCycle reports whether the calls of an app lead back to it.
func (p Project) HasCycle() bool {
	var isTooDeep func(a *App, depth int) bool
	isTooDeep = func(a *App, depth int) bool {
		return depth > len(p.Apps) || slices.ContainsFunc(a.Calls, func(c Call) bool { return isTooDeep(p.Find(c.Target), depth+1) })
	}
	return slices.ContainsFunc(p.Apps, func(a App) bool { return isTooDeep(&a, 1) })
}

// Pods has the parts of a pod spec that depend on where the project runs, as YAML flow members.
type Pods struct {
	// Container has at least the image.
	Container string
	Spec      string
	// DrainSeconds is how long a stopping pod keeps serving.
	DrainSeconds int
	// Mounts and Volumes are the elements of these lists.
	Mounts, Volumes string
	// ClassSuffix ends the names of the classes, which all namespaces of a cluster share.
	ClassSuffix string
	// ChartLabels are in each selector of a chart.
	ChartLabels string
}

func (p Pods) formatContainer() string {
	if p.Mounts == "" {
		return p.Container
	}
	return p.Container + ", volumeMounts: [" + p.Mounts + "]"
}

func (p Pods) formatSpec() string {
	if p.Volumes == "" {
		return p.Spec
	}
	return p.Spec + ", volumes: [" + p.Volumes + "]"
}

// Format returns the project's documents as YAML: those of its chart, and the others.
func (p Project) Format(pods Pods) (chart, manifests string) {
	var objects, declarations []string
	for _, app := range p.Apps {
		objects = append(objects, app.formatSecret(), p.formatDeployment(app, pods), p.formatService(app, pods))
		declarations = append(declarations, p.formatDependencies(app, "Deployment", pods)...)

		if app.HasOffer {
			declarations = append(declarations, app.formatOffer())
		}
		if app.Route != "" {
			objects = append(objects, app.formatRoute())
		}
		if app.HasAutoscaler {
			objects = append(objects, app.formatAutoscaler())
		}
	}

	declarations = append(declarations, p.formatInstances(pods)...)
	if p.Hook != nil {
		objects = append(objects, p.formatHook(pods))
		declarations = append(declarations, p.formatDependencies(*p.Hook, "Job", pods)...)
	}

	if p.IsChart {
		return joinDocuments(objects), joinDocuments(declarations)
	}
	return "", joinDocuments(append(objects, declarations...))
}

func joinDocuments(documents []string) string { return strings.Join(documents, "\n---\n") + "\n" }

// EntryService is the Service by which other releases reach the first app, whatever its names.
const EntryService = "entry"

// FormatPartner returns the documents of the other release. Its call is left out until its target exists.
func (p Project) FormatPartner(pods Pods, isCalling bool) string {
	partner := *p.Partner
	other := Project{Apps: []App{partner, {ID: p.Apps[0].ID, Service: EntryService, Port: 80}}}
	if isCalling {
		partner.Calls = []Call{{Name: "back", Target: p.Apps[0].ID}}
	}

	documents := []string{partner.formatSecret(), other.formatDeployment(partner, pods), other.formatService(partner, pods), partner.formatOffer()}
	return joinDocuments(append(documents, other.formatDependencies(partner, "Deployment", pods)...))
}

// Host returns the public host of the app's route.
func (a App) Host() string { return fmt.Sprintf("app-%d.example.com", cmp.Or(a.HostID, a.ID)) }

// listPorts returns the port that is called first.
func (a App) listPorts() []Port {
	ports := []Port{{cmp.Or(a.PortName, "http"), a.Port, a.ContainerPort}}
	if a.Spare.Name != "" {
		ports = append(ports, a.Spare)
	}
	return ports
}

// FormatVersion returns the value of the pods' variable VERSION.
func (a App) FormatVersion() string { return fmt.Sprint(a.Image, ".", a.Variable) }

// formatSelector returns the labels of an app's selector, as flow members.
func (p Project) formatSelector(a App, pods Pods) string {
	labels := fmt.Sprintf("id: app-%d, app: %s", a.ID, a.Selector)
	if p.IsChart {
		labels += ", " + pods.ChartLabels
	}
	return labels
}

func (p Project) formatLabels(a App, pods Pods) string {
	labels := p.formatSelector(a, pods)
	if a.Track != "" {
		labels += ", track: " + a.Track
	}
	return "{" + labels + " }"
}

func (a App) formatAutoscaler() string {
	return fmt.Sprintf("{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: %s}, "+
		"spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: %[1]s}, maxReplicas: 9}}", a.Name)
}

// formatSecret renames the key with every second value.
func (a App) formatSecret() string {
	return fmt.Sprintf("{apiVersion: v1, kind: Secret, metadata: {name: token-%d}, stringData: {token-%d: value-%d}}", a.ID, a.Secret%2, a.Secret)
}

// listTokenVariables returns the variable that has the app's Secret.
func (a App) listTokenVariables() []string {
	return []string{fmt.Sprintf("{name: TOKEN, valueFrom: {secretKeyRef: {name: token-%d, key: token-%d}}}", a.ID, a.Secret%2)}
}

func (p Project) formatService(a App, pods Pods) string {
	var ports []string
	for _, port := range a.listPorts() {
		target := port.Name
		if a.HasNumericTarget {
			target = fmt.Sprint(port.ContainerPort)
		}
		ports = append(ports, fmt.Sprintf("{name: %s, port: %d, targetPort: %s}", port.Name, port.Number, target))
	}

	return fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: %s}, spec: {selector: %s, ports: [%s]}}", a.Service, p.formatLabels(a, pods), strings.Join(ports, ", "))
}

func (a App) formatOffer() string {
	return fmt.Sprintf("{apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {name: %s}, spec: {backend: {workload: {kind: Deployment, name: %s}}}}", a.Service, a.Name)
}

func (a App) formatRoute() string {
	path := "/"
	if a.HostID != 0 {
		path = fmt.Sprint("/app-", a.ID)
	}

	backend := fmt.Sprintf("{service: {name: %s, port: {number: %d}}}", a.Service, a.Port)
	return fmt.Sprintf("{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: %s}, spec: {rules: [{host: %s, http: {paths: [{path: %s, pathType: Prefix, backend: %s}]}}]}}",
		a.Route, a.Host(), path, backend)
}

func (p Project) formatDeployment(a App, pods Pods) string {
	annotations, strategy := "", "RollingUpdate"
	if a.HasCanary && a.IsBroken {
		annotations = `writ.dev/canary: "{duration: 5s, timeout: 15s}"` // the apply's timeout does not shorten it
	} else if a.HasCanary {
		annotations = `writ.dev/canary: "{duration: 5s}"`
	}
	if a.IsRecreated {
		strategy = "Recreate"
	}

	replicas := fmt.Sprintf("replicas: %d, ", a.Replicas)
	if a.HasAutoscaler {
		replicas = ""
	}

	if p.IsChart {
		pods.DrainSeconds = 0 // 'helm create' has no preStop hook
	}
	variables := append(p.listVariables(a, pods), a.listTokenVariables()...)
	container := formatServer(pods, strings.Join(variables, ", "), a.listPorts())

	return fmt.Sprintf("{apiVersion: apps/v1, kind: Deployment, metadata: {name: %s, annotations: {%s}}, spec: {%sstrategy: {type: %s}, "+
		"selector: {matchLabels: {%s }}, template: {metadata: {labels: %s}, spec: {containers: [%s], %s}}}}",
		a.Name, annotations, replicas, strategy, p.formatSelector(a, pods), p.formatLabels(a, pods), container, pods.formatSpec())
}

// formatServer returns a container that has a readiness check, and drains unless the time for that is zero.
func formatServer(pods Pods, variables string, ports []Port) string {
	var declared []string
	for _, p := range ports {
		declared = append(declared, fmt.Sprintf("{name: %s, containerPort: %d}", p.Name, p.ContainerPort))
	}

	lifecycle := ""
	if pods.DrainSeconds > 0 {
		lifecycle = fmt.Sprintf(", lifecycle: {preStop: {sleep: {seconds: %d}}}", pods.DrainSeconds)
	}
	return fmt.Sprintf("{name: main, %s, env: [%s], ports: [%s], readinessProbe: {tcpSocket: {port: %s}, periodSeconds: 1}%s}",
		pods.formatContainer(), variables, strings.Join(declared, ", "), ports[0].Name, lifecycle)
}

// formatHook returns a Job that reads the Secret of the first app, and is told which value to expect.
// In a chart, it also has the labels of that app's selector.
func (p Project) formatHook(pods Pods) string {
	first := p.Apps[0]
	variables := slices.Concat(p.listVariables(*p.Hook, pods), first.listTokenVariables())
	variables = append(variables, `{name: ONCE, value: "true"}`, fmt.Sprintf("{name: WANTED_TOKEN, value: value-%d}", first.Secret))
	container := fmt.Sprintf("{name: main, %s, env: [%s]}", pods.formatContainer(), strings.Join(variables, ", "))

	labels := ""
	if p.IsChart {
		labels = p.formatSelector(first, pods)
	}
	return fmt.Sprintf(`{apiVersion: batch/v1, kind: Job, metadata: {name: %s, annotations: {helm.sh/hook: "pre-install,pre-upgrade"}}, `+
		"spec: {backoffLimit: 0, template: {metadata: {labels: {%s }}, spec: {restartPolicy: Never, containers: [%s], %s}}}}",
		p.Hook.Name, labels, container, pods.formatSpec())
}

func (p Project) listVariables(a App, pods Pods) []string {
	var variables []string
	add := func(name, value string) {
		variables = append(variables, fmt.Sprintf("{name: %s, value: %q}", name, value))
	}

	add("ID", fmt.Sprint(a.ID))
	add("VERSION", a.FormatVersion())
	add("PORT", fmt.Sprint(a.ContainerPort))
	add("BROKEN", fmt.Sprint(a.IsBroken))
	add("SLOW", fmt.Sprint(a.IsSlow))
	if a.Spare.Name != "" {
		add("SPARE_PORT", fmt.Sprint(a.Spare.ContainerPort))
	}

	for _, call := range a.Calls {
		if target := p.Find(call.Target); !call.IsBound || p.IsChart && a.ID != 0 {
			add(fmt.Sprint("CALL_", call.Target), fmt.Sprintf("http://%s:%d", target.Service, target.Port))
		}
	}
	if p.callsPartner(a) {
		add(fmt.Sprint("CALL_", p.Partner.ID), fmt.Sprintf("http://%s:%d", p.Partner.Service, p.Partner.Port))
	}
	if i := a.Instance; i.ID != 0 && !i.IsBound {
		add("CALL_"+i.formatRole(), fmt.Sprintf("http://%s:%d", i.formatName(pods.ClassSuffix), instancePort))
	}
	return variables
}

func (p Project) callsPartner(a App) bool { return p.Partner != nil && a.ID == p.Apps[0].ID }

func (p Project) formatDependencies(a App, kind string, pods Pods) (documents []string) {
	calls := a.Calls
	if p.IsChart && kind != "Job" { // as with Helm, a hook that declares nothing precedes all workloads
		calls = nil
	}
	if p.callsPartner(a) {
		calls = append(slices.Clip(calls), Call{Name: "partner", Target: p.Partner.ID})
	}

	for _, call := range calls {
		target := cmp.Or(p.Find(call.Target), p.Partner)
		port, variables := target.listPorts()[0].Name, ""
		if call.IsByNumber {
			port = fmt.Sprint(target.Port)
		}
		if call.IsBound {
			variables = fmt.Sprintf(", env: {CALL_%d: url}", call.Target)
		}

		documents = append(documents, fmt.Sprintf(
			"{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: %s}, spec: {consumer: {kind: %s, name: %s}, target: {service: {name: %s, ports: [%q]}}%s}}",
			call.Name, kind, a.Name, target.Service, port, variables))
	}

	if a.Instance.ID != 0 {
		documents = append(documents, a.Instance.formatDependency(kind, a.Name, pods.ClassSuffix))
	}
	return documents
}
