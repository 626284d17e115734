package render

import (
	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang/diag"
)

// The structs of this file define writ.yaml, together with the tagged types that they contain.
// Package tagged derives its reader, its JSON Schema and 'writ help project' from them.

type projectEntry struct {
	Name         string                   `yaml:"name,empty" is:"name" doc:"The release's name. The default is the directory's."`
	Entry        string                   `yaml:"entry,empty" is:"path" doc:"The program, if there are no units."`
	Namespace    string                   `yaml:"namespace,empty" is:"name" doc:"The default namespace."`
	Inputs       inputEntries             `yaml:"inputs" doc:"Strings that every program may take, by name."`
	Units        []unitEntry              `yaml:"units" doc:"The programs. A string is an entry."`
	Environments []Environment            `yaml:"environments,null" doc:"Each environment is a separate release."`
	Images       []Image                  `yaml:"images" doc:"Images to build. Each is passed as the input image_NAME."`
	Shared       sharedEntries            `yaml:",inline"`
	Policies     []pathEntry              `yaml:"policies" doc:"Files with CEL rules or CUE definitions, in the project or in a CUE module."`
	Schemas      []string                 `yaml:"schemas" is:"path" doc:"Files or directories with CRDs or JSON Schemas."`
	Repository   *Repository              `yaml:"repository,null" doc:"How another tool deploys the repository, for check and diff. 'writ init' proposes it."`
	Lint         lintEntry                `yaml:"lint" doc:"Settings for warnings."`
	Modules      string                   `yaml:"modcache,empty" is:"path" doc:"A CUE module cache, in the layout of CUE_CACHE_DIR."`
	Search       []string                 `yaml:"jpath" is:"dir" doc:"Jsonnet import paths, searched before lib and vendor."`
	Jsonnet      bool                     `yaml:"jsonnet" is:"evaluator" doc:"The Jsonnet evaluator: writ, or go-jsonnet, which is slower."`
	CUE          bool                     `yaml:"cue" is:"mode" doc:"How CUE packages are evaluated and cached: split into fields, or whole."`
	Limits       Limits                   `yaml:"limits" doc:"The limits of one evaluation."`
	Edition      string                   `yaml:"edition" is:"year" doc:"Selects nothing; remove it."`
	Positions    map[string]diag.Position `yaml:",positions"`
}

// sharedEntries are the settings of a project that an environment can override.
type sharedEntries struct {
	Registry   string      `yaml:"registry" is:"registry" doc:"Where an apply pushes the images, as HOST[:PORT][/PATH]."`
	Platform   string      `yaml:"platform" is:"platform" doc:"What the images are built for, such as linux/arm64. The default is that of the cluster's nodes."`
	Protection Protection  `yaml:",inline"`
	Kubernetes *Kubernetes `yaml:"kubernetes" doc:"Settings for the target kube. An environment's are merged into the project's."`
	Copies     Copies      `yaml:"copies" doc:"Settings for apply --copy and up --context. An environment's are added to the project's."`
}

type inputEntries map[string]inputEntry

type inputEntry struct {
	Text string        `yaml:",short,empty"`
	Code *string       `yaml:"code,required,empty" doc:"A Jsonnet expression, instead of a string."`
	Pos  diag.Position `yaml:",pos"`
}

type pathEntry struct {
	Path string        `yaml:",short" is:"path"`
	Pos  diag.Position `yaml:",pos"`
}

type lintEntry struct {
	Ignore []Ignore `yaml:"ignore" doc:"Findings to ignore."`
}

