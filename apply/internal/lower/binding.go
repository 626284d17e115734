package lower

import (
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/internal/envvar"
)

const bindingPrefix, loginPrefix = "writ-binding-", "writ-login-"

// isBound reports whether a Dependency gives its consumer files or variables.
func isBound(d *api.Dependency) bool { return d.Spec.HasBindingFiles() || d.Spec.HasVariables() }

// bindConsumers gives each consumer its files and variables, and each provider the
// logins that it must accept.
func (c *compiler) bindConsumers() {
	logins := map[object.Key]map[string]string{} // by provider workload
	for o := range c.state.List(api.Group, api.OfferKind.Kind, "") {
		if offer := access.FindOffer(c.state, o.Namespace(), o.Name()); offer.Spec.Class != "" {
			logins[findProvider(offer)] = map[string]string{}
		}
	}

	for _, e := range c.edges {
		switch {
		case e.Spec.Target.Class != "":
			c.bindInstance(e.Dependency, logins)
		case isBound(e.Dependency):
			c.bindTarget(e.Dependency)
		}
	}
	for _, d := range c.closed {
		if isBound(d) && d.Spec.Target.Class == "" {
			c.bindTarget(d)
		}
	}

	for _, namespace := range c.listNamespaces() {
		for _, w := range c.workloads[namespace] {
			if logins[w.key] != nil {
				name := shorten(loginsPrefix + strings.ToLower(w.key.Kind) + "-" + w.key.Name)
				c.generateSecret(w.key, metav1.ObjectMeta{Namespace: namespace, Name: name}, logins[w.key])
				c.mountVolume(w.key, name, buildSecretSource(name), func(map[string]any) string { return api.ConsumersPath })
			}
		}
	}
}

// describeBinding returns false after reporting an error.
func (c *compiler) describeBinding(d *api.Dependency) (access.Binding, bool) {
	b, problems := access.DescribeBinding(c.state, d)
	c.reportClassProblems(keyOf(d), problems)

	if b.Unknown != "" && len(problems) == 0 && !c.predicts {
		c.report(keyOf(d), api.Problem{Code: api.CodeBinding, Path: ".spec.target", Message: "its binding needs a port, but " + b.Unknown, Hint: "write the port as a number"})
		return b, false
	}
	return b, len(problems) == 0
}

// bindInstance binds a consumer of a class, with a login of its own.
func (c *compiler) bindInstance(d *api.Dependency, logins map[object.Key]map[string]string) {
	b, ok := c.describeBinding(d)
	if !ok {
		return
	}

	offer := d.Status.Offer.OfferReference
	password := makePlaceholder("password", access.NameConsumer(d), d.Name, offer.Namespace, offer.Name, d.Annotations[api.AnnotationRotate])
	login := map[string]string{"username": "writ_" + hashText(password), "password": password}

	class := access.Find[api.ServiceClass](c.state, api.ServiceClassKind.Key("", d.Spec.Target.Class))
	if provider := findProvider(access.FindOffer(c.state, offer.Namespace, offer.Name)); class.Spec.Binding.Passwords {
		if !c.has(provider) || logins[provider] == nil {
			c.reject(keyOf(d), "put both in one release, or depend on the Service and share a Secret", "on Kubernetes, a provider in another release cannot issue a password")
			return
		}
		logins[provider][login["username"]] = password
	}

	files := map[string]string{}
	for name, v := range b.Files {
		// FillSecrets must find the placeholder, and its value needs no escaping.
		files[name] = strings.ReplaceAll(v.Fill(login), binding.Escape(password), password)
	}
	meta := buildBindingMeta(d)
	markOverlap(meta.Annotations, d, class)
	c.generateSecret(keyOf(d), meta, files)

	c.mountBinding(d, meta.Name, buildSecretSource(meta.Name))

	meta = buildBindingMeta(d)
	meta.Name = nameLoginSecret(d, password)
	if slices.ContainsFunc(slices.Collect(maps.Values(b.Variables)), binding.Value.HasCredential) {
		c.generateSecret(keyOf(d), meta, login)
	} else if strings.HasSuffix(d.Annotations[api.AnnotationRotate], api.RotateNow) {
		c.restartOnRotation(d) // a kubelet takes a minute to refresh files
	}
	c.setVariables(d, b.Variables, meta.Name)
}

// nameLoginSecret returns the Secret that a consumer's variables refer to. A container reads
// them once. So each login has a Secret of its own, which a canary can use before the old
// pods go, and a rollback finds unchanged. A Job would run again if the name changed.
func nameLoginSecret(d *api.Dependency, password string) string {
	if d.Spec.Consumer.Kind == api.Job.Kind {
		return shorten(loginPrefix + d.Name)
	}
	return shorten(loginPrefix + d.Name + "-" + hashText(password)[:8])
}

