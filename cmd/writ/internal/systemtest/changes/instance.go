package changes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Instance is the Dependency of an app or of the hook on a class.
type Instance struct {
	Server
	// Dependency is the name of the Dependency, or empty if it has the name of the instance.
	Dependency string
	// Rotation requests a new login.
	Rotation int
	// IsBound takes the address from the Dependency instead of the pod template.
	IsBound bool
}

// Server has what is the same for all consumers of an instance. Its one pod starts slowly.
type Server struct {
	// ID identifies the instance and its data. It is zero if there is no instance, and no app has the same ID.
	ID   int
	Form Form
	// Size is the size of the claim in MiB. An instance of size zero has another class, without data.
	Size int
	// Version and IsBroken are parameters that restart the server. A broken server never becomes ready.
	Version  int
	IsBroken bool
	// DeletesData sets the deletionPolicy delete.
	DeletesData bool
}

// Form says how an instance is declared.
type Form string

const (
	formDedicated Form = ""
	formShared    Form = "shared"
	formNamed     Form = "named"
)

// instancePort is the port of an instance's Service.
const instancePort = 5432

func (s Server) hasData() bool { return s.Size > 0 }

func (s Server) formatClassName(classSuffix string) string {
	if s.hasData() {
		return "data" + classSuffix
	}
	return "store" + classSuffix
}

// formatName returns the name of the instance's objects, which is the same in every form.
func (s Server) formatName(classSuffix string) string {
	if s.hasData() {
		return fmt.Sprint(s.formatClassName(classSuffix), "-", s.ID)
	}
	return fmt.Sprint("instance-", s.ID)
}

// formatRole returns the end of the consumers' variable names. An app keeps them when it moves to other data.
func (s Server) formatRole() string {
	if s.hasData() {
		return "DATA"
	}
	return fmt.Sprint(s.ID)
}

func (s Server) formatParameters() string {
	if s.hasData() {
		return fmt.Sprintf(`params: {id: "%d", version: "%d", broken: "%t", storage: %dMi}`, s.ID, s.Version, s.IsBroken, s.Size)
	}
	return fmt.Sprintf(`params: {id: "%d", version: "%d"}`, s.ID, s.Version)
}

func (s Server) formatPolicy() string {
	if s.DeletesData {
		return ", deletionPolicy: delete"
	}
	return ""
}

// listServers returns each instance once.
func (p Project) listServers() (servers []Server) {
	for _, app := range p.listCallers() {
		if s := app.Instance.Server; s.ID != 0 && !slices.Contains(servers, s) {
			servers = append(servers, s)
		}
	}
	return servers
}

func (p Project) listConsumers(instance int) []*App {
	return slices.DeleteFunc(p.listCallers(), func(a *App) bool { return a.Instance.ID != instance })
}

// findServer returns the zero Server if p lacks the instance.
func (p Project) findServer(instance int) Server {
	if consumers := p.listConsumers(instance); len(consumers) > 0 {
		return consumers[0].Instance.Server
	}
	return Server{}
}

// formatInstances returns the classes that are in use, and the named instances.
func (p Project) formatInstances(pods Pods) (documents []string) {
	for _, s := range p.listServers() {
		if class := s.formatClass(pods); !slices.Contains(documents, class) {
			documents = append(documents, class, s.formatBlueprint(pods))
		}
		if s.Form == formNamed {
			documents = append(documents, fmt.Sprintf("{apiVersion: writ.dev/v1alpha1, kind: ServiceInstance, metadata: {name: %s}, spec: {class: %s, %s%s}}",
				s.formatName(pods.ClassSuffix), s.formatClassName(pods.ClassSuffix), s.formatParameters(), s.formatPolicy()))
		}
	}
	return documents
}

func (i Instance) formatDependency(kind, consumer, classSuffix string) string {
	annotations, variables := "", ""
	if i.Rotation > 0 {
		annotations = fmt.Sprintf(`writ.dev/rotate: "%d"`, i.Rotation)
	}
	if i.IsBound {
		variables = fmt.Sprintf(", env: {CALL_%s: address, PASSWORD_%[1]s: password}", i.formatRole())
	}

	name := i.formatName(classSuffix)
	target := i.formatParameters()
	policy := i.formatPolicy()
	switch i.Form {
	case formShared:
		target += fmt.Sprintf(`, instance: shared, key: "%d"`, i.ID)
	case formNamed:
		target = "use: " + name
		policy = ""
	}

	return fmt.Sprintf("{apiVersion: writ.dev/v1alpha1, kind: Dependency, metadata: {name: %s, annotations: {%s}}, "+
		"spec: {consumer: {kind: %s, name: %s}, target: {class: %s, %s}%s%s}}",
		cmp.Or(i.Dependency, name), annotations, kind, consumer, i.formatClassName(classSuffix), target, policy, variables)
}

func (s Server) formatClass(pods Pods) string {
	return fmt.Sprintf("{apiVersion: writ.dev/v1alpha1, kind: ServiceClass, metadata: {name: %s}, spec: {blueprint: %[1]s, "+
		`binding: {type: %[1]s, passwords: true, templates: {address: "http://${host}:${port}"}}, `+
		"params: {type: object, properties: {id: {type: string}, version: {type: string}, broken: {type: string}, storage: {type: string}}}}}",
		s.formatClassName(pods.ClassSuffix))
}

// formatBlueprint gives an instance with data a claim and a StatefulSet, as the standard classes do.
func (s Server) formatBlueprint(pods Pods) string {
	const name, labels = `{$name: ""}`, `{app: {$name: ""}}`
	variables := `{name: ID, value: {$param: id}}, {name: VERSION, value: {$param: version}}, {name: PORT, value: "8080"}, {name: SLOW, value: "true"}`
	kind := "Deployment"
	settings := "strategy: {type: Recreate}"

	var objects []string
	if s.hasData() {
		kind = "StatefulSet"
		settings = "serviceName: " + name
		variables += ", {name: BROKEN, value: {$param: broken}}, {name: ROWS_FILE, value: /data/rows}"
		pods.Mounts = "{name: data, mountPath: /data}, " + pods.Mounts
		pods.Volumes = "{name: data, persistentVolumeClaim: {claimName: " + name + "}}, " + pods.Volumes
		objects = append(objects, "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: "+name+"}, "+
			"spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: {$param: storage}}}}}")
	}

	objects = append(objects,
		fmt.Sprintf("{apiVersion: apps/v1, kind: %s, metadata: {name: %s}, spec: {replicas: 1, %s, "+
			"selector: {matchLabels: %s}, template: {metadata: {labels: %s}, spec: {containers: [%s], %s}}}}",
			kind, name, settings, labels, labels, formatServer(pods, variables, []Port{{Name: "http", ContainerPort: 8080}}), pods.formatSpec()),
		fmt.Sprintf("{apiVersion: v1, kind: Service, metadata: {name: %s}, spec: {selector: %s, ports: [{name: http, port: %d, targetPort: http}]}}", name, labels, instancePort),
		fmt.Sprintf("{apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {name: %s}, spec: {backend: {workload: {kind: %s, name: %s}}}}", name, kind, name),
	)
	return fmt.Sprintf("{apiVersion: writ.dev/v1alpha1, kind: Blueprint, metadata: {name: %s}, spec: {objects: [%s]}}",
		s.formatClassName(pods.ClassSuffix), strings.Join(objects, ", "))
}
