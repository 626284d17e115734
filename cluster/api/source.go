package api

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/object"
)

// Annotations with which users control the sync of a Source.
const (
	// AnnotationApprove approves a pending plan. Its value is the Source's
	// status.pending.approval, which is valid for that plan only.
	AnnotationApprove = "writ.dev/approve"
	// AnnotationSync requests an immediate sync whenever its value changes.
	AnnotationSync = "writ.dev/sync"
	// AnnotationSkipCanaries names a commit that is rolled out without canaries, by at
	// least the first 7 digits of its ID.
	AnnotationSkipCanaries = "writ.dev/skip-canaries"
)

// The condition types of a Source. Reconciling and Stalled are present only while they
// are true, as kstatus expects.
const (
	// SourceReady is true if the newest commit is applied and its objects are ready.
	SourceReady = "Ready"
	// SourceFetched is true if the last fetch from the repository has succeeded.
	SourceFetched = "Fetched"
	// SourceRendered is true if the newest commit renders and passes its checks.
	SourceRendered = "Rendered"
	// SourceApplied is true if all changes of the newest commit are written.
	SourceApplied = "Applied"
	// SourceReconciling is present while a rollout is in progress, or a failure is being retried.
	SourceReconciling = "Reconciling"
	// SourceStalled is present while the Source is not expected to become ready without a change.
	SourceStalled = "Stalled"
	// SourceSuspended is present while spec.suspend is set.
	SourceSuspended = "Suspended"
	// SourceUnrestricted marks a Source that applies with the controller's
	// permissions.
	SourceUnrestricted = "Unrestricted"
	// SourceMaintained is present, and false, while the newest commit is not applied
	// and an earlier rollout is unfinished or drift cannot be detected or corrected.
	SourceMaintained = "Maintained"
)

// Source configures GitOps sync: a directory in a Git repository is continuously
// applied as a release. It is namespaced. An administrator of the namespace writes it,
// and the sync controller writes its status.
type Source struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec defines what to sync and how.
	Spec SourceSpec `json:"spec"`
	// Status is the observed state. The sync controller writes it.
	Status SourceStatus `json:"status,omitzero"`
}

// ErasedInput is what sync leaves of the value of a secret input in a Source's spec. It applies no
// commit while an input has this value.
const ErasedInput = "(secret)"

