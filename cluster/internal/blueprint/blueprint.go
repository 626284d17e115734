// Package blueprint replaces the placeholders of a Blueprint. A placeholder stands
// for a whole value, and what replaces it is never read again, so nothing is computed.
package blueprint

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/structural"
)

// Values are what placeholders stand for.
type Values struct {
	Namespace, Name string
	// Param returns a parameter, a JSON value, or nil if it is not set.
	Param func(name string) any
	// Generate returns the secret of a label, the same one each time.
	Generate func(label string) string
	// Live returns an object of the instance if it exists. It may be nil.
	Live func(object.Key) (object.Object, bool)
	// Image chooses the server's image. If it is nil, the default is used.
	Image func(ImageField) string

	// liveObject is the result of Live for the object that is being expanded.
	liveObject object.Object
}

// ImageField describes a placeholder $image.
type ImageField struct {
	// Default is its argument, and Live is what the instance has in its place. Either may be empty.
	Default, Live string
	// LiveObject holds Live.
	LiveObject object.Object
}

// Expand returns a Blueprint's objects in the order in which they are created.
func Expand(b *api.Blueprint, v Values) ([]object.Object, *api.Problem) {
	var objects []object.Object
	has := func(k object.Key) bool {
		return slices.ContainsFunc(objects, func(o object.Object) bool { return o.Key() == k })
	}
	for i, raw := range b.Spec.Objects {
		o, err := ExpandObject(raw.Raw, v)
		if err == nil {
			err = validateKind(o, b.Spec.Operator != nil)
		}
		if err == nil && has(o.Key()) {
			err = fmt.Errorf("an earlier %s has the same name", o.Kind())
		}
		if err != nil {
			return nil, &api.Problem{Code: api.CodeClosure, Path: api.IndexPath(".spec.objects", i), Message: err.Error()}
		}
		objects = append(objects, o)
	}

	if b.Spec.Operator != nil {
		if !slices.ContainsFunc(objects, IsCustom) {
			return nil, &api.Problem{Code: api.CodeClosure, Path: ".spec.objects", Message: "must include a custom resource for the operator"}
		}
		return objects, nil
	}
	if !has(api.Service.Key(v.Namespace, v.Name)) || !has(api.OfferKind.Key(v.Namespace, v.Name)) {
		return nil, &api.Problem{Code: api.CodeClosure, Path: ".spec.objects", Message: `must include a Service and an Offer named {"$name": ""}`}
	}
	slices.SortStableFunc(objects, func(a, b object.Object) int { return findKind(a) - findKind(b) })
	return objects, nil
}

// kinds are those that a Blueprint can create, in order. None gives rights in the API.
var kinds = []api.Kind{
	api.ServiceAccount, api.Secret, api.ConfigMap, api.PersistentVolumeClaim, api.NetworkPolicy, api.DisruptionBudget,
	api.Service, api.OfferKind, api.DependencyKind, api.Deployment, api.StatefulSet, api.CronJob, api.MonitorKind,
}

func findKind(o object.Object) int {
	return slices.IndexFunc(kinds, func(k api.Kind) bool { return k.Is(o) })
}

// ExpandObject fills in one of a Blueprint's objects.
func ExpandObject(raw []byte, v Values) (object.Object, error) {
	value, err := object.Unmarshal(raw)
	if err != nil {
		return object.Object{}, err
	}
	tree, _ := value.(map[string]any)
	metadata, _ := tree["metadata"].(map[string]any)
	if name, _ := metadata["name"].(map[string]any); name["$name"] == nil || metadata["namespace"] != nil {
		return object.Object{}, errors.New(`metadata must have a name of the form {"$name": suffix}, and no namespace`)
	}
	if !bytes.Contains(raw, []byte(oneOf)) && !bytes.Contains(raw, []byte(image)) {
		v.Live = nil
	}
	if tree["kind"] != api.Secret.Kind {
		v.Generate = nil
	}
	if _, err := replacePlaceholders(metadata, nil, v); err != nil {
		return object.Object{}, err
	}
	metadata["namespace"] = v.Namespace

	delete(tree, "metadata")
	var live map[string]any
	v.liveObject = readLive(tree, metadata, v)
	if !v.liveObject.IsZero() {
		live = v.liveObject.Tree()
	}
	if _, err := replacePlaceholders(tree, live, v); err != nil {
		return object.Object{}, err
	}
	tree["metadata"] = metadata
	return object.FromTree(tree)
}

// readLive returns the live object that a template stands for, or the zero Object.
func readLive(tree, metadata map[string]any, v Values) object.Object {
	head, err := object.FromTree(map[string]any{"apiVersion": tree["apiVersion"], "kind": tree["kind"], "metadata": metadata})
	if err != nil || v.Live == nil {
		return object.Object{}
	}

	live, _ := v.Live(head.Key())
	return live
}

// FillName puts an instance's name into a field of a Blueprint's spec.operator.
func FillName(text, instance string) string { return strings.ReplaceAll(text, "${name}", instance) }

// IsCustom reports whether o is of a kind that only a CRD can define.
func IsCustom(o object.Object) bool {
	group := o.Group()
	return strings.Contains(group, ".") && group != api.Group && !strings.HasSuffix(group, ".k8s.io")
}

