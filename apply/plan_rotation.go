package apply

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// NewLogins are logins that a running provider on Kubernetes must learn before its
// consumers get them.
type NewLogins struct {
	// Secret identifies the Secret that the provider's pods mount.
	Secret object.Key `json:"secret"`
	// Users lists the new user names.
	Users []string `json:"users"`
}

// fillCredentials completes generated Secrets, with the cluster's values where it has them.
// It also returns the logins that outlast their rotation.
func fillCredentials(ctx context.Context, c api.Client, documents []render.Document) (_ []render.Document, _ []lower.OldLogin, err error) {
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
	old, err := lower.Overlap{Live: live, Now: time.Now(), IsRolledOut: isRolledOut}.KeepOldLogins(documents)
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

func (p *planner) warnOfOldLogins(logins []lower.OldLogin) {
	for _, l := range logins {
		until := "for the overlap of its class"
		if time.Now().Before(l.Until) {
			until = "until " + l.Until.UTC().Format(time.RFC3339)
		} else if !l.Until.IsZero() {
			until = "until its rollout is complete"
		}
		p.warnOnce(fmt.Sprintf("the old login of %s stays valid %s; the first apply after that ends it", l.Consumer, until))
	}
}

// planNewLogins lets running providers on Kubernetes learn new logins before anything else changes.
func (p *planner) planNewLogins() {
	var handedOut, urgent []string
	for _, it := range p.items {
		if user := lower.ReadUser(it.doc); user != "" && it.Action.isWrite() && user != lower.ReadUser(it.live) {
			handedOut = append(handedOut, user)
			if lower.EndsOldLogins(it.doc) {
				urgent = append(urgent, user)
			}
		}
	}

	for _, it := range p.items {
		if !lower.IsLogins(it.doc) || it.live.IsZero() {
			continue
		}

		accepted := lower.ReadData(it.doc)
		users := slices.DeleteFunc(slices.Clone(handedOut), func(user string) bool { return accepted[user] == nil })
		if len(users) == 0 {
			continue
		}

		isUrgent := slices.ContainsFunc(users, func(user string) bool { return slices.Contains(urgent, user) })
		if !isUrgent && !lower.OnlyAddsLogins(lower.DropOldLogins(it.live), it.doc) {
			p.warnOnce(fmt.Sprintf("new logins may fail for two minutes, because %s revokes others in the same step", it.Key))
			continue
		}
		if it.Action.isWrite() {
			p.prepareEarly(it)
		}
		p.newLogins = append(p.newLogins, NewLogins{Secret: it.Key, Users: users})
	}
}
