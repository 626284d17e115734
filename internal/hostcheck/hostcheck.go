// Package hostcheck finds out whether this machine allows pods and, if it does not,
// which setting is the cause. It never changes or bypasses a setting.
package hostcheck

// Restriction is a reason why pods cannot run.
type Restriction struct {
	// Cause and Fix are one line each.
	Cause, Fix string
}

func (r *Restriction) Error() string { return r.Cause + "; " + r.Fix }
