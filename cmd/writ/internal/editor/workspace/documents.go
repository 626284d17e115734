package workspace

import (
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/editor/dataflow"
)

// libraryDocuments has the fields of documents, with the definitions that may render them.
var libraryDocuments = []struct {
	name   string
	kind   api.Kind
	owners []string
}{
	{"deployment", api.Deployment, []string{"#App", "#Worker"}},
	{"statefulSet", api.StatefulSet, []string{"#StatefulApp"}},
	{"job", api.Job, []string{"#Job"}},
	{"cronJob", api.CronJob, []string{"#CronJob", "#Step"}},
	{"workflow", api.WorkflowKind, []string{"#Workflow"}},
	{"service", api.Service, []string{"#Server", "#Service"}},
	{"publicService", api.Service, []string{"#Server", "#Service"}},
	{"offer", api.OfferKind, []string{"#Server", "#Service"}},
	{"ingress", api.Ingress, []string{"#Server"}},
	{"autoscaler", api.Autoscaler, []string{"#Replicated"}},
	{"disruptionBudget", api.DisruptionBudget, []string{"#Replicated"}},
	{"serviceAccount", api.ServiceAccount, []string{"#Workload"}},
	{"configMap", api.ConfigMap, []string{"#Workload", "#Config"}},
	{"monitor", api.MonitorKind, []string{"#Workload"}},
	{"role", api.Role, []string{"#Workload"}},
	{"roleBinding", api.RoleBinding, []string{"#Workload"}},
	{"clusterRole", api.ClusterRole, []string{"#Workload"}},
	{"clusterRoleBinding", api.ClusterRoleBinding, []string{"#Workload"}},
	{"instance", api.ServiceInstanceKind, []string{"#Instance"}},
	{"claim", api.PersistentVolumeClaim, []string{"#Claim"}},
	{"secret", api.Secret, []string{"#EncryptedSecret"}},
}

// documentsType is the type name of the schema of documents.
const documentsType = "{[string]: Document}"

// newDocumentsSchema returns the schema of the documents that a definition renders.
func newDocumentsSchema(definition string) schema {
	return schema{
		name:       "documents",
		typeName:   documentsType,
		isRendered: true,
		fields:     func() []schema { return listDocuments(definition) },
		element:    findUnlistedDocument,
	}
}

func listDocuments(definition string) (documents []schema) {
	if definedClass.MatchString(loadDefinitions()[definition].Text) {
		return []schema{newKindSchema("serviceClass", api.ServiceClassKind), newKindSchema("blueprint", api.BlueprintKind)}
	}

	for _, d := range libraryDocuments {
		if embedsAny(definition, d.owners) {
			documents = append(documents, newKindSchema(d.name, d.kind))
		}
	}
	return documents
}

// findUnlistedDocument covers dependencies, patterns, and mixins that several definitions share.
func findUnlistedDocument(name string) schema {
	switch {
	case strings.HasPrefix(name, "dependency-"):
		return newKindSchema(name, api.DependencyKind)
	case name == dataflow.Wildcard:
		return newKubernetesSchema(reflect.TypeFor[metav1.PartialObjectMetadata]())
	}

	for _, d := range libraryDocuments {
		if d.name == name {
			return newKindSchema(name, d.kind)
		}
	}
	return schema{}
}

// embedsAny reports whether a definition is or embeds one of others.
func embedsAny(definition string, others []string) bool {
	if slices.Contains(others, definition) {
		return true
	}
	return slices.ContainsFunc(loadDefinitions()[definition].Embeds, func(embedded string) bool { return embedsAny(embedded, others) })
}

func newKindSchema(name string, kind api.Kind) schema {
	t := reflect.TypeOf(kind.New()).Elem()
	s := newKubernetesSchema(t)
	s.name = name
	s.documentation = api.FindDocs(t)[""]
	return s
}

// findWrittenKind returns the schema of the document at path, if its kind is written out and known.
func (q *Query) findWrittenKind(path dataflow.Path) schema {
	group, _, hasGroup := strings.Cut(q.graph.FindString(path.Join("apiVersion")), "/")
	if !hasGroup {
		group = ""
	}

	kind, ok := api.Lookup(group, q.graph.FindString(path.Join("kind")))
	if !ok || kind.New == nil {
		return schema{}
	}
	return newKindSchema("", kind)
}
