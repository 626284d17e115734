package monitoring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/alerting"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/series"
)

// Limits of scrapes.
const (
	maxScrapeBytes = 2 << 20
	maxRedirects   = 10
	scrapeTimeout  = 5 * time.Second
	// A namespace has scrapesAtOnce, for scrapeBudget in each round.
	scrapesAtOnce = 32
	scrapeBudget  = 8 * time.Second
)

// scraper reads pods' metrics through their nodes, so it needs no Dependency.
type scraper struct{ client *http.Client }

// target is a pod's port. A request carries it in its context.
type target struct {
	pod  *corev1.Pod
	port int32
}

type targetKey struct{}

func newScraper(nodes Nodes) *scraper {
	return &scraper{&http.Client{
		CheckRedirect: followWithinPod,
		Transport: &http.Transport{
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				t := ctx.Value(targetKey{}).(target)
				return nodes.DialPod(ctx, t.pod, t.port)
			},
			MaxIdleConnsPerHost: 1, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: 64 << 10,
		},
	}}
}

// followWithinPod follows a redirect to another path on the scraped port.
func followWithinPod(next *http.Request, via []*http.Request) error {
	first := via[0]
	host := net.JoinHostPort(next.URL.Hostname(), cmp.Or(next.URL.Port(), "80"))
	isSameTarget := host == first.URL.Host || host == first.Host

	switch {
	case next.URL.Scheme != "http" || !isSameTarget:
		return fmt.Errorf("the answer redirects to %.20s://%.100s, and only redirects on the same port of the pod are followed", next.URL.Scheme, next.URL.Host)
	case len(via) > maxRedirects:
		return fmt.Errorf("the answer redirects over %d times", maxRedirects)
	}

	next.URL.Host = first.URL.Host
	next.Host = first.Host
	return nil
}

// scrapeTenant returns the samples of all pods that declare metrics, with their series up.
func (r *round) scrapeTenant(parent context.Context, t *tenant) (all []series.Sample) {
	endpoints := map[api.WorkloadReference]*api.MonitorEndpoint{}
	for _, m := range t.monitors {
		endpoints[m.Spec.Workload] = cmp.Or(endpoints[m.Spec.Workload], m.Spec.Metrics)
	}
	ctx, cancel := context.WithTimeout(parent, scrapeBudget)
	defer cancel()
	var mu sync.Mutex
	var group errgroup.Group
	group.SetLimit(scrapesAtOnce)
	for _, p := range t.pods {
		endpoint := endpoints[p.workload]
		if endpoint == nil || !access.Live(p.Pod) || p.Status.Phase != corev1.PodRunning || p.DeletionTimestamp != nil {
			continue
		}
		group.Go(func() error {
			port, _ := access.FindTargetPort(corev1.ServicePort{TargetPort: endpoint.Port}, &p.Spec)
			own := alerting.Subject{Namespace: t.name, Workload: p.workload}.LabelTarget(p.Name, fmt.Sprintf("%s:%d", p.Status.PodIP, port))
			samples, err := r.scraper.scrape(ctx, target{p.Pod, port}, endpoint.Path, own)
			mu.Lock()
			if len(all)+len(samples) > series.MaxGroupSeries {
				samples, err = nil, fmt.Errorf("the pods of a namespace may have %d series together", series.MaxGroupSeries)
			}
			all = append(append(all, series.Sample{Labels: alerting.LabelUp(own), Value: countTrue(err == nil)}), samples...)
			if err != nil {
				t.unscraped = append(t.unscraped, p)
			}
			mu.Unlock()
			// A container that starts or crashes has Events of its own.
			if err != nil && parent.Err() == nil && hasBeenRunning(p.Pod, r.at.Add(-r.o.Interval)) {
				r.recordScrapeFailure(parent, p.Pod, fmt.Sprintf("read %s on port %s: %v", endpoint.Path, endpoint.Port.String(), err))
			}
			return nil
		})
	}
	_ = group.Wait() // up says what failed
	return all
}

func hasBeenRunning(p *corev1.Pod, since time.Time) bool {
	return !slices.ContainsFunc(p.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool {
		return s.State.Running == nil || s.State.Running.StartedAt.After(since)
	})
}

// scrape returns all samples of a pod, or none.
func (s *scraper) scrape(ctx context.Context, t target, path string, own labels.Labels) ([]series.Sample, error) {
	if t.port == 0 {
		return nil, errors.New("the pod has no such port")
	}
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, targetKey{}, t), scrapeTimeout)
	defer cancel()
	// The host keeps a connection from being reused for another pod at the same address.
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s:%d/%s", t.pod.UID, t.port, strings.TrimPrefix(path, "/")), nil)
	if err != nil {
		return nil, err
	}
	request.Host = own.Get(alerting.LabelInstance)
	request.Header.Set("Accept", "text/plain;version=0.0.4")
	body, contentType, err := s.fetch(request)
	if ctx.Err() != nil {
		return nil, fmt.Errorf("no answer within %s, or within the %s that all pods of a namespace have", scrapeTimeout, scrapeBudget)
	} else if err != nil {
		return nil, err
	}
	return parseSamples(body, contentType, own)
}

func (s *scraper) fetch(request *http.Request) (body []byte, contentType string, _ error) {
	response, err := s.client.Do(request)
	if err != nil {
		return nil, "", omitURL(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, "", fmt.Errorf("the answer has status %d", response.StatusCode)
	}
	if body, err = io.ReadAll(io.LimitReader(response.Body, maxScrapeBytes+1)); len(body) > maxScrapeBytes {
		err = fmt.Errorf("the answer is over %d MiB", maxScrapeBytes>>20)
	}
	return body, response.Header.Get("Content-Type"), err
}

func omitURL(err error) error {
	if failure, ok := errors.AsType[*url.Error](err); ok {
		return failure.Err
	}
	return err
}

func parseSamples(body []byte, contentType string, own labels.Labels) (samples []series.Sample, _ error) {
	err := alerting.ParseScrape(body, contentType, own, func(l labels.Labels, value float64) {
		samples = append(samples, series.Sample{Labels: l, Value: value})
	})
	if err != nil {
		return nil, err
	}
	return samples, nil
}
