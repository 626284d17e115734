package lower

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
	"github.com/writ-dev/writ/internal/envvar"
)

// setVariables puts a Dependency's variables before each container's own, which may refer
// to them. The kubelet fills in the credentials from secret.
func (c *compiler) setVariables(d *api.Dependency, variables map[string]binding.Value, secret string) {
	if len(variables) == 0 {
		return
	}

	consumer := access.ConsumerKey(d)
	_, at := api.PodTemplate(c.documents[c.index[consumer]].Object)
	c.edit(consumer, func(tree map[string]any) {
		for _, container := range listContainers(descend(tree, at+".spec")) {
			own, _ := container["env"].([]any)
			container["env"] = append(buildVariables(d, variables, secret), own...)
		}
	})
}

// restartOnRotation makes a new value of a Dependency's rotate a change of its consumer's pods.
func (c *compiler) restartOnRotation(d *api.Dependency) {
	request := d.Annotations[api.AnnotationRotate]
	if request == "" || d.Spec.Consumer.Kind == api.Job.Kind {
		return
	}

	consumer := access.ConsumerKey(d)
	_, at := api.PodTemplate(c.documents[c.index[consumer]].Object)
	c.edit(consumer, func(tree map[string]any) {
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
