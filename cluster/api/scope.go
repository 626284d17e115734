package api

import "github.com/writ-dev/writ/cluster/object"

// FieldRefersTo is a field selector of Writ's server that finds the objects of all namespaces
// which refer to one scope, as in "refersTo=shop". It selects:
//
//   - the Releases that are stored in the scope, or list one of its objects;
//   - the Dependencies of other namespaces whose target or recorded consent is in the scope;
//   - the ExternalName Services of other namespaces that stand for a Service in the scope.
//
// A Dependency that still waits for any instance refers to [ClusterScope].
const FieldRefersTo = "refersTo"

// ClusterScope is the scope of the objects that belong to no namespace.
const ClusterScope = "*"

// FindScope returns the namespace that an object is in or defines, or else [ClusterScope].
func FindScope(k object.Key) string {
	switch {
	case k.Namespace != "":
		return k.Namespace
	case k == Namespace.Key("", k.Name):
		return k.Name
	}
	return ClusterScope
}
