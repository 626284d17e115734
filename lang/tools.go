package lang

import (
	"context"
	"strings"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/internal/command"
)

// toolPrefix starts the name of a Read that stands for an external program. Like
// the library it is outside the module, but it can change while Writ does not.
const toolPrefix = LibraryPrefix + "@tool/"

// IsTool reports whether the name of a Read stands for an external program.
func IsTool(name string) bool { return strings.HasPrefix(name, toolPrefix) }

// RecordTool adds an external program to the read set.
func (r *Reader) RecordTool(name, identity string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.files[toolPrefix+name] = newFile([]byte(identity), nil)
}

// digestTool returns the current digest of a tool's Read. Programs choose the names
// of the files they read, so only known tools are run.
func digestTool(file string) string {
	name := strings.TrimPrefix(file, toolPrefix)
	if name != "helm" {
		return ""
	}
	c, err := command.Open(context.Background(), name)
	if err != nil {
		return ""
	}
	defer c.Close()
	return Digest([]byte(c.Identity))
}

// HelmSettings say how a chart is rendered.
type HelmSettings struct {
	// Remote, unless it is zero, is rendered instead of the program's entry.
	Remote RemoteChart `json:"remote,omitzero"`
	// Release is .Release.Name; empty means the chart's name.
	Release string `json:"release,omitempty"`
	// Namespace is .Release.Namespace; empty means "default".
	Namespace string `json:"namespace,omitempty"`
	// Values are YAML files and programs. Later ones take precedence.
	Values []string `json:"values,omitempty"`
	// Inline are objects that take precedence over Values.
	Inline []Value `json:"inline,omitempty"`
	// KubeVersion and APIVersions fill .Capabilities.
	KubeVersion string   `json:"kubeVersion,omitempty"`
	APIVersions []string `json:"apiVersions,omitempty"`
	// IsUpgrade is .Release.IsUpgrade, and the opposite of .Release.IsInstall.
	IsUpgrade bool `json:"isUpgrade,omitempty"`

	// Live is set if the chart is rendered for a plan.
	Live *LiveChart `json:"live,omitempty"`

	SkipCRDs             bool `json:"skipCRDs,omitempty"`
	SkipSchemaValidation bool `json:"skipSchemaValidation,omitempty"`
}

// LiveChart has what a chart needs of a cluster and of the user's keys. It must not be cached or printed.
type LiveChart struct {
	// Objects has the JSON of each object or list by its [Lookup], and "{}" for one that does not exist.
	Objects map[string]string `json:"objects"`
	// Plaintexts has the values that SOPS has encrypted, by their ciphertexts.
	Plaintexts map[string]string `json:"plaintexts,omitempty"`
}

// Lookup has the arguments of Helm's function of that name: an API version, a kind, a namespace and a name.
type Lookup [4]string

// String returns the key in LiveChart.Objects.
func (l Lookup) String() string { return strings.Join(l[:], "|") }

// ParseLookup is the inverse of String.
func ParseLookup(text string) (l Lookup) {
	copy(l[:], strings.SplitN(text, "|", len(l)))
	return l
}

// CodeLookup is the code of the error by which a chart asks for the [Lookup] in Diagnostic.Object.
const CodeLookup = "TOOL008"

// ChartNeeds says what a rendering without a [LiveChart] lacks.
type ChartNeeds struct {
	// LooksUp says that a template calls lookup, which has found nothing.
	LooksUp bool `json:"looksUp,omitempty"`
	// HasUnknowns says that the values which the chart generates, or which are encrypted, are [Unknown].
	HasUnknowns bool `json:"hasUnknowns,omitempty"`
}

// IsRemote reports whether the chart is in a repository.
func (h HelmSettings) IsRemote() bool { return h.Remote != RemoteChart{} }

// RemoteChart is a chart in a repository, which the lock file maps to a download.
type RemoteChart struct {
	Repository string `json:"repository"`
	Name       string `json:"name"`
	// Version is a version, a range, a tag or a manifest's digest.
	Version string `json:"version"`
	// Pos is where the project file names the chart.
	Pos diag.Position `json:"pos,omitzero"`
}
