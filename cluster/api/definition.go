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

// Definition is the kind by which others are defined. It is served beside
// Kinds: what it defines is not known before the server has it.
var Definition = Kind{
	Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition", Resource: "customresourcedefinitions", Singular: "customresourcedefinition",
	ShortNames: []string{"crd", "crds"}, Categories: []string{"api-extensions"}, Status: true,
	New: func() runtime.Object { return new(CustomResourceDefinition) },
}

// CustomResourceDefinition defines a custom resource type. Its schemas are stored as
// written.
type CustomResourceDefinition struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              DefinitionSpec   `json:"spec"`
	Status            DefinitionStatus `json:"status,omitempty,omitzero"`
}

// DefinitionSpec describes the names and versions of a custom resource.
type DefinitionSpec struct {
	Group string          `json:"group"`
	Names DefinitionNames `json:"names"`
	// Scope is Namespaced or Cluster.
	Scope                 string                `json:"scope"`
	Versions              []DefinitionVersion   `json:"versions"`
	Conversion            *DefinitionConversion `json:"conversion,omitempty"`
	PreserveUnknownFields bool                  `json:"preserveUnknownFields,omitempty"`
}

// DefinitionNames are the names of a kind.
type DefinitionNames struct {
	Plural     string   `json:"plural"`
	Singular   string   `json:"singular,omitempty"`
	ShortNames []string `json:"shortNames,omitempty"`
	Kind       string   `json:"kind"`
	ListKind   string   `json:"listKind,omitempty"`
	Categories []string `json:"categories,omitempty"`
}

// DefinitionVersion is one version of a kind.
type DefinitionVersion struct {
	Name                     string                  `json:"name"`
	Served                   bool                    `json:"served"`
	Storage                  bool                    `json:"storage"`
	Deprecated               bool                    `json:"deprecated,omitempty"`
	DeprecationWarning       *string                 `json:"deprecationWarning,omitempty"`
	Schema                   *DefinitionSchema       `json:"schema,omitempty"`
	Subresources             *DefinitionSubresources `json:"subresources,omitempty"`
	AdditionalPrinterColumns []DefinitionColumn      `json:"additionalPrinterColumns,omitempty"`
	SelectableFields         []DefinitionSelectable  `json:"selectableFields,omitempty"`
}

// DefinitionSchema holds the schema of a version.
type DefinitionSchema struct {
	OpenAPIV3Schema json.RawMessage `json:"openAPIV3Schema,omitempty"`
}

// DefinitionSubresources are the subresources of a version.
type DefinitionSubresources struct {
	Status *DefinitionStatusSubresource `json:"status,omitempty"`
	Scale  *DefinitionScale             `json:"scale,omitempty"`
}

// DefinitionStatusSubresource has no options.
type DefinitionStatusSubresource struct{}

// DefinitionScale configures the scale subresource with JSON paths such as
// .spec.replicas.
type DefinitionScale struct {
	SpecReplicasPath   string  `json:"specReplicasPath"`
	StatusReplicasPath string  `json:"statusReplicasPath"`
	LabelSelectorPath  *string `json:"labelSelectorPath,omitempty"`
}

// DefinitionColumn is a column that kubectl get shows.
type DefinitionColumn struct {
	Name        string `json:"name"`
	Type        string `json:"type"`
	Format      string `json:"format,omitempty"`
	Description string `json:"description,omitempty"`
	Priority    int32  `json:"priority,omitempty"`
	JSONPath    string `json:"jsonPath"`
}

// DefinitionSelectable is a field that field selectors may name.
type DefinitionSelectable struct {
	JSONPath string `json:"jsonPath"`
}

// DefinitionConversion configures conversion between versions.
type DefinitionConversion struct {
	Strategy string          `json:"strategy"`
	Webhook  json.RawMessage `json:"webhook,omitempty"`
}

// DefinitionStatus is written by the server.
type DefinitionStatus struct {
	Conditions         []metav1.Condition `json:"conditions,omitempty"`
	AcceptedNames      DefinitionNames    `json:"acceptedNames,omitempty,omitzero"`
	StoredVersions     []string           `json:"storedVersions,omitempty"`
	ObservedGeneration int64              `json:"observedGeneration,omitempty"`
}

// Defines returns the kind that a definition makes, in the version that is
// stored; false where none is.
func (d *CustomResourceDefinition) Defines() (Kind, bool) {
	return d.findKind(func(v DefinitionVersion) bool { return v.Storage })
}

// FindServed returns the kind in a served version. The empty version stands for
// the storage version or, if that is not served, the first one that is.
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

// DeepCopyObject copies through JSON.
func (d *CustomResourceDefinition) DeepCopyObject() runtime.Object { return copyJSON(d) }
