package gitsync

// The reasons of a Source's conditions, besides the reasons of package git. 'make docs' copies
// their comments to the manual.
const (
	// reasonSucceeded means that the stage is complete. For Ready, the newest commit is applied
	// and its objects are ready.
	reasonSucceeded = "Succeeded"
	// reasonDrifted means that the Source is ready, but reports drift instead of correcting it.
	reasonDrifted = "Drifted"
	// Progressing means that the Source waits for objects, a hook, a wave or a canary.
	Progressing = "Progressing"
	// reasonRetrying means that the last attempt has failed. The Source will try again.
	reasonRetrying = "ProgressingWithRetry"
	// ApprovalNeeded means that a plan waits for 'writ sync approve'.
	ApprovalNeeded = "ApprovalNeeded"
	// DependencyNotReady means that the Source waits for a Source in spec.dependsOn.
	DependencyNotReady = "DependencyNotReady"
	// Suspended means that the Source is suspended. For Ready, the suspension has interrupted a rollout.
	Suspended = "Suspended"

	// reasonSpec means that the Source's spec is invalid.
	reasonSpec = "InvalidSpec"
	// reasonSecret means that the Secret with the repository's credentials is missing or invalid.
	reasonSecret = "SecretInvalid"
	// reasonIdentity means that the controller cannot act as the Source's ServiceAccount or author.
	reasonIdentity = "IdentityUnavailable"
	// reasonAuthorUnknown means that the Source has no ServiceAccount and no recorded author.
	reasonAuthorUnknown = "AuthorUnknown"
	// reasonCycle means that a chain of spec.dependsOn leads back to this Source.
	reasonCycle = "DependencyCycle"
	// reasonRender means that the commit does not render, or fails its checks. Nothing of it is applied.
	reasonRender = "RenderFailed"
	// reasonSecretInput means that a value in spec.inputs goes into a Secret. Sync erases the value, and
	// applies no commit until the input is removed.
	reasonSecretInput = "SecretInput"
	// reasonDecrypt means that a SOPS file of the commit cannot be decrypted. Nothing of it is applied.
	reasonDecrypt = "DecryptionFailed"
	// reasonRefused means that Writ or the cluster has refused the plan, for example because a right
	// is missing or an object belongs to another release.
	reasonRefused = "PlanRefused"
	// reasonTaken means that another Source syncs the same release.
	reasonTaken = "ReleaseTaken"
	// reasonCluster means that a request to the cluster has failed. The Source tries again.
	reasonCluster = "ClusterFailed"
	// reasonPartial means that the apply stopped after some of its changes. The Source tries again.
	reasonPartial = "PartiallyApplied"
	// reasonHook means that a hook or a Job has failed. Push a fix, or delete the Job to run it again.
	reasonHook = "HookFailed"
	// reasonStuck means that an applied object has failed, or has not become ready in time.
	reasonStuck = "Unhealthy"
	// reasonCanaryFailed means that a canary has failed, so the rollout was stopped.
	reasonCanaryFailed = "CanaryFailed"
	// reasonRolledBack means that the commit has failed. The previous revision is restored.
	reasonRolledBack = "RolledBack"
	// reasonRollbackFailed means that both the commit and the automatic rollback have failed.
	reasonRollbackFailed = "RollbackFailed"

	// reasonRepairFailed means that the drift of the applied commit could not be corrected.
	reasonRepairFailed = "RepairFailed"
	// reasonDriftUnknown means that the Source cannot tell whether some objects have drifted.
	reasonDriftUnknown = "DriftUnknown"
	// reasonNoCommit means that an unfinished rollout needs its commit, which cannot be fetched.
	reasonNoCommit = "CommitUnavailable"
)
