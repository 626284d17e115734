package changes

import (
	"fmt"
	"strings"
)

// Instance is an app's Dependency on a class. Its one server starts slowly.
type Instance struct {
	// ID is zero if the app has no instance. No app has the same ID.
	ID int
	// Version is a parameter that restarts the server, and Rotation requests a new login.
	Version, Rotation int
	// IsBound takes the address from the Dependency instead of the pod template.
	IsBound bool
}

// instancePort is the port of an instance's Service.
const instancePort = 5432

// Name returns the name of the Dependency, and of the instance's objects.
func (i Instance) Name() string { return fmt.Sprint("instance-", i.ID) }

func (i Instance) formatDependency(consumer string) string {
	annotations, variables := "", ""
	if i.Rotation > 0 {
		annotations = fmt.Sprintf(`writ.dev/rotate: "%d"`, i.Rotation)
	}
	if i.IsBound {
		variables = fmt.Sprintf(", env: {CALL_%d: address, PASSWORD_%d: password}", i.ID, i.ID)
	}

	return fmt.Sprintf("{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: %s, annotations: {%s}}, "+
		`spec: {consumer: {kind: Deployment, name: %s}, target: {class: store, params: {id: "%d", version: "%d"}}%s}}`,
		i.Name(), annotations, consumer, i.ID, i.Version, variables)
}

const classDocument = `{apiVersion: writ.dev/v1alpha1, kind: ServiceClass, metadata: {name: store}, spec: {blueprint: store, ` +
	`binding: {type: store, passwords: true, templates: {address: "http://${host}:${port}"}}, params: {type: object, properties: {id: {type: string}, version: {type: string}}}}}`

func formatBlueprint(pods Pods) string {
	const name, labels = `{$name: ""}`, `{app: {$name: ""}}`
	variables := `{name: ID, value: {$param: id}}, {name: VERSION, value: {$param: version}}, {name: PORT, value: "8080"}, {name: SLOW, value: "true"}`

	objects := []string{
		fmt.Sprintf("{apiVersion: apps/v1, kind: Deployment, metadata: {name: %s}, spec: {replicas: 1, strategy: {type: Recreate}, "+
			"selector: {matchLabels: %s}, template: {metadata: {labels: %s}, spec: {containers: [%s], %s}}}}",
			name, labels, labels, formatServer(pods, variables, []Port{{Name: "http", ContainerPort: 8080}}), pods.Spec),
		fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: %s}, spec: {selector: %s, ports: [{name: http, port: %d, targetPort: http}]}}", name, labels, instancePort),
		fmt.Sprintf("{apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {name: %s}, spec: {backend: {workload: {kind: Deployment, name: %s}}}}", name, name),
	}
	return "{apiVersion: writ.dev/v1alpha1, kind: Blueprint, metadata: {name: store}, spec: {objects: [" + strings.Join(objects, ", ") + "]}}"
}

// instanceEditKinds need a class, which all namespaces of a cluster would share.
var instanceEditKinds = []editKind{
	{"add instance", (*editor).addInstance},
	{"remove instance", withInstance(func(_ *editor, i *Instance) { *i = Instance{} })},
	{"parameter", withInstance(func(e *editor, i *Instance) { i.Version = e.serial })},
	{editRotate, withInstance(func(e *editor, i *Instance) { i.Rotation = e.serial })},
}

func (e *editor) addInstance(a *App) bool {
	if !e.HasInstances || a.Instance.ID != 0 {
		return false
	}

	e.serial++
	a.Instance = Instance{ID: e.serial, IsBound: !e.isLikely(3)}
	return true
}

func withInstance(change func(*editor, *Instance)) func(*editor, *App) bool {
	return func(e *editor, a *App) bool {
		if a.Instance.ID == 0 {
			return false
		}

		change(e, &a.Instance)
		return true
	}
}
