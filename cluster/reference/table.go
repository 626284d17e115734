package reference

import (
	"slices"
	"strings"
	"sync"

	"github.com/writ-dev/writ/cluster/object"
)

// field describes one place where documents name another object.
type field struct {
	// path leads to the map that holds the reference. The other paths start there.
	path string
	// target is the referenced KIND.GROUP, unless the map says otherwise and isTyped is set.
	target string
	// name defaults to "name". The others are empty if the reference has no such part.
	name, namespace, keys, port string
	// isTyped says that the map may have kind, and group, apiGroup or apiVersion.
	isTyped bool
	// isQualified says that the name may be written NAMESPACE/NAME.
	isQualified bool
	// isOptional makes every such reference optional, as optional: true in the map does.
	isOptional bool
	use        Use
}

const (
	account      = "ServiceAccount"
	claim        = "PersistentVolumeClaim"
	configMap    = "ConfigMap"
	secret       = "Secret"
	service      = "Service"
	deployment   = "Deployment.apps"
	storageClass = "StorageClass.storage.k8s.io"
	secretStore  = "SecretStore.external-secrets.io"
	fluxSource   = "GitRepository.source.toolkit.fluxcd.io"
)

// clusterScoped are the targets without a namespace whose kind does not start with Cluster.
var clusterScoped = []string{"GatewayClass", "IngressClass", "PersistentVolume", "PriorityClass", "RuntimeClass", "StorageClass"}

// podTemplates says where kinds have the metadata and spec of their pods.
var podTemplates = map[string]string{
	"Pod":                                "",
	"ReplicationController":              "spec.template",
	"Deployment.apps":                    "spec.template",
	"ReplicaSet.apps":                    "spec.template",
	"StatefulSet.apps":                   "spec.template",
	"DaemonSet.apps":                     "spec.template",
	"Job.batch":                          "spec.template",
	"CronJob.batch":                      "spec.jobTemplate.spec.template",
	"Rollout.argoproj.io":                "spec.template",
	"DeploymentConfig.apps.openshift.io": "spec.template",
	"ScaledJob.keda.sh":                  "spec.jobTargetRef.template",
}

// podFields start at a pod spec.
var podFields = []field{
	{name: "serviceAccountName", target: account, use: Pod},
	{name: "priorityClassName", target: "PriorityClass.scheduling.k8s.io", use: Pod},
	{name: "runtimeClassName", target: "RuntimeClass.node.k8s.io", use: Pod},
	{path: "imagePullSecrets", target: secret, use: Pod | Credential},
	{path: "volumes.configMap", target: configMap, keys: "items.key", use: Pod},
	{path: "volumes.secret", name: "secretName", target: secret, keys: "items.key", use: Pod},
	{path: "volumes.persistentVolumeClaim", name: "claimName", target: claim, use: Pod},
	{path: "volumes.csi.nodePublishSecretRef", target: secret, use: Pod},
	{path: "volumes.projected.sources.configMap", target: configMap, keys: "items.key", use: Pod},
	{path: "volumes.projected.sources.secret", target: secret, keys: "items.key", use: Pod},
}

// containerFields start at a container.
var containerFields = []field{
	{path: "envFrom.configMapRef", target: configMap, use: Pod | Environment},
	{path: "envFrom.secretRef", target: secret, use: Pod | Environment},
	{path: "env.valueFrom.configMapKeyRef", target: configMap, keys: "key", use: Pod | Environment},
	{path: "env.valueFrom.secretKeyRef", target: secret, keys: "key", use: Pod | Environment},
}

// valueFields are conventions of charts. They start at any map in a chart's values.
var valueFields = []field{
	{path: "configMapRef", target: configMap},
	{path: "configMapKeyRef", target: configMap, keys: "key"},
	{path: "configMap", target: configMap, keys: "items.key"},
	{path: "secretRef", target: secret},
	{path: "secretKeyRef", target: secret, keys: "key"},
	{path: "secret", name: "secretName", target: secret, keys: "items.key"},
	{path: "persistentVolumeClaim", name: "claimName", target: claim},
	{path: "parentRefs", target: "Gateway.gateway.networking.k8s.io", namespace: "namespace", port: "sectionName", isTyped: true},
	{path: "annotations", name: "cert-manager.io/cluster-issuer", target: "ClusterIssuer.cert-manager.io"},
	{name: "storageClass", target: storageClass},
	{name: "storageClassName", target: storageClass},
	{name: "existingClaim", target: claim},
	{name: "existingConfigMap", target: configMap},
	{name: "existingSecret", target: secret},
	{name: "existingSecretName", target: secret},
}

// valueVolumes are the volumes of library charts such as app-template, by their type.
var valueVolumes = map[string]field{
	"configMap": {target: configMap, keys: "globalMounts.subPath advancedMounts.*.*.subPath subPath"},
	"secret":    {target: secret, keys: "globalMounts.subPath advancedMounts.*.*.subPath subPath"},
}

