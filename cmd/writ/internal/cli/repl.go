package cli

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cmd/writ/internal/shell"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/repl"
	"github.com/writ-dev/writ/render/why"
)

func (a *app) replCmd() *cobra.Command {
	var (
		src       sourceFlags
		output    string
		keepGoing bool
	)
	cmd := &cobra.Command{
		Use:   "repl [DIR|FILE]",
		Short: "Look at the values of a program, one line after another",
		Long: `Reads lines and prints what each comes to. A line is

  .web.ports[0]        a path into the value of the program; "." is all of it
  web.replicas * 2     CUE, in the scope of the package
  $.web.replicas * 2   Jsonnet, where $ is the value of the program
  :why .web.replicas   a command; ':help' lists them

In YAML there are only paths. Programs are evaluated as by 'writ eval', within the same
limits, and again whenever their files have changed. On a terminal Tab completes and
Ctrl-C ends an evaluation, not the session. Otherwise the first line that fails ends it,
unless --keep-going is given; exit code 1 says that one failed.`,
		Example: `  writ repl
  writ repl examples/guestbook
  echo ':type web' | writ repl . --env prod`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(src.Environments) > 1 || len(src.Units) > 1 {
				return usageError{errors.New("a session looks at one unit in one environment; :load and :env change them")}
			}
			config, err := a.buildConfig(&src, cmd.Flags().Arg(0))
			if err != nil {
				return err
			}
			s := shell.Shell{UI: a.ui, Config: config, KeepGoing: keepGoing}
			s.Print = func(answer repl.Answer, root string) error { return a.printAnswer(answer, root, output) }
			return s.Run(cmd.Context())
		},
	}
	src.register(cmd)
	cmd.Flags().BoolVar(&keepGoing, "keep-going", false, "read on after a line that fails")
	a.outputFlag(cmd, &output)
	return cmd
}

func (a *app) printAnswer(answer repl.Answer, root, output string) error {
	switch {
	case answer.Why != nil:
		return a.showWhy([]*why.Answer{answer.Why}, root, output)
	case answer.Value != nil:
		return a.ui.Encode(output, json.RawMessage(answer.Value.AppendJSON(nil)))
	case answer.Shape != lang.Shape{} && output != "":
		return a.ui.Encode(output, answer.Shape)
	case answer.Shape != lang.Shape{}:
		_, err := fmt.Fprintln(a.out, answer.Shape.Source)
		return err
	case answer.Text != "":
		_, err := fmt.Fprintln(a.out, answer.Text)
		return err
	}
	return nil
}