// bindTarget binds the consumer of a Service or a host. Pods read a login from its own
// Secret, so that need not exist yet, and Writ keeps no copy of it.
func (c *compiler) bindTarget(d *api.Dependency) {
	b, ok := c.describeBinding(d)
	if !ok {
		return
	}
	if d.Spec.Binding == nil {
		c.setVariables(d, b.Variables, "")
		return
	}

	fixed := map[string]string{}
	var items []any
	var composed []string
	for _, name := range slices.Sorted(maps.Keys(b.Files)) {
		switch v := b.Files[name]; {
		case !v.HasCredential():
			fixed[name] = v.Fill(nil)
		case v.FindKey() != "":
			items = append(items, map[string]any{"key": v.FindKey(), "path": name})
		default:
			composed = append(composed, name)
		}
	}
	if len(composed) > 0 && !d.Spec.HasVariables() {
		c.warn("the binding of %s has no file %s, because Kubernetes cannot compose files; put it in Secret %s and list it in the provider's keys, or use env",
			keyOf(d), strings.Join(composed, " or "), d.Spec.Binding.Secret)
	}

	meta := buildBindingMeta(d)
	c.generateSecret(keyOf(d), meta, fixed)

	secret := meta.Name
	sources := []any{map[string]any{"secret": map[string]any{"name": secret}}}
	if len(items) > 0 {
		sources = append(sources, map[string]any{"secret": map[string]any{"name": d.Spec.Binding.Secret, "items": items}})
	}
	c.mountBinding(d, secret, map[string]any{"projected": map[string]any{"sources": sources}})
	c.setVariables(d, b.Variables, d.Spec.Binding.Secret)
	if d.Spec.HasVariables() {
		c.restartOnRotation(d) // a container reads its variables once
	}
	c.recordLogin(d, b.Variables, secret)
}

// findProvider returns the workload behind an Offer.
func findProvider(offer *api.Offer) object.Key {
	for _, k := range api.Workloads {
		if w := offer.Spec.Backend.Workload; w != nil && w.Kind == k.Kind {
			return k.Key(offer.Namespace, w.Name)
		}
	}
	return object.Key{}
}

func buildBindingMeta(d *api.Dependency) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: d.Namespace, Name: shorten(bindingPrefix + d.Name), Annotations: map[string]string{AnnotationConsumer: access.NameConsumer(d)}}
}

func (c *compiler) generateSecret(cause object.Key, meta metav1.ObjectMeta, entries map[string]string) {
	generate(c, cause, api.Secret, &corev1.Secret{ObjectMeta: meta, StringData: entries})
	c.edit(api.Secret.Key(meta.Namespace, meta.Name), moveToTemplate)
}

func buildSecretSource(name string) map[string]any {
	return map[string]any{"secret": map[string]any{"secretName": name}}
}

func (c *compiler) mountBinding(d *api.Dependency, secret string, source map[string]any) {
	c.mountVolume(access.ConsumerKey(d), secret, source, func(container map[string]any) string {
		return path.Join(c.ensureBindingRoot(keyOf(d), container), access.NameBinding(d))
	})
}

// mountVolume mounts a volume, named after a Secret, in every container of a workload.
func (c *compiler) mountVolume(k object.Key, secret string, source map[string]any, locate func(container map[string]any) string) {
	_, at := api.PodTemplate(c.documents[c.index[k]].Object)
	volume := maps.Clone(source)
	volume["name"] = secret
	if strings.Contains(secret, ".") {
		volume["name"] = "writ-" + hashText(secret)
	}

	c.edit(k, func(tree map[string]any) {
		spec := descend(tree, at+".spec")
		appendItem(spec, "volumes", volume)
		for _, container := range listContainers(spec) {
			appendItem(container, "volumeMounts", map[string]any{"name": volume["name"], "mountPath": locate(container), "readOnly": true})
		}
	})
}

func listContainers(spec map[string]any) []map[string]any {
	return slices.Concat(listItems(spec, "initContainers"), listItems(spec, "containers"))
}

// ensureBindingRoot returns a container's directory of bindings, and sets the default.
func (c *compiler) ensureBindingRoot(dependency object.Key, container map[string]any) string {
	for _, variable := range listItems(container, "env") {
		if variable["name"] != api.BindingRootVariable {
			continue
		}
		root, _ := variable["value"].(string)
		if !path.IsAbs(root) || strings.Contains(root, "$(") {
			c.reject(dependency, "remove the variable, or give it such a value", "%s of container %v must be a literal absolute path", api.BindingRootVariable, container["name"])
		}
		return root
	}

	// The variable comes last, unless another variable refers to it.
	env, _ := container["env"].([]any)
	position := slices.IndexFunc(env, func(item any) bool {
		value := reference.Node{Value: item}.Text("value")
		return slices.Contains(envvar.ListReferences(value), api.BindingRootVariable)
	})
	if position < 0 {
		position = len(env)
	}

	root := map[string]any{"name": api.BindingRootVariable, "value": api.DefaultBindingRoot}
	container["env"] = slices.Insert(env, position, any(root))
	return api.DefaultBindingRoot
}

func appendItem(tree map[string]any, name string, item map[string]any) {
	list, _ := tree[name].([]any)
	tree[name] = append(list, item)
}

func listItems(tree map[string]any, name string) (items []map[string]any) {
	list, _ := tree[name].([]any)
	for _, v := range list {
		if item, ok := v.(map[string]any); ok {
			items = append(items, item)
		}
	}
	return items
}
