package lower

import (
	"fmt"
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

// binder gives pods their bindings.
type binder struct {
	*compiler
	workloads    *workloadIndex
	dependencies *edgeResolver
	// logins has the passwords that each provider workload must accept, by user.
	logins map[object.Key]map[string]string
}

// bindConsumers gives each consumer its files and variables, and each provider the
// logins that it must accept.
func (b *binder) bindConsumers() {
	for o := range b.state.List(api.Group, api.OfferKind.Kind, "") {
		if offer := access.FindOffer(b.state, o.Namespace(), o.Name()); offer.Spec.Class != "" {
			b.logins[findProvider(offer)] = map[string]string{}
		}
	}

	for _, e := range b.dependencies.edges {
		switch {
		case e.Spec.Target.Class != "":
			b.bindInstance(e.Dependency)
		case isBound(e.Dependency):
			b.bindTarget(e.Dependency)
		}
	}
	for _, d := range b.dependencies.closed {
		if isBound(d) && d.Spec.Target.Class == "" {
			b.bindTarget(d)
		}
	}

	for _, w := range b.workloads.list() {
		if b.logins[w.key] != nil {
			name := shorten(loginsPrefix + w.formatName())
			b.generateSecret(w.key, metav1.ObjectMeta{Namespace: w.key.Namespace, Name: name}, b.logins[w.key])
			b.mountVolume(w.key, name, buildSecretSource(name), func(map[string]any) string { return api.ConsumersPath })
		}
	}
}

// describeBinding returns false after reporting an error.
func (b *binder) describeBinding(d *api.Dependency) (access.Binding, bool) {
	bound, problems := access.DescribeBinding(b.state, d)
	b.reportClassProblems(keyOf(d), problems)

	if bound.Unknown != "" && len(problems) == 0 && !b.predicts {
		b.report(keyOf(d), api.Problem{Code: api.CodeBinding, Path: ".spec.target", Message: "its binding needs a port, but " + bound.Unknown, Hint: "write the port as a number"})
		return bound, false
	}
	return bound, len(problems) == 0
}

// bindInstance binds a consumer of a class, with a login of its own.
func (b *binder) bindInstance(d *api.Dependency) {
	bound, ok := b.describeBinding(d)
	if !ok {
		return
	}

	offer := d.Status.Offer.OfferReference
	password := makePlaceholder("password", access.NameConsumer(d), d.Name, offer.Namespace, offer.Name, d.Annotations[api.AnnotationRotate])
	login := map[string]string{"username": "writ_" + hashText(password), "password": password}

	class := access.Find[api.ServiceClass](b.state, api.ServiceClassKind.Key("", d.Spec.Target.Class))
	if provider := findProvider(access.FindOffer(b.state, offer.Namespace, offer.Name)); class.Spec.Binding.Passwords {
		if !b.has(provider) || b.logins[provider] == nil {
			b.reject(keyOf(d), "put both in one release, or depend on the Service and share a Secret", "on Kubernetes, a provider in another release cannot issue a password")
			return
		}
		b.logins[provider][login["username"]] = password
	}

	files := map[string]string{}
	for name, v := range bound.Files {
		// FillSecrets must find the placeholder, and its value needs no escaping.
		files[name] = strings.ReplaceAll(v.Fill(login), binding.Escape(password), password)
	}
	meta := buildBindingMeta(d)
	markOverlap(meta.Annotations, d, class)
	b.generateSecret(keyOf(d), meta, files)

	b.mountBinding(d, meta.Name, buildSecretSource(meta.Name))

	meta = buildBindingMeta(d)
	meta.Name = nameLoginSecret(d, password)
	if slices.ContainsFunc(slices.Collect(maps.Values(bound.Variables)), binding.Value.HasCredential) {
		b.generateSecret(keyOf(d), meta, login)
	} else if strings.HasSuffix(d.Annotations[api.AnnotationRotate], api.RotateNow) {
		b.restartOnRotation(d) // a kubelet takes a minute to refresh files
	}
	b.setVariables(d, bound.Variables, meta.Name)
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
func (b *binder) bindTarget(d *api.Dependency) {
	bound, ok := b.describeBinding(d)
	if !ok {
		return
	}
	if d.Spec.Binding == nil {
		b.setVariables(d, bound.Variables, "")
		return
	}

	fixed := map[string]string{}
	var items []any
	var composed []string
	for _, name := range slices.Sorted(maps.Keys(bound.Files)) {
		switch v := bound.Files[name]; {
		case !v.HasCredential():
			fixed[name] = v.Fill(nil)
		case v.FindKey() != "":
			items = append(items, map[string]any{"key": v.FindKey(), "path": name})
		default:
			composed = append(composed, name)
		}
	}
	if len(composed) > 0 && !d.Spec.HasVariables() {
		b.warn("the binding of %s has no file %s, because Kubernetes cannot compose files; put it in Secret %s and list it in the provider's keys, or use env",
			keyOf(d), strings.Join(composed, " or "), d.Spec.Binding.Secret)
	}

	meta := buildBindingMeta(d)
	b.generateSecret(keyOf(d), meta, fixed)

	sources := []any{map[string]any{"secret": map[string]any{"name": meta.Name}}}
	if len(items) > 0 {
		sources = append(sources, map[string]any{"secret": map[string]any{"name": d.Spec.Binding.Secret, "items": items}})
	}
	b.mountBinding(d, meta.Name, map[string]any{"projected": map[string]any{"sources": sources}})
	b.setVariables(d, bound.Variables, d.Spec.Binding.Secret)
	if d.Spec.HasVariables() {
		b.restartOnRotation(d) // a container reads its variables once
	}
	b.recordLogin(d, bound.Variables, meta.Name)
}

// findProvider returns the workload behind an Offer.
func findProvider(offer *api.Offer) object.Key {
	if w := offer.Spec.Backend.Workload; w != nil {
		return w.Key(offer.Namespace)
	}
	return object.Key{}
}

// FindBindingKey returns the key of the Secret that has the binding of a Dependency.
func FindBindingKey(d *api.Dependency) object.Key {
	return api.Secret.Key(d.Namespace, buildBindingMeta(d).Name)
}

func buildBindingMeta(d *api.Dependency) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: d.Namespace, Name: shorten(bindingPrefix + d.Name), Annotations: map[string]string{AnnotationConsumer: access.NameConsumer(d)}}
}

