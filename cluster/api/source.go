package api

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/object"
)

// Annotations by which people talk to what applies a Source.
const (
	// AnnotationApprove holds the approval that the status of a Source asks
	// for. It is for that plan and no other.
	AnnotationApprove = "writ.dev/approve"
	// AnnotationSync asks for a sync now, by having another value than before.
	AnnotationSync = "writ.dev/sync"
)

// The conditions of a Source. Reconciling and Stalled are there only while true,
// as kstatus expects.
const (
	SourceReady       = "Ready"
	SourceFetched     = "Fetched"
	SourceRendered    = "Rendered"
	SourceApplied     = "Applied"
	SourceReconciling = "Reconciling"
	SourceStalled     = "Stalled"
	SourceSuspended   = "Suspended"
	// SourceUnrestricted flags a Source that applies with the controller's rights.
	SourceUnrestricted = "Unrestricted"
)

// Source configures GitOps sync: a directory in a Git repository is continuously
// applied as a release.
type Source struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              SourceSpec   `json:"spec"`
	Status            SourceStatus `json:"status,omitempty,omitzero"`
}

// SourceSpec defines what to sync, how often, and which changes require approval.
type SourceSpec struct {
	// Repo is an https or ssh URL, or a file URL if the server allows it. It must not
	// contain credentials.
	Repo string `json:"repo"`
	// Ref is a branch, a tag, a full name such as refs/heads/main, or a commit;
	// empty means the repository's default branch.
	Ref string `json:"ref,omitempty"`
	// Path is the project's directory in the repository, "." when empty.
	Path string `json:"path,omitempty"`
	// Environment selects one of the project's environments, if it defines any.
	Environment string `json:"environment,omitempty"`
	// Inputs are passed to the configuration, like writ apply --input.
	Inputs map[string]string `json:"inputs,omitempty"`
	// Interval is how often to poll the repository and check for drift, such as 5m. The
	// default is 1m and the minimum is 5s.
	Interval string `json:"interval,omitempty"`
	// Suspend pauses syncing.
	Suspend bool `json:"suspend,omitempty"`
	// Prune deletes objects that were removed from the configuration. It defaults to
	// true. If false, they are orphaned.
	Prune *bool `json:"prune,omitempty"`
	// Adopt takes ownership of existing objects.
	Adopt bool `json:"adopt,omitempty"`
	// Drift sets how to handle changes made directly in the cluster: "correct" (default)
	// or "report".
	Drift string      `json:"drift,omitempty"`
	Gates SourceGates `json:"gates,omitempty,omitzero"`
	// SecretRef names a Secret in the same namespace with the credentials: username and
	// password for https, plus ca.crt for a private CA; ssh-privatekey and known_hosts
	// for ssh.
	SecretRef *corev1.LocalObjectReference `json:"secretRef,omitempty"`
	// Verify requires a trusted signature on the commit.
	Verify *SourceVerify `json:"verify,omitempty"`
	// Webhook lets a POST to /hooks/NAMESPACE/NAME trigger a sync.
	Webhook *SourceWebhook `json:"webhook,omitempty"`
	// ServiceAccountName names the ServiceAccount in this namespace whose rights the
	// Source has. Writing the spec requires permission to impersonate it. It is required
	// on Kubernetes. Without it, the Source has the rights of status.author.
	ServiceAccountName string `json:"serviceAccountName,omitempty"`
	// DependsOn lists Sources that must be ready before a new commit is applied.
	DependsOn []SourceReference `json:"dependsOn,omitempty"`
	// SkipSubmodules leaves Git submodules out of the checkout.
	SkipSubmodules bool `json:"skipSubmodules,omitempty"`
	// IgnoreFields lists fields that are set on creation and then left to others.
	IgnoreFields []SourceIgnoreRule `json:"ignoreFields,omitempty"`
	// Decryption provides the keys for SOPS-encrypted Secrets.
	Decryption *SourceDecryption `json:"decryption,omitempty"`
	// RollbackAfter, such as 10m, restores the last ready revision if a commit fails
	// or is not ready within that time. By default a failed commit stays applied.
	RollbackAfter string `json:"rollbackAfter,omitempty"`
	// Notifications lists where the result of each commit is reported.
	Notifications []SourceNotification `json:"notifications,omitempty"`
}

