// Package issuance keeps the TLS Secrets of Ingresses current with an ACME authority.
//
// The leader orders each certificate and stores it in the Secret that the Ingress names, so
// all nodes serve the same one and backups have it. The account's key is a Secret too, and
// failures and their retry times are in an annotation of the Ingress, so a new leader
// continues where the last one stopped.
//
// It orders only for hosts that the namespace owns, never replaces a Secret that it did not
// create, and never deletes one.
package issuance

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/controller"
	"github.com/writ-dev/writ/cluster/object"
)

const (
	component = "certificate-issuer"
	// workers keeps a namespace with slow orders from delaying the others.
	workers = 4
	// maxPause bounds the time between two passes over a namespace. No watch tells it that
	// another namespace has released a host, or that the clock has jumped.
	maxPause = time.Minute
)

// Options configure the controller.
type Options struct {
	controller.Env
	// Authority is zero if the server has none. Ingresses that need one are then reported.
	Authority Authority
	// FindHostOwner returns the namespace that owns a host.
	FindHostOwner func(host string) string
}

type issuer struct {
	Options
	account *account
}

// New returns the controller. Its keys are namespaces, because several Ingresses can share a Secret.
func New(o Options) (*controller.Controller, error) {
	o.Env = o.Env.WithDefaults()
	i := &issuer{Options: o, account: &account{authority: o.Authority, store: o.Client}}

	return controller.New(controller.Options{
		Name: component, Env: o.Env, Workers: workers, Reconciler: controller.Func(i.reconcile),
		Watches: []controller.Watch{
			{Kind: api.Ingress, Map: mapIngress},
			{Kind: api.Secret, Map: mapSecret},
		},
	})
}

func mapToNamespace(_ context.Context, c controller.Change) []object.Key {
	return []object.Key{api.Namespace.Key("", c.Object().Namespace())}
}

// mapSecret includes any deletion, which may free the name that an Ingress asks for.
func mapSecret(ctx context.Context, c controller.Change) []object.Key {
	if !c.New.IsZero() && c.New.Meta().Labels[api.LabelIssued] == "" {
		return nil
	}
	return mapToNamespace(ctx, c)
}

func mapIngress(ctx context.Context, c controller.Change) []object.Key {
	in, err := api.Decode[networkingv1.Ingress](c.Object())
	if err != nil || !api.RequestsCertificates(in) && in.Annotations[api.AnnotationCertificates] == "" {
		return nil
	}
	return mapToNamespace(ctx, c)
}

func (i *issuer) reconcile(ctx context.Context, k object.Key) (controller.Result, error) {
	ingresses, err := controller.List[networkingv1.Ingress](ctx, i.Client, api.Ingress, k.Name)
	if err != nil {
		return controller.Result{}, err
	}

	requests, err := i.listRequests(ctx, ingresses)
	if err != nil {
		return controller.Result{}, err
	}

	// The nodes must know a host before the authority asks them.
	if err := i.writeStatuses(ctx, ingresses, requests); err != nil {
		return controller.Result{}, err
	}
	if !slices.ContainsFunc(ingresses, api.RequestsCertificates) {
		return controller.Result{}, nil
	}

	pause := maxPause
	for _, r := range requests {
		wait := r.dueAt.Sub(i.Now())
		switch {
		case len(r.hosts) == 0 || r.isBlocked:
		case wait > 0:
			pause = min(pause, wait)
		default:
			// One order for each pass lets other namespaces take their turn.
			i.fulfil(ctx, r)
			return controller.Result{RequeueAfter: time.Millisecond}, i.writeStatuses(ctx, ingresses, requests)
		}
	}
	return controller.Result{RequeueAfter: pause}, nil
}

// fulfil orders and stores a certificate, and leaves the outcome in r.
func (i *issuer) fulfil(ctx context.Context, r *request) {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()

	err := i.issue(ctx, r)
	if err == nil {
		r.failure = api.CertificateFailure{}
		return
	}
	r.recordFailure(explainFailure(err, i.Authority), i.Now())
}

