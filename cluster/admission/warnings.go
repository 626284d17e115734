package admission

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/schedule"
)

// The codes of ListMistakes.
const (
	CodeUnusedVolume          = "UnusedVolume"
	CodeNoEndpoints           = "NoEndpoints"
	CodeImpossibleSchedule    = "ImpossibleSchedule"
	CodeIneffectiveAnnotation = "IneffectiveAnnotation"
)

// codeNotEnforced marks good practice, such as a memory limit, that a cluster may not enforce.
const codeNotEnforced = "NotEnforced"

// Warnings lists what is accepted but not enforced, or probably a mistake. o
// should have its defaults.
func Warnings(k api.Kind, o object.Object) []string { return formatWarnings(listWarnings(k, o)) }

// ListMistakes returns those of Warnings that are about o itself, and not about
// what the cluster enforces.
func ListMistakes(k api.Kind, o object.Object) []Problem {
	return slices.DeleteFunc(listWarnings(k, o), func(p Problem) bool { return p.Code == codeNotEnforced })
}

func formatWarnings(list []Problem) (texts []string) {
	for _, p := range list {
		texts = append(texts, p.Path+": "+p.Message)
	}
	return texts
}

func listWarnings(k api.Kind, o object.Object) []Problem {
	w := &warnings{}
	if t, at := api.PodTemplate(o); t != nil {
		w.podSpec(at+".spec", &t.Spec)
		w.warnMisplacedTier(o, at, t)
	}
	if s := findStrategy(k); s.warnings != nil {
		s.warnings(w, o)
	}
	return w.list
}

const sandboxLimits = "not enforced by the sandbox runtime; use --runtime containerd"

// IsSandboxWarning reports whether a warning does not apply to nodes on containerd.
func IsSandboxWarning(warning string) bool { return strings.HasSuffix(warning, sandboxLimits) }

type warnings struct {
	list []Problem
}

func (w *warnings) add(code, at, format string, args ...any) {
	w.list = append(w.list, Problem{Code: code, Path: at, Message: fmt.Sprintf(format, args...)})
}

func (w *warnings) podSpec(at string, s *corev1.PodSpec) {
	w.warnSELinux(at, deref(s.SecurityContext).SELinuxOptions)
	w.warnWindows(at, deref(s.SecurityContext).WindowsOptions)
	mounted := map[string]bool{}
	w.containers(at+".initContainers", s.InitContainers, mounted)
	w.containers(at+".containers", s.Containers, mounted)
	for i, v := range s.Volumes {
		if v.EmptyDir != nil && v.EmptyDir.SizeLimit != nil && v.EmptyDir.Medium != corev1.StorageMediumMemory {
			w.add(codeNotEnforced, api.IndexPath(at+".volumes", i)+".emptyDir.sizeLimit", "not enforced on disk by Writ's cluster")
		}
		if !mounted[v.Name] {
			w.add(CodeUnusedVolume, api.IndexPath(at+".volumes", i), "no container mounts %q", v.Name)
		}
	}
}

// containers adds the volumes that list mounts to mounted.
func (w *warnings) containers(at string, list []corev1.Container, mounted map[string]bool) {
	for i, c := range list {
		if len(c.Resources.Limits) > 0 {
			w.add(codeNotEnforced, api.IndexPath(at, i)+".resources.limits", sandboxLimits)
		}
		if s := c.SecurityContext; s != nil {
			w.warnSELinux(api.IndexPath(at, i), s.SELinuxOptions)
			w.warnWindows(api.IndexPath(at, i), s.WindowsOptions)
		}
		for _, m := range c.VolumeMounts {
			mounted[m.Name] = true
		}
	}
}

// warnSELinux takes the path of a pod spec or a container.
func (w *warnings) warnSELinux(at string, o *corev1.SELinuxOptions) {
	if deref(o) != (corev1.SELinuxOptions{}) {
		w.add(codeNotEnforced, at+".securityContext.seLinuxOptions", "has no effect on Writ's cluster, which sets no SELinux labels")
	}
}

// warnWindows takes the path of a pod spec or a container.
func (w *warnings) warnWindows(at string, o *corev1.WindowsSecurityContextOptions) {
	if deref(o) != (corev1.WindowsSecurityContextOptions{}) {
		w.add(codeNotEnforced, at+".securityContext.windowsOptions", "has no effect on Writ's cluster, whose nodes run Linux")
	}
}

func (w *warnings) warnImpossibleSchedule(table string) {
	// Next searches five years, which from this start include a leap day.
	if s, err := schedule.Parse(table, ""); err == nil && s.Next(time.Unix(0, 0)).IsZero() {
		w.add(CodeImpossibleSchedule, ".spec.schedule", "%q never fires, because there is no such date", table)
	}
}
