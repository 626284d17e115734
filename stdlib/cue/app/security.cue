package app

// #SecurityContext has the common fields of Kubernetes' security contexts. Set
// others, or those of one container, in pod.securityContext and
// container.securityContext.
#SecurityContext: {
	runAsNonRoot?: bool
	runAsUser?:    #Count
	runAsGroup?:   #Count
	// fsGroup is the group that owns the pod's volumes.
	fsGroup?:                  #Count
	readOnlyRootFilesystem?:   bool
	allowPrivilegeEscalation?: bool
	privileged?:               bool
	capabilities?: {add?: [...string], drop?: [...string]}
	seccompProfile?: {
		type!:             "RuntimeDefault" | "Localhost" | "Unconfined" | error("type must be RuntimeDefault, Localhost or Unconfined")
		localhostProfile?: string
	}
}

// _#RestrictedPod has the defaults of podSecurity. The user is a number, since a node
// refuses to start an image that names its user or runs as root.
_#RestrictedPod: {
	...
	securityContext: {
		...
		runAsNonRoot:        *true | _
		runAsUser:           *65532 | _
		fsGroup:             *65532 | _
		fsGroupChangePolicy: *"OnRootMismatch" | _
		seccompProfile: {type: *"RuntimeDefault" | _, ...}
	}
	containers: [..._#RestrictedContainer]
	initContainers?: [..._#RestrictedContainer]
}

_#RestrictedContainer: {
	...
	securityContext: {
		...
		allowPrivilegeEscalation: *false | _
		capabilities: {drop: *["ALL"] | _, ...}
	}
}

// #RBAC has the permissions of a workload's ServiceAccount.
#RBAC: {
	// rules apply in the workload's namespace.
	rules?: [...#Rule]
	// clusterRules apply everywhere, and require the workload's namespace to be
	// set. Their ClusterRole is named NAMESPACE:NAME.
	clusterRules?: [...#Rule]
}

// #Rule is Kubernetes' PolicyRule.
#Rule: {
	verbs!: [...string]
	// apiGroups defaults to the core group.
	apiGroups?: [...string]
	resources?: [...string]
	resourceNames?: [...string]
	nonResourceURLs?: [...string]
}

// _#Roles makes the roles and bindings of an #RBAC.
_#Roles: {
	#rbac:    _
	#name:    _
	#account: _
	#meta:    _
	out: {
		for scope, given in #rbac {
			let Kind = {rules: "Role", clusterRules: "ClusterRole"}[scope]
			let Key = {rules: "role", clusterRules: "clusterRole"}[scope]
			let Meta = [
				if scope == "rules" {#meta & {name: #name}},
				if #meta.namespace != _|_ {name: "\(#meta.namespace):\(#name)", if #meta.labels != _|_ {labels: #meta.labels}, ...},
				if #name != "" {error("rbac.clusterRules needs the workload's namespace: set namespace")},
			][0]
			(Key): {
				...
				apiVersion: "rbac.authorization.k8s.io/v1"
				kind:       Kind
				metadata:   Meta
				rules: [for r in given {
					r
					if r.resources != _|_ && r.apiGroups == _|_ {apiGroups: [""]}
				}, ...]
			}
			"\(Key)Binding": {
				apiVersion: "rbac.authorization.k8s.io/v1"
				kind:       "\(Kind)Binding"
				metadata:   Meta
				roleRef: {apiGroup: "rbac.authorization.k8s.io", kind: Kind, name: Meta.name}
				subjects: [{
					kind: "ServiceAccount"
					name: #account
					if #meta.namespace != _|_ {namespace: #meta.namespace}
				}, ...]
			}
		}
	}
}
