package lang

import (
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
)

// This file finds the options of a value of the standard library that have no effect.
// In the options, a null without Text stands for an unknown value, and a field without a
// position is a default of the library.

// probeFields maps the options of a probe to the fields of Kubernetes' Probe.
var probeFields = map[string]string{
	"http":      "httpGet",
	"tcp":       "tcpSocket",
	"grpc":      "grpc",
	"exec":      "exec",
	"period":    "periodSeconds",
	"timeout":   "timeoutSeconds",
	"delay":     "initialDelaySeconds",
	"failures":  "failureThreshold",
	"successes": "successThreshold",
}

// prerequisites maps an option to the one without which it reaches no document.
var prerequisites = map[string]string{
	"configDir":    "config",
	"configUpdate": "config",
	"selector":     "ports",
	"headless":     "ports",
}

// FindPrerequisite returns the option of the standard library that must have entries for
// the given top-level option to reach a document, or "".
func FindPrerequisite(option string) string { return prerequisites[option] }

// DescribeMissingPrerequisite returns the warning for an option whose prerequisite is empty.
func DescribeMissingPrerequisite(option string, pos diag.Position) diag.Diagnostic {
	return diag.Diagnostic{
		Code:    CodeDropped,
		Pos:     pos,
		Message: fmt.Sprintf("%s has no effect without %s", option, prerequisites[option]),
		Hint:    fmt.Sprintf("set %s, or remove %s", prerequisites[option], option),
	}
}

// DescribeReplacedAccount returns the warning for the option rbac of a workload whose pods
// use another ServiceAccount.
func DescribeReplacedAccount(rbac diag.Position) diag.Diagnostic {
	return diag.Diagnostic{
		Code:    CodeDropped,
		Pos:     rbac,
		Message: "rbac has no effect on the pods, because pod.serviceAccountName replaces their ServiceAccount",
		Hint:    "remove pod.serviceAccountName",
	}
}

// FindReplacedOptions returns a warning for each option of a workload whose value is
// replaced through pod or container. [FindReplacedResources] covers the option resources.
func FindReplacedOptions(workload Value) diag.List {
	found := slices.Concat(
		checkReplacement(workload, "gracePeriod", "pod.terminationGracePeriodSeconds"),
		checkReplacement(workload, "restart", "pod.restartPolicy"),
		checkReplacement(workload, "securityContext.fsGroup", "pod.securityContext.fsGroup"),
		findReplacedInContainer(workload))

	auxiliaries := slices.Clone(workload.Get("initContainers").Items)
	for _, sidecar := range workload.Get("sidecars").Fields {
		auxiliaries = append(auxiliaries, sidecar.Value)
	}
	for _, container := range auxiliaries {
		found = append(found, findReplacedInContainer(container)...)
		found = append(found, checkReplacement(container, "name", "container.name")...)
	}

	return append(found, findReplacedSecurity(workload, auxiliaries)...)
}

func findReplacedInContainer(options Value) diag.List {
	found := checkReplacement(options, "image", "container.image")

	// An override extends these lists, unless it is null.
	for _, name := range []string{"command", "args", "env", "envFrom"} {
		if override := "container." + name; isKnownNull(findOption(options, override).Value) {
			found = append(found, checkReplacement(options, name, override)...)
		}
	}

	for _, probe := range []struct{ option, override string }{
		{"probes", "container.readinessProbe"},
		{"probes.live", "container.livenessProbe"},
		{"probes.start", "container.startupProbe"},
	} {
		for _, f := range findOption(options, probe.option).Value.Fields {
			if name, ok := probeFields[f.Name]; ok {
				found = append(found, checkReplacement(options, probe.option+"."+f.Name, probe.override+"."+name)...)
			}
		}
	}
	return found
}

// findReplacedSecurity reports the fields of securityContext that every container replaces.
func findReplacedSecurity(workload Value, auxiliaries []Value) (found diag.List) {
	for _, name := range []string{"sidecars", "initContainers"} {
		if containers, ok := workload.Field(name); ok && containers.Kind == Null {
			return nil
		}
	}

	for _, f := range workload.Get("securityContext").Fields {
		option := "securityContext." + f.Name
		override := "container." + option
		reachesAuxiliary := slices.ContainsFunc(auxiliaries, func(container Value) bool {
			replacement, _ := findOverride(container, override)
			return !isReplaced(f, replacement)
		})
		if f.Name != "fsGroup" && !reachesAuxiliary {
			found = append(found, checkReplacement(workload, option, override)...)
		}
	}
	return found
}

// checkReplacement takes the dotted paths of an option and of the field that overrides it.
func checkReplacement(options Value, option, override string) diag.List {
	original := findOption(options, option)
	replacement, path := findOverride(options, override)
	if !isReplaced(original, replacement) {
		return nil
	}

	return diag.List{{
		Code:    CodeDropped,
		Pos:     original.Pos,
		Message: fmt.Sprintf("%s is dropped, because %s replaces it", option, path),
		Hint:    "set the whole value in one of the two places",
	}}
}

// findOption returns the field at a dotted path, or the zero Field.
func findOption(options Value, path string) Field {
	found := Field{Value: options}
	for name := range strings.SplitSeq(path, ".") {
		i := slices.IndexFunc(found.Value.Fields, func(f Field) bool { return f.Name == name })
		if i < 0 {
			return Field{}
		}
		found = found.Value.Fields[i]
	}
	return found
}

// findOverride returns the field of pod or container at a dotted path, or the null that
// removes it together with its parent, and the path of what it returns.
func findOverride(options Value, path string) (Field, string) {
	if names := strings.Split(path, "."); len(names) > 2 {
		parentPath := strings.Join(names[:2], ".")
		if parent := findOption(options, parentPath); isKnownNull(parent.Value) {
			return parent, parentPath
		}
	}
	return findOption(options, path), path
}

func isKnownNull(v Value) bool { return v.Kind == Null && v.Text != "" }

func isReplaced(original, override Field) bool {
	return original.Pos.IsValid() && override.Pos.IsValid() && !repeatsValue(override.Value, original.Value)
}

// repeatsValue reports whether override is known to have all that the user wrote in original.
func repeatsValue(override, original Value) bool {
	if original.Kind == Null || override.Kind != original.Kind || override.Text != original.Text {
		return false
	}

	for _, f := range original.Fields {
		if f.Pos.IsValid() && !repeatsValue(override.Get(f.Name), f.Value) {
			return false
		}
	}
	for _, item := range original.Items {
		if !slices.ContainsFunc(override.Items, func(other Value) bool { return repeatsValue(other, item) }) {
			return false
		}
	}
	return true
}
