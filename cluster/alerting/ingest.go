package alerting

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
)

// MaxLabelBytes bounds the name and labels of a scraped series.
const MaxLabelBytes = 1024

// LabelTarget returns the labels that all series of one of the subject's pods get.
func (s Subject) LabelTarget(pod, instance string) labels.Labels {
	b := labels.NewBuilder(labels.FromMap(s.Labels()))
	return b.Set(LabelPod, pod).Set(LabelJob, s.Workload.Name).Set(LabelInstance, instance).Labels()
}

// LabelUp returns the labels of a target's series MetricUp.
func LabelUp(target labels.Labels) labels.Labels {
	return labels.NewBuilder(target).Set(LabelMetric, MetricUp).Labels()
}

// ParseScrape reads Prometheus' text format or OpenMetrics, and ignores timestamps. It
// is the only way from what a pod prints to what rules see, on a server and in a test.
// After an error, the caller discards what record has got.
func ParseScrape(body []byte, contentType string, target labels.Labels, record func(labels.Labels, float64)) error {
	parser := textparse.NewPromParser(body, nil, false)
	if strings.HasPrefix(contentType, "application/openmetrics-text") {
		parser = textparse.NewOpenMetricsParser(body, nil)
	}

	for count := 0; ; {
		entry, err := parser.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("the answer is not in Prometheus' text format: %.200s", err)
		} else if entry != textparse.EntrySeries {
			continue
		}

		count++
		text, _, value := parser.Series()
		if count > MaxScrapeSamples {
			return fmt.Errorf("the answer has over %d series", MaxScrapeSamples)
		} else if len(text) > MaxLabelBytes {
			return fmt.Errorf("the labels of %.60q are over %d bytes", text, MaxLabelBytes)
		}

		var l labels.Labels
		parser.Labels(&l)
		if name, repeated := l.HasDuplicateLabelNames(); repeated {
			return fmt.Errorf("%.60q has the label %s twice", text, name)
		}
		record(assignLabels(l, target), value)
	}
}

// assignLabels adds a pod's own labels. As in Prometheus, one that the pod set itself gets
// the prefix exported_, and so do internal labels and the names of Writ's own metrics.
func assignLabels(l, own labels.Labels) labels.Labels {
	const prefix = "exported_"
	b := labels.NewBuilder(l)
	l.Range(func(x labels.Label) {
		if x.Name == LabelMetric {
			if x.Value == MetricUp || IsBuiltin(x.Value) {
				b.Set(x.Name, prefix+x.Value)
			}
		} else if own.Has(x.Name) || strings.HasPrefix(x.Name, "__") {
			name := prefix + x.Name
			for l.Has(name) {
				name = prefix + name
			}
			b.Del(x.Name).Set(name, x.Value)
		}
	})
	own.Range(func(x labels.Label) { b.Set(x.Name, x.Value) })
	return b.Labels()
}
