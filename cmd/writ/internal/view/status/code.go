package status

// The codes of the problems that only this package finds. 'make docs' copies their comments to the manual.
const (
	// codeAccessKept means that the old pods of an unfinished rollout keep access that the release
	// no longer declares.
	codeAccessKept = "AccessKept"
	// codeServerNotReady means that Kubernetes' API server reports that it is not ready.
	codeServerNotReady = "ServerNotReady"
	// codeNamespaceMissing means that the selected namespace does not exist on Kubernetes.
	codeNamespaceMissing = "NamespaceMissing"
	// codeReleaseNotReady means that an object of a release on Kubernetes is not ready.
	codeReleaseNotReady = "ReleaseNotReady"
	// codeNotEnforced means that the temporary policies of a release on Kubernetes still allow
	// undeclared connections. The apply that began to enforce has not finished, so apply again.
	codeNotEnforced = "NotEnforced"
	// codeConnectionCutOff means that the policies on Kubernetes deny a connection that was once
	// answered, and that was attempted in the last 10 minutes.
	codeConnectionCutOff = "ConnectionCutOff"
	// codeRouteNotServed means that no Gateway or IngressClass on Kubernetes accepts a route.
	codeRouteNotServed = "RouteNotServed"
	// codeSyncFailed means that a Source on Kubernetes has failed. On Writ's cluster, this is an alert.
	codeSyncFailed = "SyncFailed"
	// codeAddonNotReady means that the sync controller or the observer on Kubernetes has pods that
	// are not ready.
	codeAddonNotReady = "AddonNotReady"
)
