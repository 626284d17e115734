package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/render"
)

// projectTopic is 'writ help project': no verb, but what writ.yaml may have.
func projectTopic() *cobra.Command {
	return &cobra.Command{
		Use:   "project",
		Short: "Reference for writ.yaml: units, environments, inputs and policies",
		Long: `By default, a directory is a project with one program. A writ.yaml can define several
programs and environments. Each environment is a separate release:

  name: shop
  units:
    apps: "apps/*"
    cache:
      chart: {repository: "oci://registry.example/charts", name: redis, version: 1.2.3}
      helm: {values: [redis.yaml]}
      patches: [{patch: {spec: {replicas: 2}}, target: {kind: StatefulSet}}]
  environments:
    dev: {namespace: shop-dev, inputs: {env: dev}}
    prod: {namespace: shop, inputs: {env: prod}, target: kube, context: prod}

These are all the fields. The fields of a {...} follow it, indented, where it first appears.
A path is relative to the directory of writ.yaml.

` + formatProjectFields() + `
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

Prometheus' url is what precedes /api/v1. It is called through HTTPS_PROXY, and redirects are
not followed. Its secret needs https except on loopback, and is read with your rights. With
service, tenantHeader can only be THANOS-TENANT. --prometheus sends neither secret nor tenant.`,
	}
}

// formatProjectFields returns each field of writ.yaml, with its description on the next line.
func formatProjectFields() string {
	var text strings.Builder
	for _, row := range render.ListProjectFields() {
		indent := row.Syntax[:len(row.Syntax)-len(strings.TrimLeft(row.Syntax, " "))]
		fmt.Fprintf(&text, "  %s\n  %s    # %s\n", row.Syntax, indent, row.Doc)
	}
	return text.String()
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
