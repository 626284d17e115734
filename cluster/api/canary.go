package api

import (
	"cmp"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/object"
)

const (
	// AnnotationCanary on a Deployment is a Canary in JSON or YAML.
	AnnotationCanary = "writ.dev/canary"
	// AnnotationCanaryState is on a Deployment while an apply holds its rollout.
	AnnotationCanaryState = "writ.dev/canary-state"
)

// Canary says how a Deployment's new pods are tested before the old ones are replaced.
type Canary struct {
	// Pods has the number of new pods in each step. The default is one step of one pod.
	Pods []int32 `json:"pods,omitempty"`
	// Duration is how long each step is observed. Timeout is how long a step may wait
	// for ready pods and for data. Both default to "5m".
	Duration string `json:"duration,omitempty"`
	Timeout  string `json:"timeout,omitempty"`
	// Checks are by name, and add to the default ones.
	Checks map[string]CanaryCheck `json:"checks,omitempty"`
}

// CanaryCheck bounds the values of an expression.
type CanaryCheck struct {
	// Expr is PromQL. Its selectors see only the new pods, unless they name a workload.
	Expr string   `json:"expr"`
	Min  *float64 `json:"min,omitempty"`
	Max  *float64 `json:"max,omitempty"`
}

// ListSteps returns Pods or its default.
func (c Canary) ListSteps() []int32 {
	if len(c.Pods) == 0 {
		return []int32{1}
	}
	return c.Pods
}

// ParseDurations returns Duration and Timeout, or 0 for one that is invalid.
func (c Canary) ParseDurations() (duration, timeout time.Duration) {
	duration, _ = time.ParseDuration(cmp.Or(c.Duration, "5m"))
	timeout, _ = time.ParseDuration(cmp.Or(c.Timeout, "5m"))
	return duration, timeout
}

// ReleaseCanary records a canary stage that is running, or the last one if it failed.
type ReleaseCanary struct {
	// Digest identifies the documents that are tested.
	Digest string `json:"digest"`
	// Created are the objects that were created for the canary. A failure deletes them.
	Created []object.Key `json:"created,omitempty"`
	// PendingHooks is what the release had before the stage.
	PendingHooks string `json:"pendingHooks,omitempty"`
	// Failure names the Deployment and the check, and FailedAt is when it failed.
	Failure  string      `json:"failure,omitempty"`
	FailedAt metav1.Time `json:"failedAt,omitempty,omitzero"`
}

// HasFailed reports whether c, which may be nil, records the failure of a Deployment.
func (c *ReleaseCanary) HasFailed(deployment object.Key) bool {
	return c != nil && strings.HasPrefix(c.Failure, deployment.String()+": ")
}
