package apply

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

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

func (p *planner) warnOfOldLogins(logins []lower.OldLogin) {
	for _, l := range logins {
		until := "for the overlap of its class"
		if time.Now().Before(l.Until) {
			until = "until " + l.Until.UTC().Format(time.RFC3339)
		} else if !l.Until.IsZero() {
			until = "until its rollout is complete"
		}
		p.warnOnce(fmt.Sprintf("the old credentials of %s stay valid %s; the first apply after that revokes them", l.Consumer, until))
	}
}

// checkLostPassword refuses to recreate the Secret of running pods' variables with another
// password. The provider would take it, and nothing would restart the pods.
func (p *planner) checkLostPassword(it *item) diag.List {
	if it.Action != Create || !lower.IsVariableLogin(it.doc) {
		return nil
	}
	consumer := p.live.objects[order.FindConsumer(it.doc)]
	if !order.IsLongRunning(consumer) || !order.HasPods(consumer) || !order.Reads(consumer, it.Key) {
		return nil
	}

	login := lower.ReadData(it.doc)
	isKnown := slices.ContainsFunc(p.items, func(other *item) bool {
		if !lower.IsLogins(other.live) && !lower.IsBinding(other.live) {
			return false
		}
		data := lower.ReadData(other.live)
		return bytes.Equal(data["password"], login["password"]) || bytes.Equal(data[string(login["username"])], login["password"])
	})
	if isKnown {
		return nil
	}

	return diag.List{{
		Code: api.CodeBinding, Pos: it.Pos, Object: it.Key.String(),
		Message: "the password that the pods of " + consumer.Key().String() + " have is lost with its Secrets",
		Hint:    "change the dependency's field rotate, so that new pods get new credentials",
	}}
}
