package api

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/writ-dev/writ/cluster/object"
)

// Definition is the kind of CustomResourceDefinitions (CRDs). It is served, but is not
// in [Kinds], and neither are the custom kinds that CRDs define.
var Definition = Kind{
	Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition", Resource: "customresourcedefinitions", Singular: "customresourcedefinition",
	ShortNames: []string{"crd", "crds"}, Categories: []string{"api-extensions"}, Status: true,
	New: func() runtime.Object { return new(CustomResourceDefinition) },
}

// CustomResourceDefinition defines a custom resource type. Its schemas are stored as
// written. It is cluster-scoped and written by an administrator.
type CustomResourceDefinition struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	// Spec describes the custom resource.
	Spec DefinitionSpec `json:"spec"`
	// Status is the observed state. The API server writes it.
	Status DefinitionStatus `json:"status,omitzero"`
}

// DefinitionSpec describes the names and versions of a custom resource.
type DefinitionSpec struct {
	// Group is the API group of the custom resource, such as example.com.
	Group string `json:"group"`
	// Names holds the resource and kind names of the custom resource.
	Names DefinitionNames `json:"names"`
	// Scope is "Namespaced" or "Cluster".
	Scope string `json:"scope"`
	// Versions lists the API versions of the custom resource.
	Versions []DefinitionVersion `json:"versions"`
	// Conversion configures conversion between the versions.
	Conversion *DefinitionConversion `json:"conversion,omitempty"`
	// PreserveUnknownFields must be false, which is the default. Set
	// x-kubernetes-preserve-unknown-fields in the schema instead.
	PreserveUnknownFields bool `json:"preserveUnknownFields,omitempty"`
}

// DefinitionNames holds the names of a custom resource.
type DefinitionNames struct {
	// Plural is the lower-case plural name of the resource, as used in URLs.
	Plural string `json:"plural"`
	// Singular is the lower-case singular name of the resource. It defaults to the
	// kind in lower case.
	Singular string `json:"singular,omitempty"`
	// ShortNames lists abbreviations of the resource name for clients such as kubectl.
	ShortNames []string `json:"shortNames,omitempty"`
	// Kind is the kind of the custom resource, in CamelCase.
	Kind string `json:"kind"`
	// ListKind is the kind of a list of the custom resource. It defaults to the kind
	// followed by "List".
	ListKind string `json:"listKind,omitempty"`
	// Categories lists the groups of resources that the custom resource belongs to,
	// such as "all".
	Categories []string `json:"categories,omitempty"`
}

// DefinitionVersion is one API version of a custom resource.
type DefinitionVersion struct {
	// Name is the name of the version, such as v1 or v1beta1.
	Name string `json:"name"`
	// Served is true if the API serves this version.
	Served bool `json:"served"`
	// Storage is true if objects are stored in this version. Exactly one version must
	// set it.
	Storage bool `json:"storage"`
	// Deprecated marks the version as deprecated. The default is false.
	Deprecated bool `json:"deprecated,omitempty"`
	// DeprecationWarning replaces the default warning for a deprecated version.
	DeprecationWarning *string `json:"deprecationWarning,omitempty"`
	// Schema is the schema that objects of this version are validated against.
	Schema *DefinitionSchema `json:"schema,omitempty"`
	// Subresources lists the subresources of this version. By default there are none.
	Subresources *DefinitionSubresources `json:"subresources,omitempty"`
	// AdditionalPrinterColumns lists additional columns for kubectl get.
	AdditionalPrinterColumns []DefinitionColumn `json:"additionalPrinterColumns,omitempty"`
	// SelectableFields lists the fields that field selectors may use.
	SelectableFields []DefinitionSelectable `json:"selectableFields,omitempty"`
}

// DefinitionSchema holds the schema of a version.
type DefinitionSchema struct {
	// OpenAPIV3Schema is the OpenAPI v3 schema of the custom resource.
	OpenAPIV3Schema json.RawMessage `json:"openAPIV3Schema,omitempty"`
}

// DefinitionSubresources lists the subresources of a version.
type DefinitionSubresources struct {
	// Status enables the status subresource if it is set.
	Status *DefinitionStatusSubresource `json:"status,omitempty"`
	// Scale enables the scale subresource if it is set.
	Scale *DefinitionScale `json:"scale,omitempty"`
}

// DefinitionStatusSubresource enables the status subresource. It has no options.
type DefinitionStatusSubresource struct{}

