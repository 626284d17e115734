package desired

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// lowerDocuments replaces Writ's kinds for Kubernetes. The history records the
// result, so a rollback has only its credentials to fill in.
func (p *builder) lowerDocuments(ctx context.Context) error {
	documents, warnings, err := compileDocuments(p.Bundle, lower.Options{
		Release:     p.Release,
		IsCompiled:  p.Rollback > 0 || p.IsCompiled,
		GetPrevious: func(k object.Key) (object.Object, error) { return p.readPrevious(ctx, k) },
		Synced:      p.IsSynced,
		GetLive:     func(k object.Key) (object.Object, error) { return request.Get(ctx, p.Cluster.Client, k) },
		GetService: func(k object.Key) (object.Object, error) {
			if _, pruned := p.Record.UIDs[k]; pruned {
				return object.Object{}, nil
			}
			return request.Get(ctx, p.Cluster.Client, k)
		},
		Facts: p.Facts,
	})
	if err := cmp.Or(p.Facts.Err(), err); err != nil {
		return err
	}
	documents, oldLogins, err := fillCredentials(ctx, p.Cluster.Client, documents, p.Rollback > 0)
	if err != nil {
		return err
	}
	p.warnOfOldLogins(oldLogins)
	p.Warnings.Add(warnings...)
	if p.Bundle, err = p.Cluster.Kinds.Place(ctx, p.Bundle.WithDocuments(documents), p.Namespace, plan.Kube); err != nil {
		return err
	}
	if err := cmp.Or(p.withholdFromJobs(ctx), p.skipUnservedSources(ctx)); err != nil {
		return err
	}
	return p.adoptRetainedData(ctx)
}

// readPrevious returns an object as it is in the cluster, or else its last document.
func (p *builder) readPrevious(ctx context.Context, k object.Key) (object.Object, error) {
	live, err := p.Cluster.Get(ctx, k)
	return cmp.Or(live, p.Record.Previous[k]), err
}

// withholdFromJobs leaves the Jobs that have run as they are, and notes their current form in p.Withheld.
func (p *builder) withholdFromJobs(ctx context.Context) error {
	for i, d := range p.Bundle.Documents {
		k := d.Object.Key()
		spec, _ := hook.Parse(d.Object) // separateHooks validates it
		if !api.Job.Is(d.Object) && !api.Pod.Is(d.Object) || spec.Runs() || p.Rollback > 0 || slices.Contains(p.Restarted, k) {
			continue
		}

		previous, err := p.readPrevious(ctx, k)
		if err != nil {
			return err
		}
		if previous.IsZero() {
			continue
		}

		withheld, err := lower.Withhold(d.Object, previous)
		if err != nil {
			return err
		}
		if !bytes.Equal(withheld.JSON(), d.Object.JSON()) {
			p.Withheld[k] = d.Object
			p.Bundle.Documents[i].Object = withheld
		}
	}
	return nil
}

func (p *builder) skipUnservedSources(ctx context.Context) (err error) {
	p.skipDocuments(func(doc object.Object) string {
		served := true
		if api.SourceKind.Is(doc) && err == nil {
			_, served, err = p.Cluster.Kinds.Find(ctx, doc.Key())
		}
		if served {
			return ""
		}
		return "the cluster has no sync controller; see 'writ sync install'"
	})
	return err
}

// adoptRetainedData gives an instance the claims and Secrets of its predecessor.
func (p *builder) adoptRetainedData(ctx context.Context) error {
	for doc := range manifest.All(p.Bundle) {
		if _, held := p.Record.UIDs[doc.Key()]; held || lower.FindDataOwner(doc) == "" {
			continue
		}
		live, err := p.Cluster.Get(ctx, doc.Key())
		if err != nil {
			return err
		}
		if lower.FindDataOwner(live) == lower.FindDataOwner(doc) && p.Record.Others[doc.Key()] == nil {
			p.Record.UIDs[doc.Key()] = live.Meta().UID
			p.Warnings.Add(doc.Key().String() + " was retained from an earlier instance, and is used again")
		}
	}
	return nil
}

// fillCredentials completes generated Secrets, with the cluster's values where it has them.
// It also returns the logins that outlast their rotation.
func fillCredentials(ctx context.Context, c api.Client, documents []render.Document, isRollback bool) (_ []render.Document, _ []lower.OldLogin, err error) {
	live := map[object.Key]object.Object{}
	for _, d := range documents {
		if k := d.Object.Key(); lower.NeedsSeed(d.Object) {
			if live[k], err = request.Get(ctx, c, k); err != nil {
				return nil, nil, err
			}
		}
	}

	documents, err = lower.FillSecrets(documents, live, "")
	if err != nil {
		return nil, nil, err
	}

	isRolledOut := func(consumer string) (bool, error) {
		workload, err := request.Get(ctx, c, lower.ParseConsumer(consumer))
		return workload.IsZero() || !mayHaveOldPods(workload), err
	}
	overlap := lower.Overlap{Live: live, Now: time.Now(), IsRollback: isRollback, IsRolledOut: isRolledOut}
	old, err := overlap.KeepOldLogins(documents)
	return documents, old, err
}

// mayHaveOldPods reports whether a workload may have pods of an earlier template.
func mayHaveOldPods(workload object.Object) bool {
	switch {
	case api.CronJob.Is(workload):
		status, _ := workload.Tree()["status"].(map[string]any)
		return status["active"] != nil
	case api.Job.Is(workload):
		return false // another template makes another Job
	}
	return converge.Of(workload, converge.View{}).State != converge.Done
}

func (p *builder) warnOfOldLogins(logins []lower.OldLogin) {
	for _, l := range logins {
		until := "for the overlap of its class"
		if time.Now().Before(l.Until) {
			until = "until " + l.Until.UTC().Format(time.RFC3339)
		} else if !l.Until.IsZero() {
			until = "until its rollout is complete"
		}
		p.Warnings.Add(fmt.Sprintf("the old credentials of %s stay valid %s; the first apply after that revokes them", l.Consumer, until))
	}
}
