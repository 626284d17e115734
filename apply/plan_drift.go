package apply

import (
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
)

// Class is the cause of a [Drift].
type Class string

// The classes of drift.
const (
	// Edited marks a field that a user or another tool added, changed or removed.
	Edited Class = "edited"
	// Controlled marks a field that a controller in the cluster manages.
	Controlled Class = "controller"
	// DefaultedField marks an omitted field that the server set to a default.
	DefaultedField Class = "defaulted"
)

// Drift is a live field that differs from what the release last applied.
type Drift struct {
	// Key identifies the object.
	Key object.Key `json:"key"`
	// Path is the field's path, such as ".spec.replicas".
	Path string `json:"path"`
	// Applied is the JSON value that was last applied, or nil if there was none.
	Applied any `json:"applied,omitempty"`
	// Live is the JSON value in the cluster, or nil if there is none.
	Live any `json:"live,omitempty"`
	// Class is the cause of the difference.
	Class Class `json:"class"`
	// By is the field manager that set Live, or nil if it is unknown.
	By *diff.Owner `json:"by,omitempty"`
}

// classifyDrift finds the cause of each change from the previous document to live.
func classifyDrift(k object.Key, changes []diff.Change, live map[string]any) (drift []Drift) {
	var owners diff.Owners
	for _, c := range changes {
		if secret.Is(k) && secret.Holds(c.Path) {
			continue // the values applied before are not kept
		}
		if owners == nil {
			owners = diff.ReadOwners(live)
		}
		d := Drift{Key: k, Path: c.Path, Applied: c.Old, Live: c.New, Class: Edited}
		owner, ok := owners.Of(c.Path)
		ok = ok && owner.Manager != "before-first-apply" // Kubernetes' name for fields that had no owner
		switch {
		case ok && owner.Manager == api.ManagerApply && c.New != nil:
			continue // another application of Writ's
		case ok && owner.Manager == api.ManagerBindings:
			continue // a restart for new variables
		case ok && owner.Manager == api.ManagerSystem, ok && c.Old == nil && diff.IsControllerManager(owner.Manager),
			ok && c.Old != nil && mayFill(owner.Manager) && isFilled(c.Old, c.New, owner.Manager):
			d.Class, d.By = Controlled, new(owner)
		case ok && c.New != nil:
			d.By = new(owner)
		case c.Old == nil || c.Old == "" && c.New != nil: // clusterIP: "" asks for an address
			d.Class = DefaultedField
		}
		drift = append(drift, d)
	}
	return drift
}

// reportDrift adds an item's drift to the plan, except that of ignored fields and what an
// unfinished apply has removed.
func (p *planner) reportDrift(it *item) {
	for _, d := range it.comparison.drift {
		isFromAttempt := d.By == nil && d.Class == Edited && p.release.HasWritten(it.Key)
		if isFromAttempt || it.ignores(d.Path) {
			continue
		}
		if d.Class == DefaultedField {
			p.defaulted++
		}
		if d.Class != DefaultedField || p.options.Defaulted {
			d.Applied, d.Live = p.mask.Value(d.Path, d.Applied), p.mask.Value(d.Path, d.Live)
			p.drift = append(p.drift, d)
		}
	}
}
