package pod

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/envvar"
)

// environment is a container's variables, in the order of definition.
type environment struct {
	names  []string
	values map[string]string
}

func (e *environment) set(name, value string) {
	if _, ok := e.values[name]; !ok {
		e.names = append(e.names, name)
	}
	e.values[name] = value
}

// list returns NAME=value.
func (e *environment) list() []string {
	out := make([]string, len(e.names))
	for i, n := range e.names {
		out[i] = n + "=" + e.values[n]
	}
	return out
}

func (e *environment) expandAll(list []string) []string {
	out := slices.Clone(list)
	for i := range out {
		out[i] = expand(out[i], e.values)
	}
	return out
}

// environment resolves a container's envFrom, the variables of its bindings, and its env.
func (w *Worker) environment(ctx context.Context, spec *corev1.Container) (*environment, error) {
	e := &environment{values: map[string]string{}}
	for _, link := range w.listServiceLinks() {
		e.setServiceLink(link)
	}

	bound, err := w.readVariables()
	if err != nil {
		return nil, err
	}
	return e, w.resolveVariables(ctx, e, spec, bound)
}

// resolveVariables adds a container's variables to e. bound has the variables of its bindings.
func (w *Worker) resolveVariables(ctx context.Context, e *environment, spec *corev1.Container, bound map[string]string) error {
	for _, from := range spec.EnvFrom {
		values, err := w.envFrom(ctx, from)
		if err != nil {
			return err
		}
		for _, name := range sortedKeys(values) {
			e.set(from.Prefix+name, values[name])
		}
	}

	for _, name := range sortedKeys(bound) {
		e.set(name, bound[name])
	}

	// The default is set before env, so that its entries can refer to it.
	hasOwnRoot := slices.ContainsFunc(spec.Env, func(v corev1.EnvVar) bool { return v.Name == api.BindingRootVariable })
	if w.hasBindings() && !hasOwnRoot && e.values[api.BindingRootVariable] == "" {
		e.set(api.BindingRootVariable, api.DefaultBindingRoot)
	}

	for _, v := range spec.Env {
		value := expand(v.Value, e.values)
		if v.ValueFrom != nil {
			var ok bool
			var err error
			if value, ok, err = w.valueFrom(ctx, v.ValueFrom, spec.Name); err != nil {
				return fmt.Errorf("variable %s: %w", v.Name, err)
			}
			if !ok {
				continue
			}
		}
		e.set(v.Name, value)
	}
	return nil
}

func (w *Worker) envFrom(ctx context.Context, from corev1.EnvFromSource) (map[string]string, error) {
	switch {
	case from.ConfigMapRef != nil:
		return w.configData(ctx, from.ConfigMapRef.Name, valueOf(from.ConfigMapRef.Optional))
	case from.SecretRef != nil:
		return w.secretData(ctx, from.SecretRef.Name, valueOf(from.SecretRef.Optional))
	}
	return nil, errors.New("envFrom has no source")
}

// valueFrom returns false for an optional value that is absent.
func (w *Worker) valueFrom(ctx context.Context, from *corev1.EnvVarSource, container string) (string, bool, error) {
	var data map[string]string
	var key, what string
	var opt bool
	var err error
	switch {
	case from.FieldRef != nil:
		v, err := w.field(from.FieldRef.FieldPath)
		return v, err == nil, err
	case from.ResourceFieldRef != nil:
		v, err := w.readResource(from.ResourceFieldRef, container)
		return v, err == nil, err
	case from.ConfigMapKeyRef != nil:
		r := from.ConfigMapKeyRef
		key, what, opt = r.Key, "configmap "+r.Name, valueOf(r.Optional)
		data, err = w.configData(ctx, r.Name, opt)
	case from.SecretKeyRef != nil:
		r := from.SecretKeyRef
		key, what, opt = r.Key, "secret "+r.Name, valueOf(r.Optional)
		data, err = w.secretData(ctx, r.Name, opt)
	default:
		return "", false, errors.New("this source is not supported")
	}
	if err != nil {
		return "", false, err
	}
	v, ok := data[key]
	if !ok && !opt {
		return "", false, fmt.Errorf("%s has no key %q", what, key)
	}
	return v, ok, nil
}

// valueOf returns the value of an optional field, or the zero value.
func valueOf[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}

// hideExpansion shows a command in a message as it was written, since its variables may
// come from a Secret. A runtime may have quoted it.
func hideExpansion(message string, written, expanded []string) string {
	for i, word := range expanded[:min(len(expanded), len(written))] {
		if word != written[i] && word != "" {
			message = strings.NewReplacer(strconv.Quote(word), strconv.Quote(written[i]), word, written[i]).Replace(message)
		}
	}
	return message
}

// expandStrictly is expand, but an undefined or empty variable is an error.
func (e *environment) expandStrictly(s string) (expanded string, err error) {
	expanded = envvar.Expand(s, func(name string) (string, bool) {
		if e.values[name] == "" {
			err = fmt.Errorf("variable %s has no value; set it in env", name)
		}
		return e.values[name], true
	})
	return expanded, err
}

// expand replaces $(NAME) by the variable's value. What is not defined stays
// as it is, and $$ is a dollar sign, as in Kubernetes.
func expand(s string, values map[string]string) string {
	return envvar.Expand(s, func(name string) (string, bool) {
		value, defined := values[name]
		return value, defined
	})
}

func sortedKeys(m map[string]string) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
