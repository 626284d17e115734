package resolve

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/render/internal/content"
)

// target is an object that exists once a document is applied.
type target struct {
	key object.Key
	// keys are those of a ConfigMap or Secret, and ports those of a Service or Gateway.
	// They are empty unless all are known.
	keys  []string
	ports []port
	// isReplicated says that it may be copied to any namespace.
	isReplicated bool
	// isSeries says that the name is a prefix, which an ordinal follows.
	isSeries   bool
	isHeadless bool
	isACME     bool
}

type port struct{ name, number string }

// secretAnnotations says where a kind has the annotations of the Secret that is created from it.
var secretAnnotations = map[string]string{
	"Certificate":    "spec.secretTemplate.annotations",
	"ExternalSecret": "spec.target.template.metadata.annotations",
	"SealedSecret":   "spec.template.metadata.annotations",
}

// listTargets returns an object, followed by those that controllers create from it.
func listTargets(k object.Key, root reference.Node) []target {
	targets := append([]target{readTarget(k, root)}, listMadeSecrets(k, root)...)
	add := func(kind string, template target, names ...string) {
		for _, name := range names {
			template.key = object.Key{Kind: kind, Namespace: k.Namespace, Name: name}
			targets = append(targets, template)
		}
	}

	annotations := root.Get("metadata.annotations")
	switch k.Kind {
	case "Service":
		add("Secret", target{}, annotations.Member("service.beta.openshift.io/serving-cert-secret-name").Texts("")...)
		add("Secret", target{}, annotations.Member("service.alpha.openshift.io/serving-cert-secret-name").Texts("")...)
	case "Ingress", "Gateway":
		if hasKeyLike(annotations, "cert-manager.io/", "kubernetes.io/tls-acme") {
			add("Secret", target{}, root.Texts("spec.tls.secretName")...)
			add("Secret", target{}, root.Texts("spec.listeners.tls.certificateRefs.name")...)
		}
	case "StatefulSet":
		for _, name := range root.Texts("spec.volumeClaimTemplates.metadata.name") {
			add("PersistentVolumeClaim", target{isSeries: true}, name+"-"+k.Name+"-")
		}
	case "Bundle": // trust-manager
		add("ConfigMap", target{isReplicated: true}, k.Name)
		add("Secret", target{isReplicated: true}, k.Name)
	case "ObjectBucketClaim":
		add("ConfigMap", target{}, k.Name)
		add("Secret", target{}, k.Name)
	case "Cluster":
		if k.Group == "postgresql.cnpg.io" {
			add("Secret", target{}, k.Name+"-app", k.Name+"-superuser", k.Name+"-ca", k.Name+"-server", k.Name+"-replication")
			add("Service", target{}, reference.ListMadeServices(k)...)
		}
	case "DopplerSecret", "InfisicalSecret":
		for _, path := range []string{"spec.managedSecret.name", "spec.managedSecretReference.secretName", "spec.managedKubeSecretReferences.secretName"} {
			add("Secret", target{isReplicated: true}, root.Texts(path)...)
		}
	case "ClusterPolicy", "Policy": // Kyverno
		for _, rule := range root.Find("spec.rules.generate") {
			add(rule.Text("kind"), target{isReplicated: true}, rule.Texts("name")...)
		}
	}
	return targets
}

func readTarget(k object.Key, root reference.Node) target {
	t := target{key: k, isACME: root.Has("spec.acme")}
	if reference.IsClusterScoped(k.Kind) {
		t.key.Namespace = ""
	}

	switch reference.FormatKind(k) {
	case "ConfigMap", "Secret":
		annotations := root.Get("metadata.annotations")
		t.isReplicated = isReplicated(annotations)
		isFilledLater := hasKeyLike(annotations, "secret-generator", "replicate-from", "/reflects", "inject", "service-account.name")
		if !isFilledLater {
			t.keys = slices.Concat(root.Get("data").Keys(), root.Get("binaryData").Keys(), root.Get("stringData").Keys())
		}
	case "Service":
		t.isHeadless = root.Text("spec.clusterIP") == "None"
		if root.Text("spec.type") != "ExternalName" {
			t.ports = readPorts(root.Find("spec.ports"))
		}
	case "Gateway.gateway.networking.k8s.io":
		t.ports = readPorts(root.Find("spec.listeners"))
	}
	return t
}

