package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// ErrUnknownName means that no pod or workload has a bare name.
var ErrUnknownName = errors.New("not found")

var errAmbiguousName = errors.New("is ambiguous")

// FindWorkload returns the object that KIND/NAME names, or the pod or workload with a bare name.
// A pod's exact name comes first. The error for an ambiguous or unknown name lists the choices.
func FindWorkload(ctx context.Context, c api.Client, namespace, target string) (object.Object, error) {
	kind, name, err := parseLogTarget(target)
	if err != nil {
		return object.Object{}, err
	}
	o, err := c.Get(ctx, kind.Key(namespace, name))
	if strings.Contains(target, "/") || !isAbsentOrHidden(err) {
		return o, err
	}

	var hidden error
	if apierrors.IsForbidden(err) {
		hidden = err
	}
	var matches []object.Key
	for _, kind := range api.Workloads {
		match, err := c.Get(ctx, kind.Key(namespace, name))
		if err == nil {
			o = match
			matches = append(matches, match.Key())
		} else if !isAbsentOrHidden(err) {
			return object.Object{}, err
		}
	}

	switch {
	case len(matches) == 1:
		return o, nil
	case len(matches) > 1:
		return object.Object{}, fmt.Errorf("the name %q %w; choose one of %s", name, errAmbiguousName, formatWorkloads(matches))
	case hidden != nil:
		return object.Object{}, hidden
	}
	return object.Object{}, fmt.Errorf("pod or workload %q %w in namespace %s; %s", name, ErrUnknownName, namespace, describeWorkloads(ctx, c, namespace))
}

func isAbsentOrHidden(err error) bool { return apierrors.IsNotFound(err) || apierrors.IsForbidden(err) }

func describeWorkloads(ctx context.Context, c api.Client, namespace string) string {
	keys, err := listWorkloads(ctx, c, namespace)
	switch {
	case err != nil:
		return fmt.Sprintf("its workloads cannot be listed: %v", err)
	case len(keys) == 0:
		return "it has no workloads, so check -n"
	}
	return "its workloads are " + formatWorkloads(keys)
}

// listWorkloads returns the workloads of a namespace that no other workload controls.
func listWorkloads(ctx context.Context, c api.Client, namespace string) (keys []object.Key, _ error) {
	for _, kind := range api.Workloads {
		list, err := c.List(ctx, kind, api.ListOptions{Namespace: namespace})
		if err != nil {
			return nil, err
		}

		for _, o := range list.Items {
			owner := o.Controller()
			if owner == nil || !slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Kind == owner.Kind }) {
				keys = append(keys, o.Key())
			}
		}
	}
	return keys, nil
}

// FormatWorkload returns the KIND/NAME that FindWorkload accepts.
func FormatWorkload(k object.Key) string { return strings.ToLower(k.Kind) + "/" + k.Name }

func formatWorkloads(keys []object.Key) string {
	var targets []string
	for _, k := range keys {
		targets = append(targets, FormatWorkload(k))
	}
	return strings.Join(targets, ", ")
}
