package apiserver

import (
	"context"
	"net/http"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/registry"
)

// A search holds its result in memory.
const logSearchesAtOnce, logSearchesPerNamespace = 16, 4

// rewriteLogSearch turns a search into a request for pods/log without a name. It is
// authorized and audited as that, so a rule with resourceNames does not match.
func (i *requestInfo) rewriteLogSearch() {
	if i.group == api.Group && i.version == api.DependencyKind.Version && i.resource == api.ResourceLogs && i.namespace != "" && i.verb == "list" {
		i.verb, i.group, i.version, i.resource, i.sub = "get", "", api.Pod.Version, api.Pod.Resource, "log"
	}
}

func (i *requestInfo) searchesLogs() bool { return i.sub == "log" && i.name == "" }

// searchLogs asks the nodes for the logs of a pod or workload.
func (s *Server) searchLogs(w http.ResponseWriter, r *http.Request, c *call) error {
	q, err := api.ParseLogQuery(c.info.query)
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	q.Namespace = c.info.namespace
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(s.stopping, cancel)()
	namespace, err := s.o.Registry.As(registry.System).Get(ctx, api.Namespace.Key("", q.Namespace))
	if err != nil {
		return err
	}
	release, err := s.logSearches.Acquire(q.Namespace)
	if err != nil {
		return apierrors.NewTooManyRequests("too many log searches, please try again later", retryAfterBusy)
	}
	defer release()
	nodes, err := s.listLogNodes(ctx, q)
	if err != nil {
		return err
	}
	result := s.agents.SearchLogs(ctx, nodes, namespace.Meta().UID, q)
	defer within(w, requestTime).end()
	w.Header().Set("Content-Type", "application/jsonl")
	_ = result.Encode(w) // the client notices a result that is cut off
	return nil
}

// listLogNodes returns the node of an existing pod. For anything else it returns all
// nodes: nothing records where deleted pods ran.
func (s *Server) listLogNodes(ctx context.Context, q api.LogQuery) (names []string, err error) {
	system := s.o.Registry.As(registry.System)
	if q.Kind == api.Pod.Kind {
		if pod, err := getTyped[corev1.Pod](ctx, system, api.Pod.Key(q.Namespace, q.Name)); err == nil && pod.Spec.NodeName != "" {
			return []string{pod.Spec.NodeName}, nil
		}
	}
	nodes, err := system.List(ctx, api.Node, api.ListOptions{})
	if err != nil {
		return nil, err
	}
	for _, node := range nodes.Items {
		names = append(names, node.Name())
	}
	return names, nil
}

// serveLogOwner tells a pod's node, which may read neither namespaces nor workloads,
// where to file the pod's logs.
func (s *Server) serveLogOwner(w http.ResponseWriter, r *http.Request) error {
	ctx, system := r.Context(), s.o.Registry.As(registry.System)
	// The namespace is read first. It outlives its pods, so a pod that exists afterwards
	// cannot belong to an earlier namespace of the name.
	namespace, namespaceErr := system.Get(ctx, api.Namespace.Key("", r.PathValue("namespace")))
	o, podErr := system.Get(ctx, api.Pod.Key(r.PathValue("namespace"), r.PathValue("pod")))
	refusal := apierrors.NewForbidden(anyResource, "", errText("only a pod's node may read the owner of its logs"))
	if namespaceErr != nil || podErr != nil {
		return refusal
	}
	pod, err := api.Decode[corev1.Pod](o)
	if node := callOf(r).user.Node(); err != nil || node == "" || pod.Spec.NodeName != node || string(pod.UID) != r.URL.Query().Get("uid") {
		return refusal
	}
	owner := api.LogOwner{NamespaceUID: namespace.Meta().UID, Chain: []string{api.Pod.Kind + "/" + pod.Name}}
	for _, c := range pod.Spec.InitContainers {
		owner.InitContainers = append(owner.InitContainers, c.Name)
	}
	for maker := access.FindMaker(o); maker != nil; maker = access.FindMaker(o) {
		owner.Chain = append(owner.Chain, maker.Kind+"/"+maker.Name)
		kind := api.Workloads[slices.IndexFunc(api.Workloads, func(k api.Kind) bool { return k.Kind == maker.Kind })]
		if o, err = system.Get(ctx, kind.Key(pod.Namespace, maker.Name)); err != nil || o.Meta().UID != maker.UID {
			break
		}
	}
	s.sendValue(w, r, http.StatusOK, owner)
	return nil
}
