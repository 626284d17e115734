package nodeagent

import (
	"context"
	"errors"
	"log/slog"
	"net/http/httptest"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/nodeagent/internal/logs"
)

type logOwnerClient struct {
	api.Client
	err error
}

func (c *logOwnerClient) GetLogOwner(_ context.Context, _, pod, _ string) (api.LogOwner, error) {
	return api.LogOwner{NamespaceUID: "uid", Chain: []string{"Pod/" + pod}}, c.err
}

func TestSearchReportsPodOfUnknownOwner(t *testing.T) {
	server := &logOwnerClient{err: errors.New("no leader")}
	a := &agent{o: Options{Client: server, Dir: t.TempDir()}, log: slog.New(slog.DiscardHandler)}
	var err error
	if a.logs, err = logs.Open(a.o.Dir, logs.Options{}); err != nil {
		t.Fatal(err)
	}
	a.archive, a.pods = a.newLogArchive(), newPodSet(a)
	a.pods.pods["p"] = &hostedPod{pod: &corev1.Pod{Namespace: "shop", Name: "p", UID: "p"}}
	isComplete := func(namespace string) bool {
		w := httptest.NewRecorder()
		a.newLogSearchHandler()(w, httptest.NewRequest("GET", "/?kind=Pod&name=p&namespace="+namespace, nil))
		var found api.LogCollector
		return found.Decode(w.Body, "") == nil && found.Result().IsComplete()
	}
	if isComplete("shop") || !isComplete("other") {
		t.Error("only a search of the pod's namespace must be incomplete")
	}
	if server.err = nil; !isComplete("shop") {
		t.Error("the search did not ask for the owner again")
	}
}
