package recommend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/render/project"
)

// maxMarkdown is below the 65,536 characters of a pull request's description on GitHub.
const maxMarkdown = 60_000

// Report is the outcome for one environment.
type Report struct {
	Environment string    `json:"environment,omitempty"`
	Time        time.Time `json:"time"`
	Values      []*Value  `json:"values"`
}

// Run recommends values for the project's selected environment, and with write edits its
// source. If usage is missing, it writes nothing and returns an error beside the report.
func (r Recommender) Run(ctx context.Context, p *project.Project, write bool) (*Report, error) {
	result, err := p.Load(ctx)
	if err != nil {
		return nil, err
	}
	e := result.Environments[0]
	var objects []object.Object
	for _, d := range e.Documents {
		objects = append(objects, d.Object)
	}
	values, err := r.Recommend(ctx, objects)
	if err != nil {
		return nil, err
	} else if len(values) == 0 {
		return nil, errors.New("the project has no workloads")
	}
	patch, err := Prepare(ctx, p, e, values)
	if err != nil {
		return nil, err
	}
	report := &Report{e.Spec.Name, r.Now.UTC().Truncate(time.Second), values}
	if i := slices.IndexFunc(values, func(v *Value) bool { return v.State == Unavailable }); i >= 0 {
		return report, fmt.Errorf("the recorded usage of %s is unavailable: %s", values[i].Workload, values[i].Reason)
	} else if !slices.ContainsFunc(values, func(v *Value) bool { return v.Evidence != "" }) {
		return report, errors.New("no usage is recorded for any workload; check that this environment runs in this cluster")
	} else if write {
		return report, patch.Write(ctx)
	}
	return report, nil
}

// FormatSaving returns the saving in all pods, which is negative for an increase.
func (v *Value) FormatSaving() string {
	if v.Saving == 0 {
		return ""
	}
	return formatSigned(v.Field, v.Saving) + " in " + phrase.Count(v.Pods, "pod")
}

func formatSigned(f Field, amount int64) string {
	if amount < 0 {
		return "-" + f.Format(-amount)
	}
	return f.Format(amount)
}

// table lists the values of one outcome. Its first row is the header.
type table struct {
	title string
	rows  [][]string
}

func (r *Report) buildTables() (summary string, tables []table) {
	head := []string{"Workload", "Container", "Field", "Current", "Proposed", "Saving", "Evidence", "Source"}
	changes := table{"Proposed", [][]string{head}}
	manual := table{"To edit by hand", [][]string{append(slices.Clone(head), "Reason")}}
	kept := table{"Unchanged", [][]string{{"Workload", "Container", "Field", "Current", "Evidence", "Source", "Reason"}}}
	saved := map[Field]int64{}
	for _, v := range r.Values {
		name, reason := v.Namespace+"/"+v.Workload, string(v.State)+": "+v.Reason
		if len(v.SharedWith) > 0 {
			reason += " (" + phrase.JoinFirst(v.SharedWith, 5) + ")"
		}
		row := []string{name, v.Container, string(v.Field), v.Current, v.Proposed, v.FormatSaving(), v.Evidence, v.Source.String()}
		switch {
		case v.State == Written:
			changes.title = "Written"
			fallthrough
		case v.State == Proposed:
			changes.rows, saved[v.Field] = append(changes.rows, row), saved[v.Field]+v.Saving
		case v.Proposed != "":
			manual.rows = append(manual.rows, append(row, reason))
		default:
			kept.rows = append(kept.rows, append(slices.Delete(row, 4, 6), reason))
		}
	}
	summary = fmt.Sprintf("%s %s, %d to edit by hand, %d unchanged.", phrase.Count(len(changes.rows)-1, "value"), strings.ToLower(changes.title), len(manual.rows)-1, len(kept.rows)-1)
	if len(changes.rows) > 1 {
		summary += fmt.Sprintf(" Saving in requests: %s of CPU and %s of memory. Rendering all environments again shows no other change.",
			formatSigned(CPURequest, saved[CPURequest]), formatSigned(MemoryRequest, saved[MemoryRequest]))
	}
	return summary, slices.DeleteFunc([]table{changes, manual, kept}, func(t table) bool { return len(t.rows) == 1 })
}

// FormatText returns the report for a terminal.
func (r *Report) FormatText() string {
	var out strings.Builder
	summary, tables := r.buildTables()
	for _, t := range tables {
		fmt.Fprintf(&out, "%s:\n", t.title)
		w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
		fmt.Fprintln(w, strings.ToUpper(strings.Join(t.rows[0], "\t")))
		for _, row := range t.rows[1:] {
			for i, text := range row {
				row[i] = cmp.Or(cleanText(text), "-")
			}
			fmt.Fprintln(w, strings.Join(row, "\t"))
		}
		_ = w.Flush() // into memory
		out.WriteString("\n")
	}
	return out.String() + summary + "\n"
}

// FormatMarkdown returns the report as the description of a pull request.
func (r *Report) FormatMarkdown() string {
	var out strings.Builder
	summary, tables := r.buildTables()
	out.WriteString("## Requests and limits")
	if r.Environment != "" {
		out.WriteString(" of " + formatCode(r.Environment))
	}
	fmt.Fprintf(&out, "\n\n%s\n\nMemory is the peak plus %.0f%%, and at least %g times the limit of an OOM kill. The CPU request is the 95th percentile plus %.0f%%. Usage is from the 8 days before %s.\n",
		summary, memoryMargin*100, killFactor, cpuMargin*100, r.Time.Format(time.RFC3339))
	for _, t := range tables {
		fmt.Fprintf(&out, "\n### %s\n\n| %s |\n|%s\n", t.title, strings.Join(t.rows[0], " | "), strings.Repeat("---|", len(t.rows[0])))
		for n, row := range t.rows[1:] {
			for i, text := range row {
				row[i] = formatCode(text)
			}
			line := "| " + strings.Join(row, " | ") + " |\n"
			if out.Len()+len(line) > maxMarkdown {
				fmt.Fprintf(&out, "\n%d more do not fit; `writ recommend` lists all.\n", len(t.rows)-1-n)
				break
			}
			out.WriteString(line)
		}
	}
	return out.String()
}

func cleanText(text string) string {
	return terminal.Sanitize(strings.Join(strings.Fields(text), " "))
}

// formatCode returns a table cell in which nothing is markup, a link or a mention.
func formatCode(text string) string {
	if text == "" {
		return ""
	}
	return "`" + strings.NewReplacer("`", "'", "|", "¦").Replace(cleanText(text)) + "`"
}