// The types of a SourceNotification.
const (
	NotifyGitHub  = "github"
	NotifyGitLab  = "gitlab"
	NotifySlack   = "slack"
	NotifyWebhook = "webhook"
)

// SourceNotification is a receiver of results. An administrator must allow its host.
type SourceNotification struct {
	// Type is "github" or "gitlab" for a commit status, "slack", or "webhook" for JSON.
	Type string `json:"type"`
	// SecretRef names a Secret in the same namespace, which is read with the Source's
	// rights. A commit status needs its "token" key, and the others its "address" key.
	// A "token" signs a webhook, and "ca.crt" is a private CA.
	SecretRef corev1.LocalObjectReference `json:"secretRef"`
	// APIURL is the base URL for commit statuses, such as https://HOST/api/v3, and
	// Repository the project's path, such as example/shop. Both default to those of spec.repo.
	APIURL     string `json:"apiURL,omitempty"`
	Repository string `json:"repository,omitempty"`
	// Context names the commit status or the sender. The default is writ/NAMESPACE/NAME.
	Context string `json:"context,omitempty"`
}

// SourceDelivery is the last result for one receiver.
type SourceDelivery struct {
	// Type and Secret identify the entry of spec.notifications, and Digest its settings.
	Type   string `json:"type"`
	Secret string `json:"secret"`
	Digest string `json:"digest,omitempty"`
	// Revision is the commit, and State is "pending", "waiting", "success" or "failure".
	Revision string `json:"revision,omitempty"`
	State    string `json:"state,omitempty"`
	// Delivered says that the receiver has accepted it. Error is why the last attempt failed.
	Delivered bool   `json:"delivered,omitempty"`
	Error     string `json:"error,omitempty"`
}

// SourceDecryption says where the keys of a Source's SOPS files are.
type SourceDecryption struct {
	// SecretRef names a Secret in the same namespace with age private keys, under
	// keys that end in .agekey. It is read with the Source's rights.
	SecretRef corev1.LocalObjectReference `json:"secretRef"`
}