func readPorts(items []reference.Node) (ports []port) {
	for _, item := range items {
		p := port{item.Text("name"), item.Text("port")}
		if p.number == "" || content.IsVariable(p.name+p.number) {
			return nil
		}
		ports = append(ports, p)
	}
	return ports
}

func listMadeSecrets(k object.Key, root reference.Node) (targets []target) {
	names := reference.ListMadeSecrets(k, root)
	if len(names) == 0 {
		return nil
	}

	everywhere := reference.IsClusterScoped(k.Kind) || isReplicated(root.Get(secretAnnotations[k.Kind])) || isReplicated(root.Get("metadata.annotations"))
	for _, name := range names {
		targets = append(targets, target{key: api.Secret.Key(k.Namespace, name), keys: listMadeKeys(k, root), isReplicated: everywhere})
	}
	return targets
}

// listMadeKeys returns the keys of the Secret that is created from an object, if all are known.
func listMadeKeys(k object.Key, root reference.Node) []string {
	spec := root.Get("spec")
	switch k.Kind {
	case "SealedSecret":
		if !hasKeyLike(spec.Get("template.metadata.annotations"), "sealedsecrets.bitnami.com/patch") {
			return append(spec.Get("encryptedData").Keys(), spec.Get("template.data").Keys()...)
		}
	case "Certificate":
		if k.Group == "cert-manager.io" && !spec.Has("keystores") && !spec.Has("additionalOutputFormats") {
			return []string{"ca.crt", "tls.crt", "tls.key"}
		}
	case "ExternalSecret":
		return listExternalKeys(spec)
	}
	return nil
}

func listExternalKeys(spec reference.Node) []string {
	template := spec.Get("target.template")
	keys := template.Get("data").Keys()
	switch {
	case template.Has("templateFrom"), spec.Text("target.creationPolicy") == "Merge":
		return nil
	case len(keys) > 0 && template.Text("mergePolicy") != "Merge":
		return keys
	case spec.Has("dataFrom"):
		return nil
	}
	return append(keys, spec.Texts("data.secretKey")...)
}

func isReplicated(annotations reference.Node) bool {
	return hasKeyLike(annotations, "/reflection-auto-enabled", "/replicate-to", "kubed.appscode.com/sync")
}

func hasKeyLike(n reference.Node, parts ...string) bool {
	return slices.ContainsFunc(n.Keys(), func(key string) bool { return containsAny(key, parts...) })
}

// passiveGroups are suffixes of the API groups whose objects create nothing that
// listTargets does not know.
var passiveGroups = []string{
	".k8s.io", api.Group, "cert-manager.io", "external-secrets.io", "bitnami.com", "toolkit.fluxcd.io", "traefik.io", "traefik.containo.us",
	"route.openshift.io", "image.openshift.io", "cilium.io", "keda.sh", "networking.istio.io", "security.istio.io", "volsync.backube",
}

var passiveKinds = []string{"Application", "AppProject", "ServiceMonitor", "PodMonitor", "PrometheusRule", "Probe", "GrafanaDashboard", "DeploymentConfig"}

func isOperated(k object.Key) bool {
	if reference.IsSecretMaker(k) || !strings.Contains(k.Group, ".") || slices.Contains(passiveKinds, k.Kind) {
		return false
	}
	return k.Kind == "Gateway" || !slices.ContainsFunc(passiveGroups, func(suffix string) bool { return strings.HasSuffix(k.Group, suffix) })
}

// isPreinstalled reports whether clusters or controllers have an object from the start.
func isPreinstalled(k object.Key) bool {
	switch k.Kind {
	case "ServiceAccount":
		return slices.Contains([]string{"default", "builder", "deployer", "pipeline"}, k.Name)
	case "AppProject":
		return k.Name == "default"
	case "ConfigMap":
		return slices.Contains([]string{"kube-root-ca.crt", "openshift-service-ca.crt", "istio-ca-root-cert"}, k.Name)
	case "Service":
		return k.Name == "kubernetes" || k.Name == "kube-dns"
	case "Role", "ClusterRole":
		return strings.HasPrefix(k.Name, "system:") || k.Name == "extension-apiserver-authentication-reader" ||
			k.Kind == "ClusterRole" && slices.Contains([]string{"admin", "cluster-admin", "edit", "view"}, k.Name)
	}
	return false
}

func isSystemNamespace(name string) bool {
	return name == "default" || name == "flux-system" || strings.HasPrefix(name, "kube-") || strings.HasPrefix(name, "openshift")
}
