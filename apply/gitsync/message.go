package gitsync

import (
	"errors"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/apply/internal/notify"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/phrase"
	"github.com/writ-dev/writ/lang/diag"
)

// maxPlaces is how many files or objects a message names.
const maxPlaces = 5

// buildMessage describes the result of a pass for readers outside the cluster. The
// text of an error may quote a Secret's value, so it has only reasons and places.
func (p *pass) buildMessage() (m notify.Message, ok bool) {
	s := p.source
	ready := meta.FindStatusCondition(s.Status.Conditions, api.SourceReady)
	if ready == nil || s.Spec.Suspend || ready.Reason == reasonSpec {
		return m, false
	}
	m = notify.Message{Namespace: s.Namespace, Source: s.Name, Repo: s.Spec.Repo, Reason: ready.Reason, Time: p.env.Now().UTC()}
	if p.reported.ID != "" {
		m.Revision, m.Commit = p.reported.String(), p.reported.ID
		m.Ref = git.ParseCommit(m.Revision).Ref
	}
	target := s.Name + " -n " + s.Namespace
	switch rolledBack := s.Status.Rollout != nil && s.Status.Rollout.Failure != ""; {
	case ready.Status == metav1.ConditionTrue:
		m.State, m.Text = notify.Success, "applied and ready"
	case ready.Reason == ApprovalNeeded && rolledBack && p.describeRetry() != "":
		m.State, m.Text = notify.Failure, reasonRolledBack+"; see 'writ sync status "+target+"'"
	case ready.Reason == ApprovalNeeded && p.release != nil && p.plan != nil && p.describeRetry() != "":
		m.State, m.Text = notify.Failure, reasonCanaryFailed+"; see 'writ sync status "+target+"'"
	case ready.Reason == ApprovalNeeded:
		m.State, m.Text = notify.Waiting, "waiting for approval: writ sync approve "+target
	case ready.Reason == Progressing:
		m.State, m.Text = notify.Pending, "rolling out"
	case ready.Reason == DependencyNotReady:
		m.State, m.Text = notify.Pending, "waiting for another Source"
	default:
		m.State, m.Text = notify.Failure, ready.Reason+p.formatPlaces()+"; see 'writ sync status "+target+"'"
	}
	return m, true
}

// formatPlaces names the files and objects that a failure is about.
func (p *pass) formatPlaces() string {
	about := p.locateObjects(p.unready)
	if p.failure != nil {
		about = slices.Concat(about, p.failure.places, diag.From(p.failure.err))
	}
	var places []string
	for _, d := range about {
		place := d.Object
		if d.Pos.File != "" {
			place = strings.TrimSpace(d.Pos.String() + " " + place)
		}
		if place != "" && d.Code != "" {
			place += " [" + d.Code + "]"
		}
		if place != "" {
			places = append(places, place)
		}
	}
	places = phrase.KeepFirst(places, maxPlaces)
	if len(places) == 0 {
		return ""
	}
	return ": " + strings.Join(places, ", ")
}

// locateObjects returns objects of the plan with their places in the repository.
func (p *pass) locateObjects(objects []apply.Progress) (list diag.List) {
	if len(objects) == 0 {
		return nil
	}
	positions := map[object.Key]diag.Position{}
	for _, o := range p.plan.Objects {
		positions[o.Key] = o.Pos
	}
	for _, o := range objects {
		list = append(list, diag.Diagnostic{Pos: positions[o.Key], Object: o.Key.String()})
	}
	return diag.From(p.rendering.Locate(list))
}

// locateFailure returns the places that the error of a Run is about.
func (p *pass) locateFailure(err error) diag.List {
	if wave, ok := errors.AsType[*apply.WaveError](err); ok {
		err = wave.Err
	}
	if waiting, ok := errors.AsType[*apply.WaitError](err); ok {
		return p.locateObjects(waiting.Pending)
	}
	return diag.From(p.rendering.Locate(err))
}
