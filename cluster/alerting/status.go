package alerting

import (
	"time"
)

// The alerts about the monitoring of a workload.
const (
	AlertScrapeFailed = "ScrapeFailed"
	// AlertRuleFailed names the rule in LabelRule.
	AlertRuleFailed = "RuleFailed"
	LabelRule       = "rule"
)

// The values of RuleStatus.Health after an evaluation.
const (
	HealthOK    = "ok"
	HealthError = "err"
)

// RuleGroups is the data of /api/v1/rules in Prometheus' API.
type RuleGroups struct {
	Groups []RuleGroup `json:"groups"`
}

// RuleGroup has rules that are evaluated together.
type RuleGroup struct {
	Name string `json:"name"`
	// Interval is in seconds.
	Interval float64      `json:"interval"`
	Rules    []RuleStatus `json:"rules"`
}

// RuleStatus is the last evaluation of a loaded rule.
type RuleStatus struct {
	Type           string            `json:"type"`
	Name           string            `json:"name"`
	Labels         map[string]string `json:"labels"`
	Health         string            `json:"health"`
	LastError      string            `json:"lastError,omitempty"`
	LastEvaluation time.Time         `json:"lastEvaluation"`
}
