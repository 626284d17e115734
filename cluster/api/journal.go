package api

import "github.com/writ-dev/writ/cluster/object"

// ReleaseJournal holds what the next apply must know about the steps of earlier ones.
// A release whose steps have all passed has none.
type ReleaseJournal struct {
	// Step names the last step that wrote to the release before its next revision, such
	// as "wave 1".
	Step string `json:"step,omitempty"`
	// Written lists the objects that steps have created, changed or deleted since the
	// release's last revision.
	Written []object.Key `json:"written,omitempty"`
	// Extended lists the objects of written that have only gained what a hook or new pods
	// need, and so still belong to the last revision.
	Extended []object.Key `json:"extended,omitempty"`
	// Rollback is the revision that those steps restore, if they are a rollback's.
	Rollback int64 `json:"rollback,omitempty"`
	// By is the user who has run the last of them.
	By string `json:"by,omitempty"`
	// Incomplete is true if an interrupted commit may have changed objects that written
	// does not list.
	Incomplete bool `json:"incomplete,omitempty"`
	// Results holds the results of hooks and of Jobs with a TTL, which outlast their
	// objects.
	Results []JobResult `json:"results,omitempty"`
	// Recreating lists the workloads that an unfinished commit on Kubernetes deletes and
	// creates again while their pods run.
	Recreating []Recreation `json:"recreating,omitempty"`
}

// Recreation holds the settings that a recreated workload needs to keep its pods.
type Recreation struct {
	// Key identifies the workload.
	Key object.Key `json:"key"`
	// Replicas is its number of pods.
	Replicas *int32 `json:"replicas,omitempty"`
	// RestartedAt is the time of its last 'kubectl rollout restart'.
	RestartedAt string `json:"restartedAt,omitempty"`
}

// JobResult is what is known about the last run of a hook, or of a Job with a TTL.
type JobResult struct {
	// Key identifies the Job or Pod.
	Key object.Key `json:"key"`
	// Phase is the phase of a hook, such as "pre-apply". It is empty for other Jobs.
	Phase string `json:"phase,omitempty"`
	// Run identifies what was run: the digest of the Job's document, or the value of the
	// hook's writ.dev/hook-run annotation.
	Run string `json:"run"`
	// Verdict is "passed", "failed" or "unknown".
	Verdict Verdict `json:"verdict"`
	// TTL is the Job's ttlSecondsAfterFinished. An apply that waits for the Job sets it
	// only together with the verdict.
	TTL *int32 `json:"ttl,omitempty"`
}

// UnfinishedHook is a post-apply hook that has not succeeded since it became due.
type UnfinishedHook struct {
	// Revision is the revision for which it was due.
	Revision int64 `json:"revision"`
	// Key identifies the hook.
	Key object.Key `json:"key"`
}

// Verdict is what the evidence says about a step of an apply.
type Verdict string

// The verdicts. Only VerdictPassed lets an apply continue.
const (
	VerdictPassed  Verdict = "passed"
	VerdictFailed  Verdict = "failed"
	VerdictUnknown Verdict = "unknown"
)