// DefinitionScale configures the scale subresource with JSON paths such as
// .spec.replicas.
type DefinitionScale struct {
	// SpecReplicasPath is the JSON path of the desired number of replicas, such as
	// .spec.replicas.
	SpecReplicasPath string `json:"specReplicasPath"`
	// StatusReplicasPath is the JSON path of the observed number of replicas, such as
	// .status.replicas.
	StatusReplicasPath string `json:"statusReplicasPath"`
	// LabelSelectorPath is the JSON path of the label selector in string form, such as
	// .status.selector. Optional.
	LabelSelectorPath *string `json:"labelSelectorPath,omitempty"`
}

// DefinitionColumn is a column that kubectl get shows.
type DefinitionColumn struct {
	// Name is the heading of the column.
	Name string `json:"name"`
	// Type is the type of the column's values: "integer", "number", "string",
	// "boolean" or "date".
	Type string `json:"type"`
	// Format is an optional OpenAPI format that refines the type.
	Format string `json:"format,omitempty"`
	// Description is a human-readable description of the column.
	Description string `json:"description,omitempty"`
	// Priority is 0 (the default) for a column that is always shown. Columns with a
	// higher value are shown only in wide output.
	Priority int32 `json:"priority,omitempty"`
	// JSONPath is the JSON path of the column's value in each object.
	JSONPath string `json:"jsonPath"`
}

// DefinitionSelectable is a field that field selectors may name.
type DefinitionSelectable struct {
	// JSONPath is the JSON path of the field, such as .spec.color.
	JSONPath string `json:"jsonPath"`
}

// DefinitionConversion configures conversion between versions.
type DefinitionConversion struct {
	// Strategy is "None", which changes only the apiVersion, or "Webhook", which
	// Writ's server does not support.
	Strategy string `json:"strategy"`
	// Webhook configures the conversion webhook of the "Webhook" strategy.
	Webhook json.RawMessage `json:"webhook,omitempty"`
}

// DefinitionStatus is the observed state of a CRD. The API server writes it.
type DefinitionStatus struct {
	// Conditions describe the state of the CRD, such as Established and NamesAccepted.
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// AcceptedNames holds the names under which the custom resource is served.
	AcceptedNames DefinitionNames `json:"acceptedNames,omitzero"`
	// StoredVersions lists the versions in which objects have been stored.
	StoredVersions []string `json:"storedVersions,omitempty"`
	// ObservedGeneration is the generation of the CRD that the status describes.
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
}

// Defines returns the kind that the CRD defines, in its storage version. It returns
// false if the CRD has no storage version.
func (d *CustomResourceDefinition) Defines() (Kind, bool) {
	return d.findKind(func(v DefinitionVersion) bool { return v.Storage })
}

// FindServed returns the kind that the CRD defines in the given version, or false if
// that version is not served. An empty version selects the storage version or, if that
// is not served, the first served version.
func (d *CustomResourceDefinition) FindServed(version string) (Kind, bool) {
	if k, ok := d.findKind(func(v DefinitionVersion) bool { return v.Served && v.Storage && version == "" }); ok {
		return k, true
	}
	return d.findKind(func(v DefinitionVersion) bool { return v.Served && (version == "" || v.Name == version) })
}

func (d *CustomResourceDefinition) findKind(match func(DefinitionVersion) bool) (Kind, bool) {
	i := slices.IndexFunc(d.Spec.Versions, match)
	if i < 0 {
		return Kind{}, false
	}
	v, names := d.Spec.Versions[i], d.Spec.Names
	k := Kind{
		Group: d.Spec.Group, Version: v.Name, Kind: names.Kind, Resource: names.Plural, Singular: cmp.Or(names.Singular, strings.ToLower(names.Kind)),
		ShortNames: names.ShortNames, Categories: names.Categories, Namespaced: d.Spec.Scope == "Namespaced", Custom: true,
		New: func() runtime.Object { return new(unstructured.Unstructured) },
	}
	if s := v.Subresources; s != nil {
		k.Status, k.Scale = s.Status != nil, s.Scale != nil
	}
	k.Schema = sync.OnceValue(func() map[string]any {
		if v.Schema == nil {
			return nil
		}
		tree, err := object.Unmarshal(v.Schema.OpenAPIV3Schema)
		if err != nil {
			return nil // then nothing is known of its fields
		}
		m, _ := tree.(map[string]any)
		return m
	})
	return k, true
}

// DeepCopyObject implements [runtime.Object].
func (d *CustomResourceDefinition) DeepCopyObject() runtime.Object { return copyJSON(d) }
