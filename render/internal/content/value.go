package content

import (
	"regexp"
	"slices"
	"strings"

	imageref "github.com/distribution/reference"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render/internal/typo"
)

var (
	joinedFlags = regexp.MustCompile(`^--[\w.-]+( --[a-z]\S*)+$`)
	// formatError is what Go's templates print for a value of the wrong type, or none.
	formatError = regexp.MustCompile(`%![a-z]\([^)]*\)|^<no value>$`)
)

var syncOptions = []string{
	"ApplyOutOfSyncOnly", "CreateNamespace", "Delete", "FailOnSharedResource", "Force", "Prune", "PruneLast", "PrunePropagationPolicy",
	"Replace", "RespectIgnoreDifferences", "ServerSideApply", "SkipDryRunOnMissingResource", "Validate",
}

// checkText checks the current string by the name of its field.
func (w *walker) checkText(name, text string) {
	if (strings.Contains(text, "%!") || strings.HasPrefix(text, "<no ")) && formatError.MatchString(text) {
		w.warn(CodeSuspicious, w.formatPath(), "give the template a value of the type that it formats", "contains the error text of a Go template")
	}

	if known := knownValues[name]; known != nil && !slices.Contains(known, text) && !IsVariable(text) {
		if near := api.Nearest(text, known); near != "" {
			w.warn(CodeSuspicious, w.formatPath(), api.DidYouMean(near), "%q looks like a misspelling of a well-known value", text)
		}
	}

	switch name {
	case "key", "topologyKey":
		if near := findKnownKey(text); near != "" {
			w.warn(CodeSuspicious, w.formatPath(), api.DidYouMean(near), "%q looks like a misspelling of a well-known key", text)
		}
	case "image", "repository", "registry", "repoURL", "url", "server":
		if host, near := findKnownSite(text); near != "" {
			w.warn(CodeSuspicious, w.formatPath(), "use the host "+near, "%s looks like a misspelling of a well-known host", host)
		}
		w.checkAddress(name, text)
	case "args", "extraArgs", "additionalArguments":
		if isItem := w.steps[len(w.steps)-1].name == ""; isItem && strings.Contains(text, " --") && joinedFlags.MatchString(text) {
			w.warn(CodeSuspicious, w.formatPath(), "make each flag an item of the list", "several flags are passed as one argument")
		}
	case "apiGroups", "apiGroup":
		if _, isBuiltIn := listResources()[w.key.Group]; isBuiltIn || name == "apiGroups" || w.isBelow("values") { // an operator may expect a version
			w.checkGroup(text)
		}
	case "syncOptions", "argocd.argoproj.io/sync-options":
		for option := range strings.SplitSeq(text, ",") {
			option, _, _ = strings.Cut(strings.TrimSpace(option), "=")
			if near := typo.Find(option, syncOptions); near != "" {
				w.warn(CodeSuspicious, w.formatPath(), "use the option "+near, "Argo CD ignores the unknown sync option %s", option)
			}
		}
	}
}

// checkAddress checks an image or a URL. A bare word may be a placeholder for a later step.
func (w *walker) checkAddress(name, text string) {
	if IsVariable(text) || !strings.ContainsAny(text, "/:@") || strings.Contains(text, "\n") {
		return
	}
	if strings.TrimSpace(text) != text {
		w.warn(CodeSuspicious, w.formatPath(), "remove it", "starts or ends with whitespace")
		return
	}

	_, hasPods := reference.FindPodTemplate(w.key) // a policy has patterns instead
	if !hasPods || name != "image" || strings.HasPrefix(text, "ko://") || !w.isBelow("containers", "initContainers") {
		return
	}
	if _, err := imageref.ParseNormalizedNamed(text); err != nil {
		w.warn(CodeSuspicious, w.formatPath(), "use REGISTRY/NAME:TAG@DIGEST or a part of it, with a lower-case name", "%q is not an image reference", text)
	}
}

// checkMap checks the current map by the name of its field.
func (w *walker) checkMap(name string, n reference.Node) {
	switch {
	case name == "rules" && n.Text("expr") != "":
		w.checkRule(n)
	case (name == "secretKeyRef" || name == "configMapKeyRef") && w.isBelow("values", "valuesObject"):
		if n.Has("key") && len(n.Find("*")) == 1 && w.isBelow("valueFrom") {
			w.warn(CodeSuspicious, w.formatPath(), "name the object that has the key", "has no name")
		}
	case name == "envFrom" && w.isBelow("values", "valuesObject"):
		// Rendering drops the secretRef: null that the wrong indentation leaves.
		hasOnlyName := n.Has("name") && len(n.Find("*")) == 1
		if hasOnlyName {
			w.warn(CodeSuspicious, w.formatPath()+".name", "indent it below secretRef or configMapRef", "an item of envFrom has a name but no source")
		}
	}
}

func (w *walker) checkKind(root reference.Node) {
	switch reference.FormatKind(w.key) {
	case "Role.rbac.authorization.k8s.io", "ClusterRole.rbac.authorization.k8s.io":
		for _, rule := range root.Find("rules") {
			w.checkPermission(rule)
		}
	case "Application.argoproj.io", "AppProject.argoproj.io":
		for _, server := range append(root.Find("spec.destination.server"), root.Find("spec.destinations.server")...) {
			if text := server.Text(""); text != "" && !strings.ContainsAny(text, "*:.") && !IsVariable(text) {
				w.warn(CodeSuspicious, server.Path, api.RenameTo("name"), "%q is not the URL of a cluster", text)
			}
		}
	}
}
