package monitoring

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/common/model"

	"github.com/writ-dev/writ/cluster/api"
)

const (
	deliveryTimeout = 10 * time.Second
	alertsPerPost   = 100
	// alertLifetime is how long an Alertmanager keeps an alert that is not sent again.
	alertLifetime = 10 * time.Minute
)

// receiver is an Alertmanager, which gets all alerts after each round, a webhook,
// which gets each change at least once, or a monitor, which gets only a heartbeat.
type receiver struct {
	// name has no path or credentials.
	name, url              string
	isWebhook, isHeartbeat bool
	due                    chan struct{}
	failure                atomic.Pointer[string]
	// sent has a webhook's last state of each alert, by fingerprint.
	sent map[string]string
}

// notification is an alert in Alertmanager's API, and with Status and Fingerprint in
// the format of its webhooks.
type notification struct {
	Status      string            `json:"status,omitempty"`
	Fingerprint string            `json:"fingerprint,omitempty"`
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
	StartsAt    time.Time         `json:"startsAt"`
	EndsAt      time.Time         `json:"endsAt"`
}

type webhookMessage struct {
	Version           string            `json:"version"`
	Status            string            `json:"status"`
	Receiver          string            `json:"receiver"`
	Alerts            []notification    `json:"alerts"`
	CommonLabels      map[string]string `json:"commonLabels"`
	CommonAnnotations map[string]string `json:"commonAnnotations"`
	// Text is what chat servers show.
	Text string `json:"text"`
}

func newReceivers(o Options) (list []*receiver) {
	for i, address := range slices.Concat(o.Alertmanagers, o.Webhooks, o.Heartbeats) {
		u, _ := url.Parse(address) // the server has validated it
		r := &receiver{name: fmt.Sprintf("receiver %d at %s", i+1, u.Host), url: address, due: make(chan struct{}, 1)}

		switch {
		case i < len(o.Alertmanagers):
			r.url = u.JoinPath("api/v2/alerts").String()
		case i < len(o.Alertmanagers)+len(o.Webhooks):
			r.isWebhook = true
		default:
			r.isHeartbeat = true
		}
		list = append(list, r)
	}
	return list
}

func (r *receiver) describeFailure(cause string) string {
	if r.isHeartbeat {
		return "the heartbeat does not reach " + r.name + ": " + cause
	}
	return "alerts do not reach " + r.name + ": " + cause
}

func (r *receiver) wake() {
	select {
	case r.due <- struct{}{}:
	default:
	}
}

// deliver serves one receiver until ctx ends.
func (s *Service) deliver(ctx context.Context, r *receiver) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.due:
			s.sendAlerts(ctx, r)
		}
	}
}

func (s *Service) sendAlerts(ctx context.Context, r *receiver) {
	var err error
	switch {
	case r.isHeartbeat:
		err = s.sendHeartbeat(ctx, r)
	case s.o.IsLeader():
		alerts := s.alerts.list(s.alerts.listTenants(), api.AlertPending)
		err = r.send(ctx, s.dropOutdatedNoQuorum(ctx, alerts))
	default:
		// This also forgets what else was sent, as another leader may send other states.
		alerts := s.alerts.list([]string{clusterTenant}, api.AlertPending)
		alerts = slices.DeleteFunc(alerts, func(a api.Alert) bool { return !isAboutOwnQuorum(a) })
		err = r.send(ctx, s.dropOutdatedNoQuorum(ctx, alerts))
	}

	if err == nil || ctx.Err() != nil {
		r.failure.Store(nil)
	} else if r.failure.Swap(new(err.Error())) == nil {
		s.o.Env.Logger.Error("send alerts", "to", r.name, "error", err)
	}
}

func (r *receiver) send(ctx context.Context, alerts []api.Alert) error {
	alerts = dropSuperseded(alerts)
	if r.isWebhook {
		alerts = r.selectChanged(alerts)
	}
	for batch := range slices.Chunk(alerts, alertsPerPost) {
		body, err := r.encode(batch)
		if err == nil {
			err = r.request(ctx, http.MethodPost, body)
		}
		if err != nil {
			return err
		}
		for _, a := range batch {
			if r.isWebhook {
				r.sent[computeFingerprint(a)] = a.State
			}
		}
	}
	return nil
}

// dropSuperseded drops a resolved alert if another rule has taken over its labels.
func dropSuperseded(alerts []api.Alert) []api.Alert {
	firing := map[string]bool{}
	for _, a := range alerts {
		if a.State == api.AlertFiring {
			firing[computeFingerprint(a)] = true
		}
	}
	return slices.DeleteFunc(alerts, func(a api.Alert) bool { return a.State != api.AlertFiring && firing[computeFingerprint(a)] })
}

func (r *receiver) selectChanged(alerts []api.Alert) (changed []api.Alert) {
	before := r.sent
	r.sent = map[string]string{}
	for _, a := range alerts {
		if id := computeFingerprint(a); before[id] == a.State {
			r.sent[id] = a.State
		} else {
			changed = append(changed, a)
		}
	}
	return changed
}

func computeFingerprint(a api.Alert) string {
	return model.Fingerprint(model.LabelsToSignature(a.Labels)).String()
}

func (r *receiver) encode(alerts []api.Alert) ([]byte, error) {
	message := webhookMessage{Version: "4", Receiver: "writ", Status: api.AlertResolved}
	escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "@", "@\u200b") // no links or mentions in a chat
	for _, a := range alerts {
		n := notification{Labels: a.Labels, StartsAt: a.FiredAt, EndsAt: a.ResolvedAt, Annotations: map[string]string{
			"summary": a.Summary, "remedy": a.Remedy, "source": a.Origin, "failing_dependencies": strings.Join(a.FailingDependencies, "; "),
		}}
		maps.DeleteFunc(n.Annotations, func(_, text string) bool { return text == "" })
		if r.isWebhook {
			n.Status, n.Fingerprint = a.State, computeFingerprint(a)
		} else if a.State == api.AlertFiring {
			n.EndsAt = time.Now().Add(alertLifetime)
		}
		if a.State == api.AlertFiring {
			message.Status = a.State
		}
		message.CommonLabels, message.CommonAnnotations = intersect(message.CommonLabels, n.Labels), intersect(message.CommonAnnotations, n.Annotations)
		message.Alerts = append(message.Alerts, n)
		message.Text += escape.Replace(fmt.Sprintf("[%s] %s: %s\n", a.State, a.Subject(), a))
	}
	if r.isWebhook {
		return json.Marshal(message)
	}
	return json.Marshal(message.Alerts)
}

// intersect narrows common, which is nil at first.
func intersect(common, next map[string]string) map[string]string {
	if common == nil {
		return maps.Clone(next)
	}
	maps.DeleteFunc(common, func(name, value string) bool { return next[name] != value })
	return common
}

func (r *receiver) request(ctx context.Context, method string, body []byte) error {
	// A redirect would turn the POST into a GET, and lose the alerts.
	client := http.Client{Timeout: deliveryTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	request, err := http.NewRequestWithContext(ctx, method, r.url, bytes.NewReader(body))
	if err != nil {
		return omitURL(err)
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := client.Do(request)
	if err != nil {
		return omitURL(err)
	}
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("it answers with status %d", response.StatusCode)
	}
	return nil
}
