package lower

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/access"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// Documents have only each consumer's current login. After a rotation, the provider's live
// Secret also has the old one, until a later plan finds that its overlap is over.

const (
	// annotationRetiring on a provider's logins maps each old user to the Secrets of the
	// bindings that replace it, separated by spaces.
	annotationRetiring = "writ.dev/retiring"
	// annotationOverlap on a rotated binding's Secret is its overlap in seconds, if that
	// is not the default. Zero ends the old logins at once.
	annotationOverlap = "writ.dev/overlap"
)

// markOverlap records in the annotations of a binding's Secret how long old logins last.
func markOverlap(annotations map[string]string, d *api.Dependency, class *api.ServiceClass) {
	switch request := d.Annotations[api.AnnotationRotate]; {
	case strings.HasSuffix(request, api.RotateNow):
		annotations[annotationOverlap] = "0"
	case request != "" && class.Spec.Binding.OverlapSeconds != nil:
		annotations[annotationOverlap] = strconv.Itoa(int(*class.Spec.Binding.OverlapSeconds))
	}
}

// readOverlap returns how long the old logins of a binding last, if they are kept at all.
func readOverlap(binding object.Object) time.Duration {
	seconds, err := strconv.Atoi(binding.Meta().Annotations[annotationOverlap])
	if err != nil || seconds == 0 {
		return api.DefaultOverlap
	}
	return time.Duration(seconds) * time.Second
}

// EndsOldLogins reports whether the change of a binding's Secret is a rotation without overlap.
func EndsOldLogins(live, next object.Object) bool {
	old, user := ReadUser(live), ReadUser(next)
	return old != "" && user != "" && old != user && next.Meta().Annotations[annotationOverlap] == "0"
}

// OldLogin is a login that stays valid after a rotation.
type OldLogin struct {
	// Consumer is its workload, as "namespace/Kind/name".
	Consumer string
	// Until is the end of the overlap. It is zero if that has yet to begin.
	Until time.Time
}

// Overlap has what KeepOldLogins knows of the cluster.
type Overlap struct {
	// Live has the generated Secrets.
	Live map[object.Key]object.Object
	Now  time.Time
	// IsRollback gives every rotation an overlap: an earlier revision's emergency is over.
	IsRollback bool
	// IsRolledOut reports whether a consumer, "namespace/Kind/name", has only current pods.
	IsRolledOut func(consumer string) (bool, error)
}

// KeepOldLogins adds to the providers' Secrets among filled documents the logins that
// rotations or renames have replaced, and that are still in their overlap or may still be in use.
func (o Overlap) KeepOldLogins(documents []render.Document) (kept []OldLogin, err error) {
	bindings := map[string]object.Object{} // by their current user
	for _, d := range documents {
		if user := ReadUser(d.Object); user != "" {
			bindings[user] = d.Object
		}
	}

	for i, d := range documents {
		if !IsLogins(d.Object) {
			continue
		}

		logins, err := o.keepInSecret(&documents[i], bindings)
		if err != nil {
			return nil, err
		}
		kept = append(kept, logins...)
	}
	return kept, nil
}

