package alerting

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"

	"github.com/writ-dev/writ/cluster/api"
)

// AddScraped is Add for a series as a pod prints it. The series gets the labels that the
// server would record, and at most one sample in each Interval. Its labels pod, instance,
// workload and workload_kind say which pod that is.
func (s *Samples) AddScraped(subject Subject, series, values string, step time.Duration) (metric string, err error) {
	added, err := s.parse(series, values, step)
	if err != nil {
		return "", err
	}

	added.Metric, err = simulateRecording(subject, added.Metric)
	if err != nil {
		return "", err
	}
	added.Floats = dropBetweenScrapes(added.Floats)
	return added.Metric.Get(LabelMetric), s.insert(added)
}

func simulateRecording(subject Subject, given labels.Labels) (labels.Labels, error) {
	complete := addSubject(subject, given)
	workload := api.WorkloadReference{Kind: complete.Get(LabelWorkloadKind), Name: complete.Get(LabelWorkload)}
	pod := cmp.Or(given.Get(LabelPod), workload.Name+"-0")
	metric := given.Get(LabelMetric)
	if IsOfPlatform(metric) {
		return completeBuiltin(complete, pod), nil
	}

	target := Subject{Namespace: subject.Namespace, Workload: workload}.LabelTarget(pod, cmp.Or(given.Get(LabelInstance), "192.0.2.1:8080"))
	if metric == MetricUp {
		return LabelUp(target), nil
	}

	printed := labels.NewBuilder(given)
	target.Range(func(l labels.Label) {
		if given.Get(l.Name) == l.Value {
			printed.Del(l.Name)
		}
	})

	var recorded labels.Labels
	err := ParseScrape(formatExposition(printed.Labels()), "", target, func(l labels.Labels, _ float64) { recorded = l })
	return recorded, err
}

// completeBuiltin adds the labels that decide whether two series match in an expression.
func completeBuiltin(given labels.Labels, pod string) labels.Labels {
	standIns := map[string]string{LabelPod: pod, LabelContainer: given.Get(LabelWorkload), LabelNode: "node"}
	metric := given.Get(LabelMetric)

	b := labels.NewBuilder(given)
	for _, name := range ListLabels(metric) {
		if !given.Has(name) {
			b.Set(name, standIns[name])
		}
	}
	if metric == MetricDependencyReady || metric == MetricCheckFailing { // of no node, for a workload
		b.Del(LabelNode)
	}
	return b.Labels()
}

// formatExposition prints one sample as a client library would, with its metric's type.
func formatExposition(l labels.Labels) []byte {
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace
	metric := escape(l.Get(LabelMetric))

	var text []byte
	if family, isBucket := strings.CutSuffix(metric, "_bucket"); isBucket {
		text = fmt.Appendf(text, "# TYPE \"%s\" histogram\n", family)
	} else if l.Has(model.QuantileLabel) {
		text = fmt.Appendf(text, "# TYPE \"%s\" summary\n", metric)
	}

	text = fmt.Appendf(text, `{"%s"`, metric)
	l.Range(func(label labels.Label) {
		if label.Name != LabelMetric {
			text = fmt.Appendf(text, `,"%s"="%s"`, escape(label.Name), escape(label.Value))
		}
	})
	return append(text, "} 0\n"...)
}

// dropBetweenScrapes keeps the last sample at or before each scrape.
func dropBetweenScrapes(points []promql.FPoint) (kept []promql.FPoint) {
	period := Interval.Milliseconds()
	findScrape := func(p promql.FPoint) int64 { return (p.T + period - 1) / period }

	for i, p := range points {
		if i == len(points)-1 || findScrape(points[i+1]) != findScrape(p) {
			kept = append(kept, p)
		}
	}
	return kept
}