type unitEntry struct {
	Name         string               `yaml:",key" is:"name"`
	Entry        string               `yaml:"entry,short,empty" is:"glob" doc:"A file, a directory, or a pattern that gives one unit for each match."`
	Chart        *chartEntry          `yaml:"chart" doc:"A Helm chart that 'writ fetch' downloads, instead of an entry."`
	Namespace    string               `yaml:"namespace,empty" is:"name" doc:"The default namespace."`
	Inputs       inputEntries         `yaml:"inputs" doc:"Inputs that the program must use."`
	Helm         *helmEntry           `yaml:"helm" doc:"Settings of a chart."`
	Patches      []patchEntry         `yaml:"patches" doc:"Strategic merge patches and JSON patches, in order. A string is a path."`
	Environments []environmentPatches `yaml:"environments" doc:"Further patches, by environment."`
	Pos          diag.Position        `yaml:",pos"`
}

type chartEntry struct {
	Repository string        `yaml:"repository,required" is:"repository" doc:"An http, https or oci URL, without the chart's name."`
	Name       string        `yaml:"name,required" doc:"The chart's name."`
	Version    string        `yaml:"version,required" doc:"A version or a range, which writ.lock pins."`
	Pos        diag.Position `yaml:",pos"`
}

type helmEntry struct {
	Values               []string            `yaml:"values" is:"path" doc:"YAML files, and CUE or Jsonnet programs. Later ones take precedence."`
	Environments         []environmentValues `yaml:"environments" doc:"Further values, by environment."`
	Release              string              `yaml:"release" doc:"The Helm release's name. The default is the unit's."`
	KubeVersion          string              `yaml:"kubeVersion" doc:"The Kubernetes version in .Capabilities."`
	APIVersions          []string            `yaml:"apiVersions" doc:"Further API versions in .Capabilities."`
	SkipCRDs             bool                `yaml:"skipCRDs" doc:"Leaves out the directory crds."`
	SkipSchemaValidation bool                `yaml:"skipSchemaValidation" doc:"Ignores values.schema.json."`
}

// environmentKey is the name of an environment as a key inside a unit.
type environmentKey struct {
	Name string        `yaml:",short"`
	Path string        `yaml:",path"`
	Pos  diag.Position `yaml:",pos"`
}

type environmentValues struct {
	Key    environmentKey `yaml:",key"`
	Values []string       `yaml:"values" is:"path" doc:"Files or programs that take precedence over the unit's."`
}

type environmentPatches struct {
	Key     environmentKey `yaml:",key"`
	Patches []patchEntry   `yaml:"patches" doc:"They are applied after the unit's."`
}

type patchEntry struct {
	File     string        `yaml:"path,short" is:"path" doc:"The file that holds the patch."`
	Patch    *yaml.Node    `yaml:"patch" doc:"The patch itself, as YAML or as text."`
	Target   *targetEntry  `yaml:"target" doc:"The objects to patch. The default is the one that the patch names."`
	Optional bool          `yaml:"optional" doc:"Accepts a patch that matches no object."`
	Path     string        `yaml:",path"`
	Pos      diag.Position `yaml:",pos"`
}

type targetEntry struct {
	Group              string `yaml:"group,empty" doc:"A regular expression for the API group."`
	Version            string `yaml:"version,empty" doc:"A regular expression for the API version."`
	Kind               string `yaml:"kind,empty" doc:"A regular expression for the kind."`
	Name               string `yaml:"name,empty" doc:"A regular expression for the name."`
	Namespace          string `yaml:"namespace,empty" doc:"A regular expression for the namespace."`
	LabelSelector      string `yaml:"labelSelector,empty" doc:"A selector for the labels, such as app=web."`
	AnnotationSelector string `yaml:"annotationSelector,empty" doc:"A selector for the annotations."`
}

type environmentEntry struct {
	Name        string        `yaml:",key" is:"name"`
	Namespace   string        `yaml:"namespace,empty" is:"name" doc:"The default namespace."`
	Inputs      inputEntries  `yaml:"inputs" doc:"Inputs that override the project's."`
	Units       []string      `yaml:"units" doc:"The units to render, by name or pattern. The default is all."`
	Target      string        `yaml:"target" enum:"writ kube" doc:"The type of its cluster."`
	Context     string        `yaml:"context" doc:"The kubeconfig context of its cluster."`
	Server      string        `yaml:"server" is:"server" doc:"The URL that the cluster's API must have."`
	KubeVersion string        `yaml:"kubeVersion" is:"version" doc:"The Kubernetes version of its cluster, for charts and checks."`
	Providers   []Provider    `yaml:"providers" doc:"What serves the dependencies on a class, by the name of the class or of one instance."`
	Shared      sharedEntries `yaml:",inline"`
	Pos         diag.Position `yaml:",pos"`
}