func (b *binder) generateSecret(cause object.Key, meta metav1.ObjectMeta, entries map[string]string) {
	generate(b.compiler, cause, api.Secret, &corev1.Secret{ObjectMeta: meta, StringData: entries})
	b.edit(api.Secret.Key(meta.Namespace, meta.Name), moveToTemplate)
}

func buildSecretSource(name string) map[string]any {
	return map[string]any{"secret": map[string]any{"secretName": name}}
}

func (b *binder) mountBinding(d *api.Dependency, secret string, source map[string]any) {
	b.mountVolume(access.ConsumerKey(d), secret, source, func(container map[string]any) string {
		return path.Join(b.ensureBindingRoot(keyOf(d), container), access.NameBinding(d))
	})
}

// mountVolume mounts a volume, named after a Secret, in every container of a workload.
func (b *binder) mountVolume(k object.Key, secret string, source map[string]any, locate func(container map[string]any) string) {
	_, at := api.PodTemplate(b.documents[b.index[k]].Object)
	volume := maps.Clone(source)
	volume["name"] = secret
	if strings.Contains(secret, ".") {
		volume["name"] = "writ-" + hashText(secret)
	}

	b.edit(k, func(tree map[string]any) {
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
func (b *binder) ensureBindingRoot(dependency object.Key, container map[string]any) string {
	for _, variable := range listItems(container, "env") {
		if variable["name"] != api.BindingRootVariable {
			continue
		}
		root, _ := variable["value"].(string)
		if !path.IsAbs(root) || strings.Contains(root, "$(") {
			b.reject(dependency, "remove the variable, or give it such a value", "%s of container %v must be a literal absolute path", api.BindingRootVariable, container["name"])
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

// setVariables puts a Dependency's variables before each container's own, which may refer
// to them. The kubelet fills in the credentials from secret.
func (b *binder) setVariables(d *api.Dependency, variables map[string]binding.Value, secret string) {
	if len(variables) == 0 {
		return
	}

	consumer := access.ConsumerKey(d)
	_, at := api.PodTemplate(b.documents[b.index[consumer]].Object)
	b.edit(consumer, func(tree map[string]any) {
		for _, container := range listContainers(descend(tree, at+".spec")) {
			own, _ := container["env"].([]any)
			container["env"] = append(buildVariables(d, variables, secret), own...)
		}
	})
}

// restartOnRotation makes a new value of a Dependency's rotate a change of its consumer's pods.
func (b *binder) restartOnRotation(d *api.Dependency) {
	request := d.Annotations[api.AnnotationRotate]
	if request == "" || d.Spec.Consumer.Kind == api.Job.Kind {
		return
	}

	consumer := access.ConsumerKey(d)
	_, at := api.PodTemplate(b.documents[b.index[consumer]].Object)
	b.edit(consumer, func(tree map[string]any) {
		annotations := descend(tree, at+".metadata.annotations")
		earlier, _ := annotations[api.AnnotationRestarted].(string)
		annotations[api.AnnotationRestarted] = hashText(earlier + d.Name + "=" + request)
	})
}

// buildVariables returns entries of a container's env. Text with a credential in it refers
// to a variable that holds only the credential.
func buildVariables(d *api.Dependency, variables map[string]binding.Value, secret string) []any {
	fromSecret := func(name, key string) map[string]any {
		return map[string]any{"name": name, "valueFrom": map[string]any{"secretKeyRef": map[string]any{"name": secret, "key": key}}}
	}

	var credentials, declared []any
	isAdded := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if key := variables[name].FindKey(); key != "" {
			declared = append(declared, fromSecret(name, key))
			continue
		}

		var text strings.Builder
		for _, part := range variables[name] {
			if part.Key == "" {
				text.WriteString(envvar.Escape(part.Text))
				continue
			}

			credential := nameCredential(d, part.Key)
			text.WriteString("$(" + credential + ")")
			if !isAdded[credential] {
				isAdded[credential] = true
				credentials = append(credentials, fromSecret(credential, part.Key))
			}
		}
		declared = append(declared, map[string]any{"name": name, "value": text.String()})
	}
	return append(credentials, declared...)
}

// nameCredential returns the variable for one key of a Dependency's login.
func nameCredential(d *api.Dependency, key string) string {
	word := strings.NewReplacer("-", "_", ".", "_").Replace(strings.ToUpper(key))
	return fmt.Sprintf("WRIT_%s_%.8s", word, strings.ToUpper(hashText(d.Name+"/"+key)))
}