// SourceSpec defines what to sync, how often, and which changes require approval.
type SourceSpec struct {
	// Repo is the URL of the Git repository: https, ssh, or file if the server allows
	// it. It must not contain credentials. Required.
	Repo string `json:"repo"`
	// Ref is a branch, a tag, a full name such as refs/heads/main, or a commit. It
	// defaults to the repository's default branch.
	Ref string `json:"ref,omitempty"`
	// Path is the directory of the project, relative to the root of the repository.
	// The default is ".".
	Path string `json:"path,omitempty"`
	// Environment selects one of the project's environments, if it defines any.
	Environment string `json:"environment,omitempty"`
	// Inputs holds values that are passed to the configuration, as with writ apply
	// --input. Viewers can read them, so a commit that puts one into a Secret is refused.
	Inputs map[string]string `json:"inputs,omitempty"`
	// Interval is how often to poll the repository and check for drift, such as 5m. The
	// default is 1m and the minimum is 5s.
	Interval string `json:"interval,omitempty"`
	// Suspend pauses syncing. The default is false.
	// Suspending also stops a rollout, and ends its canary after 40 seconds.
	Suspend bool `json:"suspend,omitempty"`
	// Prune deletes objects that were removed from the configuration. If it is false,
	// they are orphaned. The default is true.
	Prune *bool `json:"prune,omitempty"`
	// Adopt takes ownership of objects that already exist in the cluster. The default
	// is false.
	Adopt bool `json:"adopt,omitempty"`
	// Drift sets how changes made directly in the cluster are handled: "correct" (the
	// default) reverts them, and "report" only lists them in status.drift.
	Drift string `json:"drift,omitempty"`
	// Gates defines which plans require approval.
	Gates SourceGates `json:"gates,omitzero"`
	// SecretRef names a Secret in the same namespace with the credentials: username and
	// password for https, plus ca.crt for a private CA; ssh-privatekey and known_hosts
	// for ssh.
	SecretRef *corev1.LocalObjectReference `json:"secretRef,omitempty"`
	// Verify requires the commit to be signed by a trusted signer. By default
	// signatures are not verified.
	Verify *SourceVerify `json:"verify,omitempty"`
	// Webhook lets a POST to /hooks/NAMESPACE/NAME trigger a sync. It is disabled by
	// default.
	Webhook *SourceWebhook `json:"webhook,omitempty"`
	// ServiceAccountName names the ServiceAccount in this namespace whose permissions
	// the Source uses. Writing the spec requires permission to impersonate it. It is
	// required on Kubernetes. By default the Source has the permissions of
	// status.author, within the limits of status.confined.
	// With a ServiceAccount or status.confined, a project that names no namespace goes to this
	// namespace instead of "default", unless its release is already there.
	ServiceAccountName string `json:"serviceAccountName,omitempty"`
	// DependsOn lists Sources that must be ready before a new commit is applied.
	// Indirect dependencies count too. Those with the same repository and ref must have
	// applied the same commit. Drift is corrected without waiting.
	DependsOn []SourceReference `json:"dependsOn,omitempty"`
	// SkipSubmodules leaves Git submodules out of the checkout. The default is false.
	// Up to 100 are checked out recursively; if one cannot be fetched, nothing is applied.
	SkipSubmodules bool `json:"skipSubmodules,omitempty"`
	// IgnoreFields lists fields that are set when an object is created and are not
	// updated afterwards.
	IgnoreFields []SourceIgnoreRule `json:"ignoreFields,omitempty"`
	// Decryption provides the keys for SOPS-encrypted Secrets.
	Decryption *SourceDecryption `json:"decryption,omitempty"`
	// RollbackAfter is a duration such as 10m. If a commit fails or is not ready
	// within that time, the last ready revision is restored. By default a failed
	// commit stays applied.
	// The time counts from a canary's promotion. A first commit, and one that has been ready
	// once, are not rolled back.
	RollbackAfter string `json:"rollbackAfter,omitempty"`
	// Notifications lists up to 8 receivers to which the result of each commit is
	// reported.
	// A webhook gets the JSON fields namespace, source, context, repo, revision, commit,
	// state, reason, message and time, and with a token the header X-Hub-Signature-256. A
	// temporary failure gets 10 attempts, so a result may arrive twice.
	Notifications []SourceNotification `json:"notifications,omitempty"`
}

// The types of a SourceNotification.
const (
	NotifyGitHub  = "github"
	NotifyGitLab  = "gitlab"
	NotifySlack   = "slack"
	NotifyWebhook = "webhook"
)

// SourceNotification is a receiver of sync results. An administrator must allow its
// host.
type SourceNotification struct {
	// Type is the type of the receiver: "github" or "gitlab" for a commit status,
	// "slack" for a message, or "webhook" for a JSON payload. Required.
	Type string `json:"type"`
	// SecretRef names a Secret in the same namespace, which is read with the Source's
	// permissions. The types github and gitlab need its "token" key, and the others
	// its "address" key. For a webhook, an optional "token" signs the payload. An
	// optional "ca.crt" holds a private CA. Required.
	SecretRef corev1.LocalObjectReference `json:"secretRef"`
	// APIURL is the base URL of the API for commit statuses, such as
	// https://HOST/api/v3. By default it is derived from spec.repo. It is allowed only
	// for the types github and gitlab.
	APIURL string `json:"apiURL,omitempty"`
	// Repository is the path of the project for commit statuses, such as example/shop.
	// By default it is derived from spec.repo. It is allowed only for the types github
	// and gitlab.
	Repository string `json:"repository,omitempty"`
	// Context names the commit status or the sender, in at most 255 bytes. The default
	// is writ/NAMESPACE/NAME.
	Context string `json:"context,omitempty"`
}

