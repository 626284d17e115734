package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
)

// projectTopic is 'writ help project': no verb, but what writ.yaml may have.
func projectTopic() *cobra.Command {
	return &cobra.Command{
		Use:   "project",
		Short: "What writ.yaml may have: programs, environments, inputs, policies",
		Long: `A directory is a project of one program. With a writ.yaml it can have several, and
environments, each of which is a release of its own. Every field may be left out:

  name: shop
  namespace: shop                          # of documents that name none
  inputs: {registry: registry.example}     # offered to every program
  units:                                   # the programs; with one alone, entry: app
    apps: {entry: "apps/*"}                # a unit for each directory or program that matches
    base: {entry: base, namespace: system}
  environments:
    dev:  {inputs: {env: dev}, namespace: shop-dev}
    prod: {inputs: {env: prod}, units: [apps, base],
           target: kube, context: prod, server: "https://prod.example:6443"}  # its cluster
  images:
    web: {go: ./web}                       # built from a Go package; its digest is input image_web
  policies: [policies/base.yaml]           # for writ check: CEL rules, or CUE definitions
  schemas: [crds]                          # CustomResourceDefinitions of kinds that are used
  modcache: .cue-cache                     # CUE modules, as cue keeps them in CUE_CACHE_DIR
  jpath: [jsonnet]                         # where Jsonnet imports from, before lib and vendor
  limits: {time: 30s, memory: 1GiB, stack: 1000}
  lint: {ignore: [{rule: UnreadFile, files: [docs], reason: examples of the manual}]}

An entry is a directory, which is its CUE package or its main.jsonnet, or else all of its
other Jsonnet files and its YAML; a file, which is that file alone; or DIR/..., every
program in and below a directory, but for modules of their own there (directories with a
cue.mod or jsonnetfile.json).
Within a CUE module (a directory with a cue.mod/module.cue) a package has its files in the
directories above too.

A program takes an input as a @tag(NAME) of CUE, or as an argument or external variable of
Jsonnet. It is text; {code: EXPRESSION} is an expression of Jsonnet.`,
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
				return usageError{fmt.Errorf("%w; see 'writ --help'", err)}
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
