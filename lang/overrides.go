package lang

import (
	"strings"

	"github.com/writ-dev/writ/lang/diag"
)

// CodeNotFollowed is the code of warnings about something that a Flux or Argo CD
// object deploys, and that cannot be built from the repository.
const CodeNotFollowed = "NotFollowed"

// Unknown starts the text that stands for a value which only the cluster knows, such
// as an encrypted variable or a password that a chart generates.
const Unknown = "writ-unknown"

// NewUnknown returns the text for an unknown value. It is a valid DNS label.
func NewUnknown(name string) string {
	name = strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || '0' <= r && r <= '9' {
			return r
		}
		return '-'
	}, strings.ToLower(name))
	return strings.TrimRight(Unknown+"-"+name[:min(len(name), 40)], "-")
}

// HasUnknown reports whether a text contains an unknown value, in either case.
func HasUnknown(text string) bool { return strings.Contains(strings.ToLower(text), Unknown) }

// Overrides are what a Flux or Argo CD object changes about the kustomization, chart or
// directory that it names. Paths are relative to Program.FS. Values keep the positions
// at which they are written.
type Overrides struct {
	// Pos is the object. It stands for whatever has no better position.
	Pos diag.Position `json:"pos"`
	// Files are the manifests of a directory. With Generate they are the resources of a
	// kustomization that takes the place of the directory's, and may be directories.
	Files    []string `json:"files,omitempty"`
	Generate bool     `json:"generate,omitempty"`
	// AreValues says that the Files hold chart values, in which a key may be repeated.
	AreValues bool `json:"areValues,omitempty"`
	// Documents are objects that a controller generates. They follow those of the Files.
	Documents []Value `json:"documents,omitempty"`
	// Kustomizations have fields of a kustomization file. They are merged into the
	// entry's file, or applied in turn to a chart's output. In images, "*" keeps a field.
	Kustomizations []Value `json:"kustomizations,omitempty"`
	// IsFlux lets a kustomization list files above its directory, and refuses helmCharts.
	IsFlux bool `json:"isFlux,omitempty"`
	// IsUnrestricted lets a kustomization list files above its directory.
	IsUnrestricted bool `json:"isUnrestricted,omitempty"`
	// Decrypts says that the controller decrypts SOPS files of any kind.
	Decrypts bool `json:"decrypts,omitempty"`
	// Variables, unless nil, replace ${NAME} in the output of kustomize.
	Variables *Variables `json:"variables,omitempty"`
	// Metadata has labels and annotations for every document.
	Metadata Value `json:"metadata,omitzero"`

	// ArchiveValues name values files inside a packaged chart. They come before
	// HelmSettings.Values, which come before Values and then Parameters.
	ArchiveValues []string    `json:"archiveValues,omitempty"`
	Values        []Value     `json:"values,omitempty"`
	Parameters    []Parameter `json:"parameters,omitempty"`
	// IgnoreMissingValues skips the ArchiveValues that do not exist.
	IgnoreMissingValues bool `json:"ignoreMissingValues,omitempty"`
	// Release, unless nil, says how Flux packages and installs the chart.
	Release *FluxRelease `json:"release,omitempty"`

	// Unavailable are the paths that the controller fills from other repositories.
	Unavailable []string `json:"unavailable,omitempty"`
}

// FluxRelease is what Flux does differently from helm template.
type FluxRelease struct {
	// VersionMetadata, unless empty, replaces what follows "+" in the chart's version.
	VersionMetadata string `json:"versionMetadata,omitempty"`
	// ReplacesDefaults makes the merged values files the chart's values.yaml.
	ReplacesDefaults bool `json:"replacesDefaults,omitempty"`
	// Excluded are the files of the chart that the source's artifact lacks.
	Excluded []string `json:"excluded,omitempty"`
	// DisabledHooks are the events whose hooks do not run, such as pre-install.
	DisabledHooks []string `json:"disabledHooks,omitempty"`
	// RunsTests keeps the test hooks: those of IncludedTests if there are any, and none of
	// ExcludedTests.
	RunsTests     bool     `json:"runsTests,omitempty"`
	IncludedTests []string `json:"includedTests,omitempty"`
	ExcludedTests []string `json:"excludedTests,omitempty"`
	// Tag is that of the OCI artifact. If it is a version, it must be the chart's.
	Tag string `json:"tag,omitempty"`
	// ExemptsHooks keeps hooks from the post-renderers.
	ExemptsHooks bool `json:"exemptsHooks,omitempty"`
}

// Variables are those of Flux's post-build substitution.
type Variables struct {
	Values map[string]string `json:"values"`
	// Missing names the sources of variables that are not in the repository. If there
	// is one, a variable without a value is unknown rather than undefined.
	Missing []string `json:"missing,omitempty"`
	// Definitions are the variables that get a warning if the build does not use them.
	Definitions []VariableDefinition `json:"definitions,omitempty"`
}

// VariableDefinition is the place that sets a variable.
type VariableDefinition struct {
	Name string        `json:"name"`
	Pos  diag.Position `json:"pos"`
	// MayBeUnused limits the warning to a name that resembles an unset variable.
	MayBeUnused bool `json:"mayBeUnused,omitempty"`
}

// Parameter is one chart value, in the syntax of helm's --set.
type Parameter struct {
	Name     string        `json:"name"`
	Value    string        `json:"value"`
	IsString bool          `json:"isString,omitempty"`
	Pos      diag.Position `json:"pos"`
}
