package monitoring

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/atomicfile"
)

// ruleStates has the alerts of a tenant by rule. It is immutable once it is in a table.
type ruleStates map[string]alerting.State

// alertTable has the alerts of all tenants, and keeps them across restarts.
type alertTable struct {
	path string
	log  *slog.Logger
	// saved is the file's content. Only rounds use it.
	saved []byte

	mu      sync.Mutex
	tenants map[string]ruleStates
}

func loadAlerts(dir string, log *slog.Logger) *alertTable {
	t := &alertTable{path: filepath.Join(dir, "alerts-v1.json"), log: log, saved: []byte("{}")}
	b, err := os.ReadFile(t.path)
	if err == nil {
		t.saved, err = b, json.Unmarshal(b, &t.tenants)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		log.Warn("discard unreadable alert state", "path", t.path, "error", err)
	}
	if err != nil || t.tenants == nil {
		t.tenants = map[string]ruleStates{}
	}
	for _, rules := range t.tenants { // nothing shows that they held while the server was down
		for _, state := range rules {
			maps.DeleteFunc(state, func(_ string, a api.Alert) bool { return a.State == api.AlertPending })
		}
	}
	return t
}

func (t *alertTable) save() {
	t.mu.Lock()
	b, err := json.Marshal(t.tenants)
	t.mu.Unlock()
	if bytes.Equal(b, t.saved) {
		return
	}
	if err = cmp.Or(err, os.MkdirAll(filepath.Dir(t.path), 0o700)); err == nil {
		err = atomicfile.WriteFile(t.path, b, atomicfile.Options{Mode: 0o600})
	}
	if t.saved = b; err != nil {
		t.log.Warn("save alerts", "error", err)
		t.saved = nil
	}
}

func (t *alertTable) get(tenant string) ruleStates {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.tenants[tenant]
}

func (t *alertTable) set(tenant string, rules ruleStates) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.tenants[tenant] = rules; len(rules) == 0 {
		delete(t.tenants, tenant)
	}
}

func (t *alertTable) listTenants() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Keys(t.tenants))
}

// list returns the tenants' alerts, except those in one state.
func (t *alertTable) list(tenants []string, except string) []api.Alert {
	alerts := []api.Alert{}
	for _, tenant := range tenants {
		for _, state := range t.get(tenant) {
			alerts = append(alerts, slices.DeleteFunc(state.List(), func(a api.Alert) bool { return a.State == except })...)
		}
	}
	slices.SortStableFunc(alerts, func(a, b api.Alert) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Workload, b.Workload), cmp.Compare(a.Name, b.Name))
	})
	return alerts
}

// ServeAlerts serves api.PathAlerts. A namespace's alerts come with those of the
// cluster, if the caller may see them.
func (s *Service) ServeAlerts(w http.ResponseWriter, r *http.Request, c Caller) error {
	permitted, err := s.listPermitted(c)
	if namespace := r.URL.Query().Get("namespace"); namespace != "" {
		if err = c.Authorize(namespace); err == nil && permitted[namespace] == "" {
			err = apierrors.NewBadRequest("namespace " + namespace + " does not exist")
		}
		maps.DeleteFunc(permitted, func(name, _ string) bool { return name != "" && name != namespace })
	}
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(s.alerts.list(slices.Collect(maps.Values(permitted)), api.AlertResolved)) // the reader is gone
	return nil
}