func validateKind(o object.Object, hasOperator bool) error {
	switch {
	case hasOperator && (api.Secret.Is(o) || api.OfferKind.Is(o)):
		return fmt.Errorf("a Blueprint with an operator cannot create a %s", o.Kind())
	case findKind(o) >= 0, hasOperator && IsCustom(o):
		return nil
	case IsCustom(o):
		return fmt.Errorf("a Blueprint needs spec.operator to create %s %s", o.APIVersion(), o.Kind())
	}

	var names []string
	for _, k := range kinds {
		names = append(names, k.Kind)
	}
	return fmt.Errorf("a Blueprint cannot create %s %s, only %s", o.APIVersion(), o.Kind(), strings.Join(names, ", "))
}

// replacePlaceholders changes a JSON value in place. live is what the instance has there.
func replacePlaceholders(value, live any, v Values) (_ any, err error) {
	switch value := value.(type) {
	case []any:
		items, _ := live.([]any)
		items = append(items, make([]any, len(value))...)
		for i := range value {
			if value[i], err = replacePlaceholders(value[i], items[i], v); err != nil {
				return nil, err
			}
		}
	case map[string]any:
		if choices, ok := value[oneOf]; ok && len(value) == 1 {
			return chooseValue(choices, live)
		}
		if argument, ok := value[image]; ok && len(value) == 1 {
			return chooseImage(argument, live, v)
		}

		fields, _ := live.(map[string]any)
		for _, key := range slices.Sorted(maps.Keys(value)) {
			if argument, isText := value[key].(string); strings.HasPrefix(key, "$") {
				if !isText || len(value) > 1 {
					return nil, fmt.Errorf("the placeholder %s must have a string, and no other field beside it", key)
				}
				return resolvePlaceholder(key, argument, v)
			}

			wasSet := value[key] != nil
			if value[key], err = replacePlaceholders(value[key], fields[key], v); err != nil {
				return nil, err
			}
			if wasSet && value[key] == nil {
				delete(value, key)
			}
		}
	}
	return value, nil
}

const oneOf, image = "$oneOf", "$image"

// chooseImage returns nil if neither the instance nor the Blueprint names an image.
func chooseImage(argument, live any, v Values) (any, error) {
	argument, err := replacePlaceholders(argument, live, v)
	if err != nil {
		return nil, err
	}
	chosen, isText := argument.(string)
	if !isText {
		return nil, errors.New("the placeholder " + image + " must have the default image")
	}

	if v.Image != nil {
		current, _ := live.(string)
		chosen = v.Image(ImageField{Default: chosen, Live: current, LiveObject: v.liveObject})
	}
	if chosen == "" {
		return nil, nil
	}
	return chosen, nil
}

// formatText returns a parameter in the form that an environment variable can hold.
func formatText(value any) string {
	switch value := value.(type) {
	case string:
		return value
	case []any:
		items := make([]string, len(value))
		for i, item := range value {
			items[i] = formatText(item)
		}
		return strings.Join(items, ",")
	}

	text, _ := object.Marshal(value) // it was decoded from JSON
	return string(text)
}

// chooseValue returns the live value if it is among the choices, and otherwise the first.
func chooseValue(choices, live any) (any, error) {
	list, _ := choices.([]any)
	isOther := func(choice any) bool {
		_, isText := choice.(string)
		return !isText
	}
	if len(list) == 0 || slices.ContainsFunc(list, isOther) {
		return nil, errors.New("the placeholder " + oneOf + " must have a list of strings")
	}

	if !isOther(live) && slices.Contains(list, live) {
		return live, nil
	}
	return list[0], nil
}

func resolvePlaceholder(name, argument string, v Values) (any, error) {
	switch name {
	case "$name":
		return strings.TrimSuffix(v.Name+"-"+argument, "-"), nil
	case "$param":
		if value := v.Param(argument); value != nil {
			return value, nil
		}
		return nil, fmt.Errorf("the parameter %q is not set and has no default", argument)
	case "$text":
		value, err := resolvePlaceholder("$param", argument, v)
		return formatText(value), err
	case "$generate":
		if v.Generate == nil {
			return nil, errors.New("$generate is allowed only in a Secret")
		}
		return v.Generate(argument), nil
	}
	return nil, fmt.Errorf("unknown placeholder %s; use $name, $param, $text, $image, $generate or $oneOf", name)
}

// ParseParams returns the schema of a class's parameters. Without one it takes none.
func ParseParams(class *api.ServiceClass) (*structural.Schema, []api.Problem) {
	const at = ".spec.params"
	tree := map[string]any{"type": "object", "properties": map[string]any{}}
	if raw := class.Spec.Params; raw != nil {
		value, _ := object.Unmarshal(raw.Raw)
		if tree, _ = value.(map[string]any); tree["type"] != "object" || strings.Contains(string(raw.Raw), `"x-kubernetes-validations"`) {
			return nil, []api.Problem{{Code: api.CodeInvalid, Path: at, Message: "must be a schema of type object, without CEL rules"}}
		}
	}
	return structural.Parse(tree, at, nil)
}