// SourceDelivery is the delivery state of the last result for one receiver.
type SourceDelivery struct {
	// Type is the type of the entry in spec.notifications.
	Type string `json:"type"`
	// Secret is the name of the Secret of the entry in spec.notifications.
	Secret string `json:"secret"`
	// Digest identifies the settings of the entry in spec.notifications.
	Digest string `json:"digest,omitempty"`
	// Revision is the commit that the result is for.
	Revision string `json:"revision,omitempty"`
	// State is the reported result: "pending", "waiting", "success" or "failure".
	State string `json:"state,omitempty"`
	// Delivered is true if the receiver has accepted the result.
	Delivered bool `json:"delivered,omitempty"`
	// Error explains why the last delivery attempt failed.
	Error string `json:"error,omitempty"`
}

// SourceDecryption locates the keys for a Source's SOPS-encrypted files.
type SourceDecryption struct {
	// SecretRef names a Secret in the same namespace that holds age private keys,
	// under keys that end in .agekey. It is read with the Source's permissions.
	// Required.
	SecretRef corev1.LocalObjectReference `json:"secretRef"`
}

// SourceIgnoreRule selects fields that a Source does not correct.
type SourceIgnoreRule struct {
	// Group selects objects by API group. By default all groups match.
	Group string `json:"group,omitempty"`
	// Kind selects objects by kind. By default all kinds match.
	Kind string `json:"kind,omitempty"`
	// Namespace selects objects by namespace. By default all namespaces match.
	Namespace string `json:"namespace,omitempty"`
	// Name selects objects by name. By default all names match.
	Name string `json:"name,omitempty"`
	// Paths lists the ignored fields as plans print them, such as .spec.replicas. [*]
	// matches every list element. At least one path is required.
	Paths []string `json:"paths"`
}

// SourceReference identifies another Source.
type SourceReference struct {
	// Name is the name of the Source. Required.
	Name string `json:"name"`
	// Namespace is the namespace of the Source. It defaults to the namespace of the
	// referring Source.
	Namespace string `json:"namespace,omitempty"`
}

// SourceUser is an identity that a Source acts as.
type SourceUser struct {
	// Username is the name of the authenticated user.
	Username string `json:"username"`
	// Groups are the groups that the user had when writing the spec.
	Groups []string `json:"groups,omitempty"`
}

// SourceGates defines which plans require approval.
type SourceGates struct {
	// MaxDeletes is how many objects a plan may delete or replace without approval.
	// Deleting all objects, or most of a large release, always requires approval.
	MaxDeletes *int32 `json:"maxDeletes,omitempty"`
	// OpenAccess sets whether a plan that opens network access needs approval: "allow"
	// (the default) applies it without approval, and "approve" waits for approval.
	OpenAccess string `json:"openAccess,omitempty"`
	// DeleteData is set only in Sources of earlier versions, and has no effect.
	DeleteData string `json:"deleteData,omitempty"`
}

// SourceVerify lists the trusted signers. At least one field must be set.
type SourceVerify struct {
	// AllowedSigners is the content of an SSH allowed signers file; see ssh-keygen(1).
	AllowedSigners string `json:"allowedSigners,omitempty"`
	// OpenPGPKeys holds the ASCII-armored OpenPGP public keys of the trusted signers.
	OpenPGPKeys string `json:"openPGPKeys,omitempty"`
}

// SourceWebhook configures the authentication of webhook requests.
type SourceWebhook struct {
	// SecretRef names a Secret in the same namespace. Its "token" key verifies the
	// HMAC-SHA256 signature in the X-Hub-Signature-256 header, or must match the
	// X-Gitlab-Token header or the bearer token. Required.
	SecretRef corev1.LocalObjectReference `json:"secretRef"`
}

