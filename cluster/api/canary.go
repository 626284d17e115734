package api

import (
	"cmp"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/object"
)

const (
	// AnnotationCanary on a Deployment holds a Canary in JSON or YAML.
	AnnotationCanary = "writ.dev/canary"
	// AnnotationCanaryState is set on a Deployment while an apply holds back its
	// rollout.
	AnnotationCanaryState = "writ.dev/canary-state"
	// LabelCanaryHeartbeat on a held Deployment is the Unix time at which an apply last
	// confirmed that it is checking the new pods.
	LabelCanaryHeartbeat = "writ.dev/canary-heartbeat"
)

// Canary configures how a Deployment's new pods are tested before the old ones are
// replaced. Users write it as the value of the Deployment's writ.dev/canary
// annotation.
type Canary struct {
	// Pods lists the number of new pods in each step: up to 10 increasing numbers. The
	// default is one step with one pod.
	Pods []int32 `json:"pods,omitempty"`
	// Duration is how long each step is observed, from "1s" to "24h". The default is
	// "5m".
	Duration string `json:"duration,omitempty"`
	// Timeout is how long a step may wait in total for ready pods and for data. The
	// default is "5m".
	Timeout string `json:"timeout,omitempty"`
	// Checks maps names to at most 20 checks, which run in addition to the default
	// checks.
	Checks map[string]CanaryCheck `json:"checks,omitempty"`
}

// CanaryCheck sets bounds on the values of a PromQL expression. It needs min, max or
// both.
type CanaryCheck struct {
	// Expr is a PromQL expression. Its selectors match only the new pods, unless they
	// have a workload label. Required.
	Expr string `json:"expr"`
	// Min is the lowest value that passes the check. By default there is no lower
	// bound.
	Min *float64 `json:"min,omitempty"`
	// Max is the highest value that passes the check. By default there is no upper
	// bound.
	Max *float64 `json:"max,omitempty"`
}

// ListSteps returns Pods, or one step with one pod if Pods is empty.
func (c Canary) ListSteps() []int32 {
	if len(c.Pods) == 0 {
		return []int32{1}
	}
	return c.Pods
}

// ParseDurations returns Duration and Timeout, with their defaults applied. An invalid
// value is returned as 0.
func (c Canary) ParseDurations() (duration, timeout time.Duration) {
	duration, _ = time.ParseDuration(cmp.Or(c.Duration, "5m"))
	timeout, _ = time.ParseDuration(cmp.Or(c.Timeout, "5m"))
	return duration, timeout
}

// ReleaseCanary records a canary stage that is running, or the last one if it failed.
type ReleaseCanary struct {
	// Digest identifies the manifests under test.
	Digest string `json:"digest"`
	// Created lists the objects that were created for the canary. They are deleted if
	// it fails.
	Created []object.Key `json:"created,omitempty"`
	// PendingHooks is the value that the release's pendingHooks had before the canary
	// stage.
	PendingHooks string `json:"pendingHooks,omitempty"`
	// Failure names the Deployment and the check that failed. It is empty unless the
	// canary has failed.
	Failure string `json:"failure,omitempty"`
	// Deployment identifies the Deployment whose canary has failed.
	Deployment *object.Key `json:"deployment,omitempty"`
	// FailedAt is the time at which the canary failed.
	FailedAt metav1.Time `json:"failedAt,omitzero"`
}

// HasFailed reports whether c records a failure of the given Deployment. c may be nil.
func (c *ReleaseCanary) HasFailed(deployment object.Key) bool {
	return c != nil && c.Deployment != nil && *c.Deployment == deployment
}
