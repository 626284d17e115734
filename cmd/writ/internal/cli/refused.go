package cli

import (
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/undeclared"
)

// getRefused is `writ get refused`.
func (a *app) getRefused(cmd *cobra.Command, c *client.Client, o getOptions) error {
	list, err := undeclared.ListRefused(cmd.Context(), c, o.namespace)
	if err != nil {
		return err
	}
	if o.output != "" {
		return a.encode(o.output, list)
	}
	if len(list) == 0 {
		fmt.Fprintln(a.err, "nothing was refused")
		return nil
	}
	return printRefusals(a.out, list, o.allNamespaces)
}

func printRefusals(w io.Writer, list []undeclared.Attempt, namespaces bool) error {
	tw := tabwriter.NewWriter(w, 0, 8, 3, ' ', 0)
	header := "CONSUMER\tTARGET\tATTEMPTS\tLAST\tFIX"
	if namespaces {
		header = "NAMESPACE\t" + header
	}
	fmt.Fprintln(tw, header)
	for _, r := range list {
		if namespaces {
			fmt.Fprintf(tw, "%s\t", r.Namespace)
		}
		fmt.Fprintf(tw, "%s\t%s\t%d\t%s\t%s\n", r.Consumer, r.Target, r.Attempts, ago(r.Last), r.Fix)
	}
	return tw.Flush()
}

func ago(t time.Time) string {
	if t.IsZero() {
		return "unknown"
	}
	return time.Since(t).Round(time.Second).String()
}