// SourceStatus is the observed state of a Source. The sync controller writes it.
type SourceStatus struct {
	// ObservedGeneration is the generation of the Source that the conditions describe.
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// Conditions describe the state of the sync. Their types are Ready, Fetched,
	// Rendered, Applied, Maintained, Reconciling, Stalled, Suspended and Unrestricted.
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// FetchedRevision is the last fetched commit, in the form "main@sha1:0123…".
	FetchedRevision string `json:"fetchedRevision,omitempty"`
	// AppliedRevision is the last applied commit, in the form "main@sha1:0123…".
	AppliedRevision string `json:"appliedRevision,omitempty"`
	// Digest identifies the applied manifests.
	Digest string `json:"digest,omitempty"`
	// SettingsDigest identifies the project's settings that the manifests were applied
	// with.
	SettingsDigest string `json:"settingsDigest,omitempty"`
	// SpecDigest identifies the path, environment and inputs that the applied commit
	// was rendered with.
	SpecDigest string `json:"specDigest,omitempty"`
	// FormerReleases lists the releases, as "namespace/name", that the Source left
	// behind when its project moved to another namespace or name.
	FormerReleases []string `json:"formerReleases,omitempty"`
	// Signer is the signer of the applied commit, if spec.verify is set.
	Signer string `json:"signer,omitempty"`
	// Release is the release that owns the objects, as "namespace/name".
	Release string `json:"release,omitempty"`
	// AppliedAt is the time of the last apply.
	AppliedAt metav1.Time `json:"appliedAt,omitzero"`
	// Pending is the plan awaiting approval.
	Pending *SourcePending `json:"pending,omitempty"`
	// Drift lists uncorrected differences between the cluster and the configuration.
	Drift []string `json:"drift,omitempty"`
	// Failures is the number of consecutive failed syncs.
	Failures int64 `json:"failures,omitempty"`
	// SyncHandled is the last handled value of the writ.dev/sync annotation.
	SyncHandled string `json:"syncHandled,omitempty"`
	// ApprovalHandled is the last used value of the writ.dev/approve annotation. Later
	// approval values are derived from it, so that none is valid twice.
	ApprovalHandled string `json:"approvalHandled,omitempty"`
	// Author is the last user who changed the spec, apart from suspend. Writ's API server
	// sets it, and clients cannot. It is unused on Kubernetes.
	Author *SourceUser `json:"author,omitempty"`
	// Confined says that without a ServiceAccount, the Source changes only its own namespace
	// and releaseNamespace. Writ's API server sets it on every new Source, and clients cannot.
	Confined bool `json:"confined,omitempty"`
	// ReleaseNamespace is the namespace of a confined Source's project at its first plan. Only a
	// change of the spec's repo, path or environment resets it.
	ReleaseNamespace string `json:"releaseNamespace,omitempty"`
	// PartialRevision is a commit whose apply has started and not finished.
	PartialRevision string `json:"partialRevision,omitempty"`
	// SkippedSubmodules are the paths of submodules that are not checked out.
	SkippedSubmodules []string `json:"skippedSubmodules,omitempty"`
	// Warnings lists the warnings of the last plan.
	Warnings []string `json:"warnings,omitempty"`
	// Pins lists the pinned images of the last commit that rendered, and says whether the
	// code in that commit is newer.
	Pins []SourcePin `json:"pins,omitempty"`
	// Rollout describes the apply in progress. It is set from the apply until its
	// objects are ready and pruning has finished.
	Rollout *SourceRollout `json:"rollout,omitempty"`
	// CanaryLogs holds the last log lines of a failed canary's pods, or why they could
	// not be read. The next apply clears it.
	// Anyone who may read the Source sees these lines, at most 40, with the commit's Secret
	// values of six or more bytes masked. Those of another namespace go to the controller's
	// log instead.
	CanaryLogs []string `json:"canaryLogs,omitempty"`
	// Awaiting lists objects in the configuration that already exist and have another
	// owner.
	Awaiting []object.Key `json:"awaiting,omitempty"`
	// Notifications holds the delivery state of the last result for each receiver.
	Notifications []SourceDelivery `json:"notifications,omitempty"`
}

// SourcePin compares a pinned image with the code in a commit.
type SourcePin struct {
	// Image is the name of the image in writ.yaml.
	Image string `json:"image"`
	// Ref is the pinned reference, with its digest.
	Ref string `json:"ref"`
	// Commit is the commit that the image was built from.
	Commit string `json:"commit,omitempty"`
	// State is Current, Outdated if the code is newer than the pin, Overridden if an input
	// replaces the pin, or Unknown.
	State PinState `json:"state"`
	// Message explains a state other than Current.
	Message string `json:"message,omitempty"`
}

