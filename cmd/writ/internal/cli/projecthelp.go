package cli

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// projectTopic is 'writ help project': no verb, but what writ.yaml may have.
func projectTopic() *cobra.Command {
	return &cobra.Command{
		Use:   "project",
		Short: "Reference for writ.yaml: units, environments, inputs and policies",
		Long: `By default, a directory is a project with one program. A writ.yaml can define several
programs and environments. Each environment is a separate release. All fields are optional:

  name: shop
  namespace: shop                          # default namespace
  inputs: {registry: registry.example}     # available to every program
  units:                                   # the programs; for just one, use entry: app
    apps: {entry: "apps/*"}                # one unit per matching directory or program
    base: {entry: base, namespace: system}
    edge: {entry: overlays/prod}           # a kustomization
    cache:
      entry: charts/redis                  # a vendored Helm chart: directory or .tgz
      helm:
        values: [redis.yaml, redis.cue]    # files or programs; later files take precedence
        environments: {prod: {values: [redis-prod.yaml]}}  # these come last
        release: cache                     # default: the unit's name
        kubeVersion: "1.34.0"              # with apiVersions, fills .Capabilities
        apiVersions: [monitoring.coreos.com/v1]
        skipCRDs: false
        skipSchemaValidation: false
    queue:                                 # a chart that 'writ fetch' downloads; it takes helm too
      chart: {repository: "oci://registry.example/charts", name: nats, version: 1.2.3}
      patches:                             # for any unit; they change its documents, in order
        - priority.yaml                    # strategic merge patches, which name their objects
        - {path: ops.yaml, target: {kind: StatefulSet}}  # or a JSON patch, which needs a target
        - {patch: {spec: {replicas: 2}}, target: {name: "nats-.*"}, optional: true}
      environments: {prod: {patches: [nats-prod.yaml]}}  # these come last
  environments:
    dev:  {inputs: {env: dev}, namespace: shop-dev}
    prod: {inputs: {env: prod}, units: [apps, base], kubeVersion: "1.34",
           target: kube, context: prod, server: "https://prod.example:6443"}  # its cluster
    demo:
      providers:                           # what serves a class, or one instance of it
        postgres: {service: "db.example.com:5432", secret: db, keys: {password: pw},
                   entries: {database: shop, username: shop}, uriSuffix: "/shop?sslmode=require"}
        web-search: {class: other, params: {size: 3}}
  images:
    web: {go: ./web}                       # built from a Go package; passed as input image_web
    api: {context: ./api, dockerfile: Dockerfile.prod, target: runtime, args: {A: b}}  # or a Dockerfile
  platform: linux/arm64                    # what they are built for; an environment can override it
  registry: registry.example.com/team      # where apply pushes them; an environment can override it
  policies: [policies/base.yaml]           # CEL rules or CUE definitions, for writ check; or
                                           # example.com/lib/policies.yaml, of a CUE module
  schemas: [crds]                          # CRDs for validating custom resources
  protectData: false                       # deleting data or leaving it behind needs no consent
  protectAvailability: false               # an interruption needs no consent; both default to
                                           # true, and an environment can override them
  modcache: .cue-cache                     # CUE module cache, in the layout of CUE_CACHE_DIR
  jpath: [jsonnet]                         # Jsonnet import paths, searched before lib and vendor
  jsonnet: writ                            # the Jsonnet evaluator; or go-jsonnet, which is slower
  cue: split                               # evaluate and cache CUE field by field; or whole
  kubernetes:                              # for target kube; an environment can override it
    dependencies: enforce                  # NetworkPolicies; or provision, or skip
    hosts: cilium                          # external host names; or any-address
    clusterCIDRs: [10.0.0.0/8]             # left out of external ranges
    dns: kube-system/kube-dns
    gateway: edge/public/https             # apps get HTTPRoutes; NAMESPACE/NAME[/LISTENER]
    services:                              # Services that Writ cannot read from the cluster
      bank/ledger: {selector: {app: ledger}, ports: ["80:8080"]}
    callers:                               # sources that Writ does not manage
      edge: {namespace: traefik, selector: {app: traefik}, routes: true}
      scraper: {namespace: monitoring, to: ["web:9090"]}
    prometheus:                            # compiles metrics and alerts; {} for the defaults
      url: https://mimir.example.com/prom  # or service: NAMESPACE/[https:]NAME:PORT[/PREFIX]
      secret: prometheus-login             # with token, or username and password, and ca.crt
      tenant: shop                         # sent in tenantHeader, by default X-Scope-OrgID
      namespace: monitoring                # of the pods that scrape; selector has their labels
      labels: {release: stack}             # by which it selects monitors and rules
    facts:                                 # what a plan cannot find out about the cluster
      ingressClasses: {edge: k8s.io/ingress-nginx}  # their controllers; default is for no class
      mesh: none                           # or istio, istio-ambient, linkerd
      meshNamespace: istio-system          # of its control plane
      podSecurity: baseline                # in namespaces without a label for it
  copies:                                  # for apply --copy and up --context; an environment can add to it
    host: ${name}-${copy}.preview.example  # their Ingress hosts; default: ${copy}.${host}
    share: [provider/s3, Secret/login]     # what they may use of the environment
  repository:                              # for check and diff; 'writ init' proposes it
    roots: [clusters/*]                    # applied to clusters; errors elsewhere are warnings
    exclude: [talos]                       # neither searched nor reviewed
    charts: {web: {prod: [web/prod.yaml]}} # the values files of each release of a chart
    plugins: {my-plugin: kustomize}        # what an Argo CD plugin runs: or helm, directory
  limits: {time: 30s, memory: 1GiB, stack: 1000}
  lint: {ignore: [{rule: UnreadFile, files: [docs], reason: documentation examples}]}

An entry is one of:
  FILE      only that file
  DIR       its CUE package or main.jsonnet; otherwise its chart or kustomization;
            otherwise all its Jsonnet and YAML files
  DIR/...   every CUE package and main.jsonnet under DIR, except nested modules (cue.mod
            or jsonnetfile.json); without any, all other programs and YAML. As an argument
            of check, diff or units: every program and manifest, however they are mixed

In a CUE module (a directory with cue.mod/module.cue), a package also includes its files
in parent directories.

CUE reads an input with @tag(NAME), Jsonnet as a top-level argument or external variable.
Inputs are strings; use {code: EXPRESSION} for a Jsonnet expression.

An input comes from the command line, or else the unit, the environment or the project. A
program must use the inputs of its unit. The input of an image comes from the environment's
file writ.ENV.pins, if 'writ image pin' has written one.

A unit's entry given as an argument, or as the working directory, stands for that unit. Any
other program below the project gets its packages, schemas and limits, but not its namespace,
inputs or environments. DIR:NAME selects one of several CUE packages in a directory.

Programs can read only below the module root. That is the nearest parent with cue.mod,
jsonnetfile.json or tkrc.yaml; else the directory of writ.yaml; else the given directory
if it has lib or vendor; else the Git repository. -J widens it.

A chart's kubeVersion defaults to the environment's, then to --kube-version, then to
Helm's. It needs skipSchemaValidation if its schema refers to another file or a URL.

A patch is a file, or is written under patch as YAML or as text. As in kustomize, a target
has regular expressions for group, version, kind, name and namespace, and a labelSelector
and an annotationSelector. Without a target, a patch names one object by kind and name, and
by apiVersion and namespace if it has them. Lists of Kubernetes' kinds are merged by their
keys, and other lists are replaced. null removes a field; "$patch: delete" removes a field,
a list item or the object; "$patch: replace" turns merging off.

A patch must match an object in each environment that it applies to, unless it is optional.
If an entry stands for several programs, one of them must have the object; that is checked
when all of them are rendered. Patches see what the unit renders, including the objects of
library apps, but not Writ's defaults or what a class provisions. A patch file is
never rendered as a manifest. An object that SOPS has encrypted can only be deleted.

An entry of copies.share may contain *, and lets a copy use:

  provider/NAME           a provider, with its address and Secret
  Secret/NAME             a Secret, or its ExternalSecret or SealedSecret; one that is not a
                          document is copied from the environment's namespace
  Service/NAMESPACE/NAME  a Service outside the documents, if its owner offers it
  host/NAME               an external host, on a port other than 80 and 443
  host/\*                 only the dependency on any public host; host/* is every host
  KIND/NAME               a document with a cloud role, host access, an existing volume or
                          snapshot, fixed endpoints, or "instance: any"

An entry of a caller's "to" is [NAMESPACE/]SERVICE[:PORT] or [NAMESPACE/]KIND/NAME:PORT[/UDP].
A caller without a selector is its whole namespace.

Prometheus' url is what precedes /api/v1. It is called through HTTPS_PROXY, and redirects are
not followed. Its secret needs https except on loopback, and is read with your rights. With
service, tenantHeader can only be THANOS-TENANT. --prometheus sends neither secret nor tenant.`,
	}
}

// helpCmd is cobra's, but for saying so when there is nothing of a name.
func helpCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "help [command]",
		Short: "Help about any command",
		RunE: func(cmd *cobra.Command, args []string) error {
			found, rest, err := cmd.Root().Find(args)
			if err == nil && len(rest) > 0 && found.HasSubCommands() {
				err = unknownVerb(found, rest[0])
			}
			if err != nil {
				return terminal.Usagef("%v; see 'writ --help'", err)
			}
			found.InitDefaultHelpFlag()
			return found.Help()
		},
		ValidArgsFunction: func(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			found, _, err := cmd.Root().Find(args)
			if err != nil {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			var names []string
			for _, c := range found.Commands() {
				if c.IsAvailableCommand() || c.IsAdditionalHelpTopicCommand() {
					names = append(names, c.Name()+"\t"+c.Short)
				}
			}
			slices.Sort(names)
			return names, cobra.ShellCompDirectiveNoFileComp
		},
	}
}
