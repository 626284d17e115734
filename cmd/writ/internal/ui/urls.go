package ui

import (
	"context"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// URL is an address at which this machine reaches the application.
type URL struct {
	Address, Note string
	// Service is the Service that answers, or zero.
	Service object.Key
}

// readURLs lists all of the application's URLs, or on a workload's page the URLs that lead to it.
func (s *server) readURLs(ctx context.Context, r request) (v view, _ error) {
	if s.ListURLs == nil {
		return v, nil
	}

	for _, url := range s.ListURLs() {
		if r.Name != "" {
			isServed, err := s.selectsWorkload(ctx, url.Service, r.Key)
			if err != nil {
				return v, err
			}
			if !isServed {
				continue
			}
		}

		address := cell{Text: url.Address}
		if strings.HasPrefix(url.Address, "http://") || strings.HasPrefix(url.Address, "https://") {
			address.URL = url.Address
		}
		v.addRow(address, cell{Text: url.Note, Class: "dim"})
	}
	return v, nil
}

func (s *server) selectsWorkload(ctx context.Context, service, workload object.Key) (bool, error) {
	if service.Namespace != workload.Namespace {
		return false, nil
	}

	o, err := s.Client.Get(ctx, service)
	if apierrors.IsNotFound(err) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	typed, err := api.Decode[corev1.Service](o)
	if err != nil || len(typed.Spec.Selector) == 0 {
		return false, err
	}

	o, err = s.Client.Get(ctx, workload)
	if err != nil {
		return false, err
	}
	podLabels := o.Meta().Labels
	if template, _ := api.PodTemplate(o); template != nil {
		podLabels = template.Labels
	}
	return labels.SelectorFromSet(typed.Spec.Selector).Matches(labels.Set(podLabels)), nil
}
