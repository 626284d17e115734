package api

import (
	"slices"
	"strings"
)

// ServiceName is a host name that may stand for a Service, in the form
// [PREFIX.]NAME[.NAMESPACE[.SUFFIX]].
type ServiceName struct {
	// Prefix names one of the Service's pods or ports.
	Prefix string
	// Name and Namespace identify the Service. Namespace is empty if the host name omits it.
	Name, Namespace string
	// Suffix is empty, or is the label "svc" and the domain that follows it.
	Suffix string
}

// ParseServiceName splits a host name, which may end with a dot. It reports false if the name
// has too many labels for a Service. Without a suffix, the name may also be a public host.
func ParseServiceName(host string) (ServiceName, bool) {
	labels := strings.Split(strings.TrimSuffix(host, "."), ".")
	if len(labels) == 1 {
		return ServiceName{Name: labels[0]}, labels[0] != ""
	}

	end := len(labels)
	if i := slices.Index(labels[2:], "svc"); i >= 0 {
		end = 2 + i
	} else if len(labels) > 3 {
		return ServiceName{}, false
	}

	return ServiceName{
		Prefix:    strings.Join(labels[:end-2], "."),
		Name:      labels[end-2],
		Namespace: labels[end-1],
		Suffix:    strings.Join(labels[end:], "."),
	}, true
}

// IsQualified reports whether the name is in the cluster's default domain, so that it cannot
// be a public host.
func (n ServiceName) IsQualified() bool {
	return n.Suffix == "svc" || n.Suffix == "svc.cluster.local"
}

// IsWholeService reports whether a pod would resolve the name to the Service itself, and not
// to one of its pods or to a Service of another cluster.
func (n ServiceName) IsWholeService() bool {
	return n.Prefix == "" && (n.Suffix == "" || n.IsQualified())
}

// String returns the host name without a final dot.
func (n ServiceName) String() string {
	parts := []string{n.Prefix, n.Name, n.Namespace, n.Suffix}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ".")
}
