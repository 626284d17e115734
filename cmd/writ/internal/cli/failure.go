package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/lang/diag"
)

// streamingFlags make a command print results until it is interrupted.
var streamingFlags = []string{"watch", "schedule"}

// failure is how -o json reports an error.
type failure struct {
	// Error is the whole message.
	Error string `json:"error,omitempty"`
	// Diagnostics lists each problem with its code and position.
	Diagnostics diag.List `json:"diagnostics"`
}

// jsonOutput is the standard output of a command with -o json. It holds the result back until
// the command has ended, so that a late error becomes part of the same document.
type jsonOutput struct {
	out  io.Writer
	held bytes.Buffer
	// isStream passes everything on at once.
	isStream bool
}

// execute runs a command line. With -o json, it also reports a failure on standard output.
func (a *app) execute(ctx context.Context, root *cobra.Command, args []string) error {
	output := &jsonOutput{out: a.out}
	asJSON := requestsJSON(args)

	root.PersistentPreRun = func(cmd *cobra.Command, _ []string) {
		format, _ := cmd.Flags().GetString("output") // some commands have no such flag
		asJSON = format == "json"
		if asJSON {
			output.isStream = slices.ContainsFunc(streamingFlags, cmd.Flags().Changed)
			a.out = output
			a.ui.Out = output
		}
	}

	err := root.ExecuteContext(ctx)
	if !asJSON {
		return err
	}
	return cmp.Or(err, output.finish(err))
}

// requestsJSON finds -o json in a command line that is too wrong to start its command.
func requestsJSON(args []string) bool {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.ParseErrorsAllowlist.UnknownFlags = true

	output := flags.StringP("output", "o", "", "")
	_ = flags.Parse(args) // the command reports what is wrong
	return *output == "json"
}

func (o *jsonOutput) Write(text []byte) (int, error) {
	if o.isStream {
		return o.out.Write(text)
	}
	return o.held.Write(text)
}

// finish prints the result together with the command's error, which may be nil.
func (o *jsonOutput) finish(err error) error {
	text := o.held.Bytes()

	// An exit code alone follows a result that says what has failed, such as a report.
	if err != nil && !errors.As(err, new(terminal.ExitError)) {
		text = addFailure(text, describeFailure(err))
	}

	_, err = o.out.Write(text)
	return err
}

func describeFailure(err error) failure {
	switch {
	case isUsageError(err):
		return failure{err.Error(), diag.List{{Code: "USAGE", Message: err.Error()}}}
	case errors.Is(err, context.Canceled):
		return failure{"interrupted", diag.List{{Code: "INTERRUPTED", Message: "interrupted"}}}
	}

	diagnostics := slices.Clone(diag.From(err))
	for i, d := range diagnostics {
		diagnostics[i].Code = cmp.Or(d.Code, string(apierrors.ReasonForError(err)), "FAILED")
	}
	return failure{err.Error(), diagnostics}
}

// addFailure adds the fields of a failure to a result that is one object. After any other
// result, the failure is a document of its own.
func addFailure(result []byte, f failure) []byte {
	var fields map[string]json.RawMessage
	isObject := json.Unmarshal(result, &fields) == nil && len(fields) > 0
	if fields["error"] != nil {
		f.Error = ""
	}

	var encoded bytes.Buffer
	_ = (&terminal.Printer{Out: &encoded}).Encode("json", f) // it has only strings and numbers
	if !isObject {
		return append(result, encoded.Bytes()...)
	}

	open := bytes.TrimSpace(bytes.TrimSuffix(bytes.TrimSpace(result), []byte("}")))
	return slices.Concat(open, []byte(","), bytes.TrimPrefix(encoded.Bytes(), []byte("{")))
}