// table has the fields that start at a document. Kinds are KIND.GROUP, *.GROUP or *.
var table = []struct {
	kinds  string
	fields []field
}{
	{"*", []field{
		{path: "spec.scaleTargetRef", target: deployment, isTyped: true, use: Scale},
	}},
	{account, []field{
		{path: "imagePullSecrets", target: secret, use: Credential},
	}},
	{claim, []field{
		{path: "spec", name: "storageClassName", target: storageClass},
		{path: "spec", name: "volumeName", target: "PersistentVolume"},
	}},
	{"StatefulSet.apps", []field{
		{path: "spec", name: "serviceName", target: service, isOptional: true},
		{path: "spec.volumeClaimTemplates.spec", name: "storageClassName", target: storageClass},
	}},
	{"RoleBinding.rbac.authorization.k8s.io ClusterRoleBinding.rbac.authorization.k8s.io", []field{
		{path: "subjects", target: account, namespace: "namespace", isTyped: true, use: Subject},
		{path: "roleRef", target: "ClusterRole.rbac.authorization.k8s.io", isTyped: true, use: Role},
	}},
	{"Ingress.networking.k8s.io", []field{
		{path: "spec.defaultBackend.service", target: service, port: "port", use: Published},
		{path: "spec.rules.http.paths.backend.service", target: service, port: "port", use: Published},
		{path: "spec.tls", name: "secretName", target: secret, use: Credential},
		{path: "metadata.annotations", name: "nginx.ingress.kubernetes.io/auth-secret", target: secret, use: Credential, isQualified: true},
		{path: "spec", name: "ingressClassName", target: "IngressClass.networking.k8s.io"},
	}},
	{"Ingress.networking.k8s.io Gateway.gateway.networking.k8s.io", []field{
		{path: "metadata.annotations", name: "cert-manager.io/cluster-issuer", target: "ClusterIssuer.cert-manager.io"},
		{path: "metadata.annotations", name: "cert-manager.io/issuer", target: "Issuer.cert-manager.io"},
	}},
	{"*.admissionregistration.k8s.io", []field{
		{path: "webhooks.clientConfig.service", target: service, namespace: "namespace", port: "port", use: Published},
	}},
	{"APIService.apiregistration.k8s.io", []field{
		{path: "spec.service", target: service, namespace: "namespace", port: "port", use: Published},
	}},
	{"CustomResourceDefinition.apiextensions.k8s.io", []field{
		{path: "spec.conversion.webhook.clientConfig.service", target: service, namespace: "namespace", port: "port", use: Published},
	}},
	{"*.gateway.networking.k8s.io", []field{
		{path: "spec.rules.backendRefs", target: service, namespace: "namespace", port: "port", isTyped: true, use: Published},
		{path: "spec.rules.filters.requestMirror.backendRef", target: service, namespace: "namespace", port: "port", isTyped: true},
		{path: "spec.parentRefs", target: "Gateway.gateway.networking.k8s.io", namespace: "namespace", port: "sectionName", isTyped: true},
		{path: "spec.listeners.tls.certificateRefs", target: secret, namespace: "namespace", isTyped: true},
		{path: "spec", name: "gatewayClassName", target: "GatewayClass.gateway.networking.k8s.io"},
	}},
	{"*.gateway.envoyproxy.io", []field{
		{path: "spec.targetRefs", target: "Gateway.gateway.networking.k8s.io", isTyped: true},
	}},
	{"Route.route.openshift.io", []field{
		{path: "spec", name: "to.name", target: service, port: "port.targetPort", use: TargetPort},
		{path: "spec.alternateBackends", target: service},
	}},
	{"*.traefik.io *.traefik.containo.us", []field{
		{path: "spec.routes.services", target: service, namespace: "namespace", port: "port", isTyped: true},
		{path: "spec.tls", name: "secretName", target: secret, use: Credential},
		{path: "spec.basicAuth", name: "secret", target: secret},
	}},
	{"IngressRoute.traefik.io Middleware.traefik.io", []field{
		{path: "spec.routes.middlewares", target: "Middleware.traefik.io", namespace: "namespace"},
		{path: "spec.chain.middlewares", target: "Middleware.traefik.io", namespace: "namespace"},
	}},
	{"IngressRoute.traefik.containo.us", []field{
		{path: "spec.routes.middlewares", target: "Middleware.traefik.containo.us", namespace: "namespace"},
	}},
	{"VerticalPodAutoscaler.autoscaling.k8s.io Canary.flagger.app", []field{
		{path: "spec.targetRef", target: deployment, isTyped: true},
	}},
	{"*.keda.sh", []field{
		{path: "spec.triggers.authenticationRef", target: "TriggerAuthentication.keda.sh", isTyped: true},
	}},
	{"TriggerAuthentication.keda.sh", []field{
		{path: "spec.secretTargetRef", target: secret, keys: "key"},
	}},
	{"Certificate.cert-manager.io", []field{
		{path: "spec.issuerRef", target: "Issuer.cert-manager.io", isTyped: true},
	}},
	{"Issuer.cert-manager.io ClusterIssuer.cert-manager.io", []field{
		{path: "spec.ca", name: "secretName", target: secret},
		{path: "spec.acme.solvers.dns01.*.apiTokenSecretRef", target: secret, keys: "key"},
		{path: "spec.acme.solvers.dns01.*.apiKeySecretRef", target: secret, keys: "key"},
		{path: "spec.acme.solvers.dns01.*.secretAccessKeySecretRef", target: secret, keys: "key"},
		{path: "spec.acme.solvers.dns01.*.serviceAccountSecretRef", target: secret, keys: "key"},
	}},
	{"ExternalSecret.external-secrets.io PushSecret.external-secrets.io", []field{
		{path: "spec.secretStoreRef", target: secretStore, isTyped: true},
		{path: "spec.secretStoreRefs", target: secretStore, isTyped: true},
		{path: "spec.data.sourceRef.storeRef", target: secretStore, isTyped: true},
		{path: "spec.target.template.templateFrom.configMap", target: configMap, keys: "items.key"},
	}},
	{"SecretStore.external-secrets.io ClusterSecretStore.external-secrets.io", []field{
		{path: "spec.provider.*.auth.secretRef.*", target: secret, namespace: "namespace", keys: "key", use: Credential},
	}},
	{"Application.argoproj.io ApplicationSet.argoproj.io", []field{
		{path: "spec", name: "project", target: "AppProject.argoproj.io"},
		{path: "spec.template.spec", name: "project", target: "AppProject.argoproj.io"},
	}},
	{"Kustomization.kustomize.toolkit.fluxcd.io", []field{
		{path: "spec.sourceRef", target: fluxSource, namespace: "namespace", isTyped: true, use: Build},
		{path: "spec.dependsOn", target: "Kustomization.kustomize.toolkit.fluxcd.io", namespace: "namespace", use: Build},
		{path: "spec.postBuild.substituteFrom", target: configMap, isTyped: true, use: Build},
		{path: "spec.decryption.secretRef", target: secret, use: Credential},
	}},
	{"HelmRelease.helm.toolkit.fluxcd.io", []field{
		{path: "spec.chart.spec.sourceRef", target: fluxSource, namespace: "namespace", isTyped: true, use: Build},
		{path: "spec.chartRef", target: fluxSource, namespace: "namespace", isTyped: true, use: Build},
		{path: "spec.dependsOn", target: "HelmRelease.helm.toolkit.fluxcd.io", namespace: "namespace", use: Build},
		{path: "spec.valuesFrom", target: configMap, keys: "valuesKey", isTyped: true, use: Build},
	}},
	{"*.source.toolkit.fluxcd.io *.notification.toolkit.fluxcd.io *.image.toolkit.fluxcd.io", []field{
		{path: "spec.secretRef", target: secret, use: Credential},
		{path: "spec.providerRef", target: "Provider.notification.toolkit.fluxcd.io"},
		{path: "spec.imageRepositoryRef", target: "ImageRepository.image.toolkit.fluxcd.io", namespace: "namespace"},
	}},
	{"ServiceMonitor.monitoring.coreos.com", []field{
		{path: "spec.endpoints.basicAuth.*", target: secret, keys: "key"},
		{path: "spec.endpoints.bearerTokenSecret", target: secret, keys: "key"},
		{path: "spec.endpoints.authorization.credentials", target: secret, keys: "key"},
	}},
	{"*.postgresql.cnpg.io", []field{
		{path: "spec.cluster", target: "Cluster.postgresql.cnpg.io"},
		{path: "spec.superuserSecret", target: secret},
		{path: "spec.bootstrap.*.secret", target: secret},
		{path: "spec.managed.roles.passwordSecret", target: secret},
		{path: "spec.backup.barmanObjectStore.s3Credentials.*", target: secret, keys: "key"},
	}},
	{"ReplicationSource.volsync.backube", []field{
		{path: "spec", name: "sourcePVC", target: claim},
		{path: "spec.restic", name: "repository", target: secret},
	}},
}

var indexTable = sync.OnceValue(func() map[string][]field {
	byKind := map[string][]field{}
	for _, row := range table {
		for kind := range strings.FieldsSeq(row.kinds) {
			byKind[kind] = slices.Concat(byKind[kind], row.fields)
		}
	}
	return byKind
})

// Selector says where a kind selects other objects by their labels.
type Selector struct {
	// Labels is the path of the labels. Ports, if set, is that of names of the selected ports.
	Labels, Ports string
	// OfServices is set if it selects Services instead of pods.
	OfServices bool
}

var selectors = map[string]Selector{
	service:                                {Labels: "spec.selector", Ports: "spec.ports.targetPort"},
	"PodDisruptionBudget.policy":           {Labels: "spec.selector.matchLabels"},
	"PodMonitor.monitoring.coreos.com":     {Labels: "spec.selector.matchLabels", Ports: "spec.podMetricsEndpoints.port"},
	"ServiceMonitor.monitoring.coreos.com": {Labels: "spec.selector.matchLabels", Ports: "spec.endpoints.port", OfServices: true},
}

// FindSelector returns the selector of a kind.
func FindSelector(k object.Key) (Selector, bool) {
	s, ok := selectors[FormatKind(k)]
	return s, ok
}
