// Package workload finds workloads that a cluster accepts, but that cannot work as written.
//
// All findings are warnings. A rule stays silent where the documents leave room for doubt.
// Ports that are given by name are left to cluster/admission and to the package resolve.
package workload

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// The codes of the warnings.
const (
	CodeBlockedEviction    = "BlockedEviction"
	CodeMissingRequest     = "MissingRequest"
	CodeObjectAsText       = "ObjectAsText"
	CodeUndeclaredPort     = "UndeclaredPort"
	CodeUnresolvedVariable = "UnresolvedVariable"
	CodeUnsplitCommand     = "UnsplitCommand"
)

// Check returns the warnings about an object. It is safe for concurrent use. isFromPatch
// reports whether a field lies in a list item that a patch has added.
func (x *Index) Check(o object.Object, isFromPatch func(path string) bool) []api.Problem {
	switch key := o.Key(); key {
	case api.Autoscaler.Key(key.Namespace, key.Name):
		return x.checkAutoscaler(o)
	case api.DisruptionBudget.Key(key.Namespace, key.Name):
		return x.checkBudget(o)
	}

	var found []api.Problem
	for _, c := range listContainers(o) {
		found = slices.Concat(found, x.checkVariables(c, isFromPatch), x.checkPorts(c), checkCommands(c), checkObjectTexts(c))
	}
	return found
}

// container is a container of any kind, with its surroundings.
type container struct {
	*corev1.Container
	path  string
	pod   *corev1.PodSpec
	owner object.Key
}

// findTemplate returns the pod template of a workload and its path, or nil. A template that
// lacks an image is ignored, because it is probably a patch of a complete template.
func findTemplate(o object.Object) (*corev1.PodTemplateSpec, string) {
	template, path := api.PodTemplate(o)
	if template == nil || slices.ContainsFunc(template.Spec.Containers, func(c corev1.Container) bool { return c.Image == "" }) {
		return nil, ""
	}
	return template, path
}

func listContainers(o object.Object) (all []container) {
	template, path := findTemplate(o)
	if template == nil {
		return nil
	}

	add := func(field string, list []corev1.Container) {
		for i := range list {
			all = append(all, container{Container: &list[i], path: api.IndexPath(path+field, i), pod: &template.Spec, owner: o.Key()})
		}
	}
	add(".spec.initContainers", template.Spec.InitContainers)
	add(".spec.containers", template.Spec.Containers)
	return all
}

// text is a string in a document.
type text struct{ path, value string }

// listWords returns the items of command and args.
func (c container) listWords() (words []text) {
	for i, word := range c.Command {
		words = append(words, text{api.IndexPath(c.path+".command", i), word})
	}
	for i, word := range c.Args {
		words = append(words, text{api.IndexPath(c.path+".args", i), word})
	}
	return words
}

// listValues returns the value of each entry of env. It is empty for an entry with valueFrom.
func (c container) listValues() (values []text) {
	for i, variable := range c.Env {
		values = append(values, text{api.IndexPath(c.path+".env", i) + ".value", variable.Value})
	}
	return values
}

// handler is the action of a probe or of a lifecycle hook.
type handler struct {
	corev1.ProbeHandler
	path string
}

func (c container) listHandlers() (handlers []handler) {
	addProbe := func(field string, probe *corev1.Probe) {
		if probe != nil {
			handlers = append(handlers, handler{probe.ProbeHandler, c.path + field})
		}
	}
	addProbe(".startupProbe", c.StartupProbe)
	addProbe(".readinessProbe", c.ReadinessProbe)
	addProbe(".livenessProbe", c.LivenessProbe)

	addHook := func(field string, hook *corev1.LifecycleHandler) {
		if hook != nil {
			action := corev1.ProbeHandler{Exec: hook.Exec, HTTPGet: hook.HTTPGet, TCPSocket: hook.TCPSocket}
			handlers = append(handlers, handler{action, c.path + field})
		}
	}
	if c.Lifecycle != nil {
		addHook(".lifecycle.postStart", c.Lifecycle.PostStart)
		addHook(".lifecycle.preStop", c.Lifecycle.PreStop)
	}
	return handlers
}

func newWarning(code, path, hint, format string, args ...any) api.Problem {
	return api.Problem{Code: code, Path: path, Hint: hint, Message: fmt.Sprintf(format, args...)}
}