func (i *issuer) issue(ctx context.Context, r *request) error {
	// A certificate that cannot be stored would still count against the authority's limits.
	if err := i.writeSecret(ctx, r, nil); err != nil {
		return err
	}

	thumbprint, err := i.account.loadThumbprint(ctx)
	if err != nil {
		return err
	}
	unprepared := i.awaitNodes(ctx, r, thumbprint)

	pair, err := i.account.order(ctx, r.hosts)
	if challenge, ok := errors.AsType[*challengeError](err); ok {
		challenge.unpreparedNode = unprepared
	}
	if err != nil {
		return err
	}

	if err := i.writeSecret(ctx, r, pair); err != nil {
		return err
	}
	if findRenewalTime(pair.leaf).Before(i.Now()) {
		return errAlreadyDue
	}

	i.recordEvent(ctx, r.ingresses[0], "Normal", "CertificateIssued", describeIssued(r, pair))
	return nil
}

func (i *issuer) recordEvent(ctx context.Context, in *networkingv1.Ingress, eventType, reason, message string) {
	if o, err := i.Client.Get(ctx, api.Ingress.Key(in.Namespace, in.Name)); err == nil {
		i.Record(ctx, component, o, eventType, reason, message)
	}
}

func (i *issuer) writeStatuses(ctx context.Context, ingresses []*networkingv1.Ingress, requests []*request) error {
	for _, in := range ingresses {
		status, err := i.buildStatus(ctx, in, requests)
		if err != nil {
			return err
		}

		// A lost failure would be ordered again at once, so a conflict is not left to the next pass.
		err = i.writeStatus(ctx, in, status)
		for apierrors.IsConflict(err) && ctx.Err() == nil {
			err = i.writeStatus(ctx, in, status)
		}
		if err != nil && !apierrors.IsNotFound(err) {
			return err
		}
	}
	return nil
}

func (i *issuer) buildStatus(ctx context.Context, in *networkingv1.Ingress, requests []*request) (status api.CertificateStatus, err error) {
	status.Issued = map[string][]string{}
	status.Failures = map[string]api.CertificateFailure{}
	for _, r := range requests {
		if !slices.Contains(r.ingresses, in) {
			continue
		}

		if failure := r.findFailure(in); failure.Cause != "" {
			status.Failures[r.secret.Name] = failure
		}
		if r.isManaged {
			status.Hosts = append(status.Hosts, r.hosts...)
		}
		if issued := r.listIssued(in, i.Now()); len(issued) > 0 {
			status.Issued[r.secret.Name] = issued
		}
	}

	if len(status.Hosts) > 0 {
		status.Thumbprint, err = i.account.loadThumbprint(ctx)
	}
	return status, err
}

func (i *issuer) writeStatus(ctx context.Context, listed *networkingv1.Ingress, status api.CertificateStatus) error {
	var text []byte
	if len(status.Hosts)+len(status.Issued)+len(status.Failures) > 0 {
		text, _ = json.Marshal(status) // strings, numbers and recent times always encode
	}

	live, err := controller.Get[networkingv1.Ingress](ctx, i.Client, api.Ingress.Key(listed.Namespace, listed.Name))
	if err != nil || live.UID != listed.UID {
		return err
	}

	next := live.DeepCopy()
	next.Annotations = map[string]string{}
	maps.Copy(next.Annotations, live.Annotations)
	next.Annotations[api.AnnotationCertificates] = string(text)
	if text == nil {
		delete(next.Annotations, api.AnnotationCertificates)
	}
	if asksForRetry(listed) {
		delete(next.Annotations, api.AnnotationRetryCertificate)
	}
	if maps.Equal(next.Annotations, live.Annotations) {
		return nil
	}

	op, err := controller.UpdateOperation(api.Ingress, next)
	if err != nil {
		return err
	}
	if _, err := i.Client.Transact(ctx, api.Transaction{Operations: []api.Operation{op}}); err != nil {
		return err
	}

	before := api.ReadCertificateStatus(live)
	for secret, failure := range status.Failures {
		if failure.Cause != before.Failures[secret].Cause {
			i.recordEvent(ctx, live, "Warning", "CertificateNotIssued", failure.Cause+"; "+failure.Remedy)
		}
	}
	return nil
}
