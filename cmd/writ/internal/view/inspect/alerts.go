package inspect

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// PrintAlerts prints a table, and below it the failing dependencies of each workload.
func PrintAlerts(w io.Writer, alerts []api.Alert, withNamespaces bool, now time.Time) error {
	table := tabwriter.NewWriter(w, 0, 8, 3, ' ', 0)
	printRow := func(namespace string, cells ...string) {
		if withNamespaces {
			cells = append([]string{cmp.Or(namespace, "-")}, cells...)
		}
		for i, cell := range cells {
			cells[i] = terminal.Sanitize(strings.Join(strings.Fields(cell), " "))
		}
		fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	printRow("NAMESPACE", "ALERT", "WORKLOAD", "STATE", "SEVERITY", "AGE", "SOURCE", "SUMMARY")
	var causes strings.Builder
	for i, a := range alerts {
		age := "unknown"
		if !a.ActiveAt.IsZero() {
			age = duration.HumanDuration(now.Sub(a.ActiveAt))
		}
		printRow(a.Namespace, a.Name, cmp.Or(a.Workload, "-"), a.State, cmp.Or(a.Severity, "-"), age, cmp.Or(a.Origin, "-"), a.Summary)
		if i > 0 && alerts[i-1].Namespace == a.Namespace && alerts[i-1].Workload == a.Workload {
			continue
		}
		for _, dependency := range a.FailingDependencies {
			causes.WriteString(fmt.Sprintf("\n%s/%s has the failing dependency %s", a.Namespace, a.Workload, dependency))
		}
	}
	if causes.String() != "" {
		fmt.Fprintln(table, causes.String())
	}
	return table.Flush()
}
