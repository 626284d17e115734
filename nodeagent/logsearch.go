package nodeagent

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/fair"
	"github.com/writ-dev/writ/internal/sleep"
	"github.com/writ-dev/writ/nodeagent/internal/logarchive"
	"github.com/writ-dev/writ/nodeagent/runtime"
)

const (
	logSweepPeriod   = 2 * time.Second
	logOwnerTimeout  = 2 * time.Second
	logExpiryPeriod  = 10 * time.Minute
	logSearchTimeout = 20 * time.Second
	// logSendTimeout bounds how long the server may take to read a result.
	logSendTimeout = 30 * time.Second
)

// logOwnerSource is the optional part of Options.Client without which no logs are kept.
type logOwnerSource interface {
	GetLogOwner(ctx context.Context, namespace, pod, uid string) (api.LogOwner, error)
}

func (a *agent) newLogArchive() *logarchive.Archive {
	return logarchive.New(logarchive.Options{
		Dir: filepath.Join(a.o.HistoryDir, "log-archive"), Live: a.logs, MaxBytes: a.o.LogMaxBytes, Logger: a.log,
		SpareBytes: func() (int64, error) { return readSpareBytes(a.o.HistoryDir) },
	})
}

// registerLogs asks the server whose a pod's logs are, unless that is known and the
// pod has not been adopted since.
func (a *agent) registerLogs(ctx context.Context, p *corev1.Pod) {
	source, ok := a.o.Client.(logOwnerSource)
	owner, known := a.archive.GetOwner(string(p.UID))
	if r := metav1.GetControllerOf(p); r != nil && slices.ContainsFunc(api.Workloads, func(k api.Kind) bool { return k.Kind == r.Kind }) {
		known = known && slices.Contains(owner.Chain, r.Kind+"/"+r.Name)
	}
	if !ok || known {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, logOwnerTimeout)
	defer cancel()
	owner, err := source.GetLogOwner(ctx, p.Namespace, p.Name, string(p.UID))
	if err == nil {
		err = a.archive.Register(string(p.UID), owner)
	}
	if err != nil {
		a.log.Debug("get owner of logs", "pod", p.Namespace+"/"+p.Name, "error", err.Error())
	}
}

// registerNamespaceLogs reports whether a search can see all pods of a namespace.
func (a *agent) registerNamespaceLogs(ctx context.Context, namespace string) bool {
	return !slices.ContainsFunc(a.pods.hosted(), func(p *corev1.Pod) bool {
		if p.Namespace != namespace {
			return false
		}
		a.registerLogs(ctx, p)
		_, known := a.archive.GetOwner(string(p.UID))
		return !known
	})
}

// trackLogOwners repeats registrations that failed, and retires the logs of pods that a
// runtime without collectOrphans lost while no agent ran. It starts after the first list of pods.
func (s *podSet) trackLogOwners(ctx context.Context) {
	_, durable := s.a.o.Runtime.(runtime.Durable)
	for ; ctx.Err() == nil; sleep.For(ctx, orphanPeriod) {
		entries, _ := os.ReadDir(s.a.logs.Dir()) // first, because a pod is hosted before it has logs
		hosted := s.hosted()
		for _, e := range entries {
			if !durable && isUID(e.Name()) && !slices.ContainsFunc(hosted, func(p *corev1.Pod) bool { return string(p.UID) == e.Name() }) {
				if err := s.a.archive.Retire(e.Name()); err != nil {
					s.a.log.Warn("remove logs of deleted pod", "error", err.Error())
				}
			}
		}
		for _, p := range hosted {
			s.a.registerLogs(ctx, p)
		}
	}
}

// archiveLogs keeps the archive up to date until ctx ends.
func (a *agent) archiveLogs(ctx context.Context) error {
	var expired, warned time.Time
	for ctx.Err() == nil {
		if time.Since(expired) > logExpiryPeriod {
			expired = time.Now()
			a.archive.Expire(expired)
		}
		taken, err := a.archive.Sweep(ctx)
		if err != nil && ctx.Err() == nil && time.Since(warned) > time.Minute {
			warned = time.Now()
			a.log.Warn("archive logs", "error", err.Error())
		}
		if a.archive.Trim(); taken == 0 || err != nil {
			sleep.For(ctx, logSweepPeriod)
		}
	}
	return ctx.Err()
}

// newLogSearchHandler serves searches, of which a namespace gets only half the seats.
func (a *agent) newLogSearchHandler() http.HandlerFunc {
	seats := fair.New(fair.Options{Seats: 4, PerFlow: 2, Queue: 64, Wait: 5 * time.Second})
	return func(w http.ResponseWriter, r *http.Request) {
		q, err := api.ParseLogQuery(r.URL.Query())
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		release, err := seats.Acquire(r.Context(), r.PathValue("namespaceUID"))
		if err != nil {
			http.Error(w, "too many log searches", http.StatusTooManyRequests)
			return
		}
		defer release()
		ctx, cancel := context.WithTimeout(r.Context(), logSearchTimeout)
		defer cancel()
		known := a.registerNamespaceLogs(ctx, r.URL.Query().Get("namespace"))
		result, err := a.archive.Search(ctx, r.PathValue("namespaceUID"), q)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if !known {
			result.Notes = append(result.Notes, api.NoteMissingLogs(time.Time{}, "the agent could not find out the workload of some pods, so their logs are missing; try again"))
		}
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(logSendTimeout))
		_ = result.Encode(w) // the server notices a result that is cut off
	}
}
