package gitops

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/apply/diagnose"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

// The values of Monitoring.Mode.
const (
	MonitoringAuto = "auto"
	MonitoringOn   = "on"
	MonitoringOff  = "off"
)

const operatorGroup = "monitoring.coreos.com"

// monitorKinds are the Prometheus Operator's kinds in install.jsonnet.
var monitorKinds = []string{"PodMonitor", "PrometheusRule"}

// Monitoring holds the settings of the controller's PodMonitor and alerts.
type Monitoring struct {
	// Mode is on, off or auto. Empty means auto, which is off without a cluster.
	Mode string
	// Labels are those by which Prometheus selects both objects. They imply on.
	Labels map[string]string

	// detected has the labels that the cluster's Prometheus selects.
	detected monitorLabels
}

// monitorLabels has the labels for each of monitorKinds.
type monitorLabels map[string]map[string]string

func (m Monitoring) isOn() bool { return m.Mode == MonitoringOn || len(m.Labels) > 0 }

func (m Monitoring) validate(hasController bool) error {
	switch {
	case !slices.Contains([]string{"", MonitoringAuto, MonitoringOn, MonitoringOff}, m.Mode):
		return terminal.Usagef("--monitoring %q: want on, off or auto", m.Mode)
	case m.Mode == MonitoringOff && len(m.Labels) > 0:
		return terminal.UsageError("pass either --monitoring off or --prometheus-label")
	case m.isOn() && !hasController:
		return terminal.UsageError("--no-controller installs nothing to monitor; remove --monitoring and --prometheus-label")
	}

	for _, name := range slices.Sorted(maps.Keys(m.Labels)) {
		problems := append(content.IsLabelKey(name), content.IsLabelValue(m.Labels[name])...)
		if len(problems) > 0 {
			return terminal.Usagef("--prometheus-label %q: %s", name, problems[0])
		}
	}
	return nil
}

// buildLabels returns nil if monitoring is off.
func (m Monitoring) buildLabels() monitorLabels {
	if !m.isOn() {
		return nil
	}

	byKind := monitorLabels{}
	for _, kind := range monitorKinds {
		byKind[kind] = labels.Merge(m.detected[kind], m.Labels)
	}
	return byKind
}

// detectMonitoring completes i.Monitoring from the cluster. It returns a warning if the
// controller stays unmonitored although nobody asked for that.
func (i *Installation) detectMonitoring(ctx context.Context, c api.Client) (warning string, err error) {
	m := &i.Monitoring
	if err := m.validate(i.Image != ""); err != nil {
		return "", err
	}
	if i.Image == "" || m.Mode == MonitoringOff {
		return "", nil
	}

	missing, err := findMissingMonitorKind(ctx, c)
	switch {
	case err != nil:
		return "", err
	case missing != "" && m.isOn():
		return "", fmt.Errorf("the cluster has no kind %s; install the Prometheus Operator, or remove --monitoring and --prometheus-label", missing)
	case missing != "":
		return fmt.Sprintf("the controller gets no monitor and no alerts, because the cluster has no kind %s; install again when it has the Prometheus Operator, or pass --monitoring off", missing), nil
	}

	m.Mode = MonitoringOn
	if len(m.Labels) > 0 {
		return "", nil
	}

	m.detected = monitorLabels{}
	for _, kind := range monitorKinds {
		m.detected[kind], err = diagnose.FindMonitorLabels(ctx, c, kind, i.Namespace)
		if err != nil {
			return "", fmt.Errorf("%w; pass --prometheus-label, or --monitoring off", err)
		}
	}
	return "", nil
}

// findMissingMonitorKind returns one of monitorKinds that the cluster does not serve, or "".
func findMissingMonitorKind(ctx context.Context, c api.Client) (string, error) {
	served, err := c.Kinds(ctx)
	incomplete, isIncomplete := errors.AsType[*api.IncompleteDiscoveryError](err)
	if err != nil && (!isIncomplete || incomplete.HasGroup(operatorGroup)) {
		return "", fmt.Errorf("read API discovery: %w", err)
	}

	for _, kind := range monitorKinds {
		if !slices.ContainsFunc(served, func(k api.Kind) bool { return k.Group == operatorGroup && k.Kind == kind }) {
			return kind, nil
		}
	}
	return "", nil
}