type providerEntry struct {
	Name      string                   `yaml:",key"`
	Service   api.DependencyTarget     `yaml:"service" is:"address" doc:"An existing service: NAME:PORT, NAMESPACE/NAME:PORT, or HOST:PORT outside the cluster."`
	Secret    string                   `yaml:"secret" doc:"The Secret with its credentials."`
	Keys      map[string]string        `yaml:"keys,empty" doc:"The keys of the Secret, by entry. The default is username and password."`
	Entries   map[string]string        `yaml:"entries,empty" doc:"The other entries of the binding, such as database."`
	URISuffix string                   `yaml:"uriSuffix,empty" doc:"What follows the port in the entry uri."`
	Class     string                   `yaml:"class" is:"name" doc:"Another class that provisions the instances, instead of service."`
	Params    *yaml.Node               `yaml:"params" doc:"Parameters of the instances, instead of the dependency's."`
	Pos       diag.Position            `yaml:",pos"`
	Positions map[string]diag.Position `yaml:",positions"`
}

type imageEntry struct {
	Name       string            `yaml:",key" is:"name"`
	Go         string            `yaml:"go" is:"path" doc:"The directory of a Go main package."`
	Context    string            `yaml:"context" is:"relative" doc:"The build context of a Dockerfile, instead of go."`
	Dockerfile string            `yaml:"dockerfile" is:"relative" doc:"The Dockerfile, relative to the context. The default is Dockerfile or Containerfile."`
	Target     string            `yaml:"target" doc:"The stage to build. The default is the last."`
	Args       map[string]string `yaml:"args,empty" keys:"argument" doc:"The values of the Dockerfile's ARG instructions."`
	Pos        diag.Position     `yaml:",pos"`
}

type prometheusEntry struct {
	Service      string            `yaml:"service" is:"proxy" doc:"Its Service, as NAMESPACE/[https:]NAME:PORT[/PREFIX]."`
	URL          string            `yaml:"url" is:"url" doc:"The URL of its query API, instead of service."`
	Secret       string            `yaml:"secret" doc:"A Secret in the release's namespace with token, or username and password, and ca.crt."`
	Tenant       string            `yaml:"tenant" doc:"The tenant to send with each query."`
	TenantHeader string            `yaml:"tenantHeader" doc:"The header for the tenant. The default is X-Scope-OrgID."`
	Namespace    string            `yaml:"namespace,empty" is:"name" doc:"The namespace of the pods that scrape. The default is the Service's, or monitoring."`
	Selector     map[string]string `yaml:"selector,empty" keys:"key" is:"label" doc:"The labels of those pods."`
	Labels       map[string]string `yaml:"labels,empty" keys:"key" is:"label" doc:"The labels by which it selects PodMonitors and rules."`
}

type repositoryEntry struct {
	Roots   []PathPattern     `yaml:"roots" doc:"The directories that are applied to clusters. Errors elsewhere are warnings."`
	Exclude []PathPattern     `yaml:"exclude" doc:"The files and directories that are neither searched nor reviewed."`
	Charts  []releasesEntry   `yaml:"charts" doc:"The values files of each release, by the chart's directory and the release's name."`
	Plugins map[string]string `yaml:"plugins" enum:"kustomize helm directory" doc:"The tool whose output each Argo CD plugin returns."`
}

type releasesEntry struct {
	Chart    string         `yaml:",key" is:"path"`
	Releases []ChartRelease `yaml:",short"`
}
