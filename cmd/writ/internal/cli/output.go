package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/phrase"
)

// outputFlag adds -o with the formats text, json and yaml, and then the extra ones.
// After parsing, output is empty for text.
func (a *app) outputFlag(cmd *cobra.Command, output *string, extra ...string) {
	registerFormats(cmd, output, slices.Concat([]string{"text", "json", "yaml"}, extra)...)
}

// registerFormats adds -o. The first format is the default, and leaves output empty.
// A format such as jsonpath=TEMPLATE takes any text after the equals sign.
func registerFormats(cmd *cobra.Command, output *string, formats ...string) {
	cmd.Flags().StringVarP(output, "output", "o", "", "output format: "+phrase.JoinOr(formats)+" (default: "+formats[0]+")")
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(formats, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	next := cmd.PreRunE
	cmd.PreRunE = func(c *cobra.Command, args []string) error {
		if *output == formats[0] {
			*output = ""
		}
		name, _, hasValue := strings.Cut(*output, "=")
		if hasValue {
			name += "=TEMPLATE"
		}
		if name != "" && !slices.Contains(formats, name) {
			return terminal.Usagef("unknown output format %q: use %s%s", *output, phrase.JoinOr(formats), suggestFormat(cmd, name))
		}
		if next != nil {
			return next(c, args)
		}
		return nil
	}
}