// SourceIgnoreRule selects fields that a Source does not correct.
type SourceIgnoreRule struct {
	// Group, Kind, Namespace and Name select objects. An empty one matches all.
	Group     string `json:"group,omitempty"`
	Kind      string `json:"kind,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
	// Paths are written as plans print them, such as .spec.replicas. [*] matches every list element.
	Paths []string `json:"paths"`
}

// SourceReference identifies another Source.
type SourceReference struct {
	// Name is the name of the Source.
	Name string `json:"name"`
	// Namespace defaults to that of the referring Source.
	Namespace string `json:"namespace,omitempty"`
}

// SourceUser is an identity that a Source acts as.
type SourceUser struct {
	// Username is the authenticated name.
	Username string `json:"username"`
	// Groups are the groups that the user had when writing the spec.
	Groups []string `json:"groups,omitempty"`
}

// SourceGates define which plans require approval.
type SourceGates struct {
	// MaxDeletes is how many objects a plan may delete without approval. If unset,
	// deleting all objects, or most of a large release, requires approval.
	MaxDeletes *int32 `json:"maxDeletes,omitempty"`
	// OpenAccess is "allow" (default), or "approve": a plan that opens access
	// needs approval.
	OpenAccess string `json:"openAccess,omitempty"`
	// DeleteData is "approve" (default), or "allow": a plan that deletes a
	// PersistentVolumeClaim or PersistentVolume needs no approval.
	DeleteData string `json:"deleteData,omitempty"`
}

// SourceVerify lists the trusted signers. At least one field must be set.
type SourceVerify struct {
	// AllowedSigners is the content of an SSH allowed signers file; see ssh-keygen(1).
	AllowedSigners string `json:"allowedSigners,omitempty"`
	// OpenPGPKeys are armored public keys.
	OpenPGPKeys string `json:"openPGPKeys,omitempty"`
}

// SourceWebhook references a Secret in the same namespace. Its "token" key verifies
// the HMAC-SHA256 signature in the X-Hub-Signature-256 header.
type SourceWebhook struct {
	// SecretRef names the Secret.
	SecretRef corev1.LocalObjectReference `json:"secretRef"`
}

// SourceStatus is written by the sync controller.
type SourceStatus struct {
	// ObservedGeneration is the generation that the Conditions describe.
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
	// FetchedRevision is the last fetched commit and AppliedRevision the last applied
	// commit, in the form "main@sha1:0123…". Digest identifies the applied manifests.
	FetchedRevision string `json:"fetchedRevision,omitempty"`
	AppliedRevision string `json:"appliedRevision,omitempty"`
	Digest          string `json:"digest,omitempty"`
	// Signer is the signer of the applied commit, if spec.verify is set.
	Signer string `json:"signer,omitempty"`
	// Release is "namespace/name" of the release that holds the objects.
	Release string `json:"release,omitempty"`
	// AppliedAt is the time of the last apply.
	AppliedAt metav1.Time `json:"appliedAt,omitempty,omitzero"`
	// Pending is the plan awaiting approval.
	Pending *SourcePending `json:"pending,omitempty"`
	// Drift lists uncorrected differences between the cluster and the configuration.
	Drift []string `json:"drift,omitempty"`
	// Failures is the number of consecutive failed syncs.
	Failures int64 `json:"failures,omitempty"`
	// SyncHandled is the last handled value of the writ.dev/sync annotation.
	SyncHandled string `json:"syncHandled,omitempty"`
	// ApprovalHandled is the last used value of the writ.dev/approve annotation. Later
	// approvals depend on it, so that none is valid twice.
	ApprovalHandled string `json:"approvalHandled,omitempty"`
	// Author is the last user who changed the spec, apart from suspend. Writ's API server
	// sets it, and clients cannot. It is unused on Kubernetes.
	Author *SourceUser `json:"author,omitempty"`
	// PartialRevision is a commit whose apply has started and not finished.
	PartialRevision string `json:"partialRevision,omitempty"`
	// SkippedSubmodules are the paths of submodules that are not checked out.
	SkippedSubmodules []string `json:"skippedSubmodules,omitempty"`
	// Warnings are those of the last plan.
	Warnings []string `json:"warnings,omitempty"`
	// Rollout is set from an apply until its objects are ready and pruned.
	Rollout *SourceRollout `json:"rollout,omitempty"`
	// Awaiting are objects of the documents that exist and belong to someone else.
	Awaiting []object.Key `json:"awaiting,omitempty"`
	// Notifications tell how far the last result got with each receiver.
	Notifications []SourceDelivery `json:"notifications,omitempty"`
}

// SourceRollout describes an apply that has not completed.
type SourceRollout struct {
	// Digest identifies the manifests that are not ready yet, and StartedAt is when
	// they were applied. Both are unset for a drift correction.
	Digest    string      `json:"digest,omitempty"`
	StartedAt metav1.Time `json:"startedAt,omitempty,omitzero"`
	// ReadyRevision is the release's last ready revision, and ReadyCommit its commit.
	ReadyRevision int64  `json:"readyRevision,omitempty"`
	ReadyCommit   string `json:"readyCommit,omitempty"`
	// Pruning are the objects that are deleted once the release is ready.
	Pruning []object.Key `json:"pruning,omitempty"`
	// Approved identifies the approved changes of waves that are not applied yet.
	Approved []string `json:"approved,omitempty"`
	// FailedJobs were seen to fail. They stay failed when their TTL removes them.
	FailedJobs []object.Key `json:"failedJobs,omitempty"`
	// Failure says why the manifests were rolled back.
	Failure string `json:"failure,omitempty"`
}

// SourcePending describes a plan awaiting approval.
type SourcePending struct {
	// Revision is the commit, Approval is the value to set in the writ.dev/approve
	// annotation, and Reasons explain why approval is required.
	Revision string   `json:"revision"`
	Approval string   `json:"approval"`
	Reasons  []string `json:"reasons"`
	// Changes lists the objects and fields that the plan changes, without their values.
	Changes []string `json:"changes,omitempty"`
}

// DescribeFailure returns "" unless the last sync failed. It omits the error's text, which
// may quote a Secret.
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

// PrunesRemoved reports whether what is no longer in the documents is deleted.
func (s *SourceSpec) PrunesRemoved() bool { return s.Prune == nil || *s.Prune }

// Every returns the interval, the default where it is none.
func (s *SourceSpec) Every() time.Duration {
	d, err := time.ParseDuration(s.Interval)
	if err != nil || d <= 0 {
		return time.Minute
	}
	return d
}

// DeepCopyObject copies through JSON.
func (s *Source) DeepCopyObject() runtime.Object { return copyJSON(s) }

// DeepCopy returns an independent copy.
func (s *Source) DeepCopy() *Source { return copyJSON(s) }