func (o Overlap) keepInSecret(provider *render.Document, bindings map[string]object.Object) (kept []OldLogin, err error) {
	live := o.Live[provider.Object.Key()]
	had, wanted := ReadData(live), ReadData(provider.Object)

	served := map[string]object.Object{} // bindings by "namespace/name"
	successors := ReadRetiring(live)
	var added []string
	for _, user := range slices.Sorted(maps.Keys(wanted)) {
		b, ok := bindings[user]
		if !ok {
			continue
		}

		name := b.Namespace() + "/" + b.Name()
		served[name] = b
		if old := ReadUser(o.Live[b.Key()]); old != "" {
			successors[old] = name
		} else {
			added = append(added, name)
		}
	}

	tree := provider.Object.Tree()
	retiring := map[string]string{}
	for _, user := range slices.Sorted(maps.Keys(had)) {
		if _, isCurrent := wanted[user]; isCurrent {
			continue
		}

		names := slices.DeleteFunc(strings.Fields(successors[user]), func(name string) bool { return served[name].IsZero() })
		if successors[user] == "" {
			names = added // any of them may be its binding under a new name
		}
		if slices.ContainsFunc(names, func(name string) bool { return o.isUrgent(served[name]) }) {
			continue
		}

		for _, name := range names {
			login, isNeeded, err := o.evaluateOldLogin(user, served[name])
			if err != nil {
				return nil, err
			}
			if isNeeded {
				kept = append(kept, login)
				retiring[user] = strings.Join(names, " ")
				descend(tree, "data")[user] = base64.StdEncoding.EncodeToString(had[user])
			}
		}
	}

	annotations := descend(tree, "metadata.annotations")
	delete(annotations, annotationRetiring)
	if len(retiring) > 0 {
		text, _ := json.Marshal(retiring) // it holds only strings
		annotations[annotationRetiring] = string(text)
	}
	provider.Object, err = object.FromTree(tree)
	return kept, err
}

func (o Overlap) isUrgent(binding object.Object) bool {
	return !o.IsRollback && EndsOldLogins(o.Live[binding.Key()], binding)
}

// evaluateOldLogin reports whether an earlier user of a binding must stay valid.
func (o Overlap) evaluateOldLogin(user string, binding object.Object) (_ OldLogin, isNeeded bool, err error) {
	consumer := binding.Meta().Annotations[AnnotationConsumer]
	old := access.OldCredential{Overlap: readOverlap(binding)}

	live := o.Live[binding.Key()]
	if current := ReadUser(live); current != "" && current != user {
		old.ReplacedAt = findLastWrite(live)
	}

	// The workload is read only if the answer depends on it.
	if !old.IsNeeded(o.Now) {
		isRolledOut, err := o.IsRolledOut(consumer)
		if err != nil {
			return OldLogin{}, false, err
		}
		old.MayBeInUse = !isRolledOut
	}
	return OldLogin{Consumer: consumer, Until: old.FindOverlapEnd()}, old.IsNeeded(o.Now), nil
}

// findLastWrite returns a time that is not before a Secret's last rotation.
func findLastWrite(o object.Object) time.Time {
	secret, _ := api.Decode[corev1.Secret](o) // ReadUser has decoded it
	last := secret.CreationTimestamp.Time
	for _, entry := range secret.ManagedFields {
		if entry.Time != nil && entry.Time.After(last) {
			last = entry.Time.Time
		}
	}
	return last
}

// ReadData returns the data of a Secret, which may be zero.
func ReadData(o object.Object) map[string][]byte {
	if o.IsZero() {
		return nil
	}
	secret, err := api.Decode[corev1.Secret](o)
	if err != nil {
		return nil
	}
	return secret.Data
}

// ReadUser returns the generated user of a binding's Secret, and "" for any other object.
func ReadUser(o object.Object) string {
	if o.IsZero() || !NeedsSeed(o) || !strings.HasPrefix(o.Name(), bindingPrefix) {
		return ""
	}
	return string(ReadData(o)["username"])
}

// ReadRetiring returns the old users of a provider's Secret, which may be zero.
func ReadRetiring(o object.Object) map[string]string {
	var owners map[string]string
	if o.IsZero() || json.Unmarshal([]byte(o.Meta().Annotations[annotationRetiring]), &owners) != nil || owners == nil {
		return map[string]string{}
	}
	return owners
}

// DropOldLogins returns a document as it was before KeepOldLogins.
func DropOldLogins(o object.Object) object.Object {
	if !IsLogins(o) || len(ReadRetiring(o)) == 0 {
		return o
	}

	tree := o.Tree()
	for user := range ReadRetiring(o) {
		delete(descend(tree, "data"), user)
	}
	delete(descend(tree, "metadata.annotations"), annotationRetiring)
	if dropped, err := object.FromTree(tree); err == nil {
		return dropped
	}
	return o
}