// PinState is the result of comparing a pinned image with the code.
type PinState string

// The values of [SourcePin.State].
const (
	PinCurrent    PinState = "Current"
	PinOutdated   PinState = "Outdated"
	PinOverridden PinState = "Overridden"
	PinUnknown    PinState = "Unknown"
)

// SourceRollout describes an apply that has not completed.
type SourceRollout struct {
	// Digest identifies the manifests that are not ready yet. It is unset for a drift
	// correction.
	Digest string `json:"digest,omitempty"`
	// SettingsDigest identifies the project's settings for those manifests.
	SettingsDigest string `json:"settingsDigest,omitempty"`
	// Revision is the commit that is being applied.
	Revision string `json:"revision,omitempty"`
	// Release is the release that is being applied, as "namespace/name".
	Release string `json:"release,omitempty"`
	// StartedAt is when the manifests were applied. It is unset for a drift
	// correction.
	StartedAt metav1.Time `json:"startedAt,omitzero"`
	// ReadyRevision is the last revision of the release that was ready.
	ReadyRevision int64 `json:"readyRevision,omitempty"`
	// ReadyCommit is the commit of the last revision that was ready.
	ReadyCommit string `json:"readyCommit,omitempty"`
	// Approved identifies the approved changes of waves that are not applied yet, and
	// records an approval of the rollout's interruptions.
	Approved []string `json:"approved,omitempty"`
	// FailedJobs lists the Jobs that failed and expired under an earlier version of Writ.
	// The release's journal has the others.
	FailedJobs []object.Key `json:"failedJobs,omitempty"`
	// Failure explains why the manifests were rolled back.
	Failure string `json:"failure,omitempty"`
}

// SourcePending describes a plan awaiting approval.
type SourcePending struct {
	// Revision is the commit that the plan applies.
	Revision string `json:"revision"`
	// Approval is the value to set in the writ.dev/approve annotation to approve the
	// plan.
	Approval string `json:"approval"`
	// Reasons explain why approval is required.
	Reasons []string `json:"reasons"`
	// Changes lists the objects and fields that the plan changes, without their values.
	Changes []string `json:"changes,omitempty"`
}

// DescribeFailure returns the reason why the last sync failed and the command that
// shows the details. It returns "" if the sync did not fail or the Source is
// suspended. It omits the text of the error, which may quote a Secret.
func (s *Source) DescribeFailure() string {
	ready := meta.FindStatusCondition(s.Status.Conditions, SourceReady)
	if ready == nil || s.Spec.Suspend || s.Status.Failures == 0 && !meta.IsStatusConditionTrue(s.Status.Conditions, SourceStalled) {
		return ""
	}
	return ready.Reason + "; see 'writ sync status " + s.Name + " -n " + s.Namespace + "'"
}

// IsApproved reports whether the pending plan has been approved, and only awaits a sync.
func (s *Source) IsApproved() bool {
	return s.Status.Pending != nil && s.Annotations[AnnotationApprove] == s.Status.Pending.Approval
}

// SkipsCanaries reports whether [AnnotationSkipCanaries] names the commit with this ID.
func (s *Source) SkipsCanaries(commit string) bool {
	prefix := s.Annotations[AnnotationSkipCanaries]
	return len(prefix) >= 7 && strings.HasPrefix(commit, prefix)
}

// PrunesRemoved reports whether objects that were removed from the configuration are
// deleted. It is Prune with its default applied.
func (s *SourceSpec) PrunesRemoved() bool { return s.Prune == nil || *s.Prune }

// Every returns Interval as a duration, or one minute if Interval is empty, invalid or
// not positive.
func (s *SourceSpec) Every() time.Duration {
	d, err := time.ParseDuration(s.Interval)
	if err != nil || d <= 0 {
		return time.Minute
	}
	return d
}

// DeepCopyObject implements [runtime.Object].
func (s *Source) DeepCopyObject() runtime.Object { return copyJSON(s) }

// DeepCopy returns an independent copy.
func (s *Source) DeepCopy() *Source { return copyJSON(s) }
