package apply

import (
	"bytes"
	"cmp"
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"strings"

	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/diff"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

// guesses is how many digests a guess at the Secrets of a plan costs.
const guesses = 1 << 19

// sealed is a digest of all Secrets of a bundle together, with its salt; empty when
// there are none. Whoever reads a plan can try values against it, so that it takes
// long to compute.
func sealed(b *render.Bundle, salt string) string {
	text := b.Secrets()
	if len(text) == 0 {
		return ""
	}
	key, err := pbkdf2.Key(sha256.New, string(text), []byte(salt), guesses, sha256.Size)
	if err != nil {
		panic("apply: " + err.Error()) // only for parameters that FIPS 140 forbids
	}
	return salt + ":" + hex.EncodeToString(key)
}

// sameSecrets reports whether a plan from a file was made of b's Secrets.
func (p *Plan) sameSecrets(b *render.Bundle) bool {
	salt, _, _ := strings.Cut(p.Secrets, ":")
	return sealed(b, salt) == p.Secrets
}

// readMask returns the mask for the secret inputs and the Secrets of b, which may be nil, and for the
// live Secrets among keys. Those have the values that a plan replaces.
func readMask(ctx context.Context, live *reader, keys []object.Key, b *render.Bundle) (secret.Mask, error) {
	b = cmp.Or(b, &render.Bundle{})

	var inputs, values []string
	for _, name := range b.KnownSecretInputs {
		inputs = append(inputs, b.Inputs[name])
	}
	for _, d := range b.Documents {
		values = append(values, secret.ListValues(d.Object)...)
	}

	for _, k := range keys {
		if !secret.Is(k) {
			continue
		}

		o, err := live.get(ctx, k)
		if err != nil {
			return secret.Mask{}, err
		}
		values = append(values, secret.ListValues(o)...)
	}

	mask := secret.NewMask(append(values, inputs...), nil)
	mask.Unique = inputs
	return mask, nil
}

func maskChange(m secret.Mask, c diff.Change) diff.Change {
	c.Old, c.New = m.Value(c.Path, c.Old), m.Value(c.Path, c.New)
	return c
}

// maskBase returns the live object as it may be shown or saved.
func (o ObjectPlan) maskBase() object.Object {
	if o.Base == nil {
		return object.Object{}
	}
	return o.Base.mask.Object(o.Base.Object)
}

// unmaskBase gives the base of a saved plan the values that its file lacks, from a live object
// that has not changed since. The later steps and a rollback need them.
func (cm *commit) unmaskBase(kind api.Kind, base *Base, live object.Object) (err error) {
	if cm.plan.fromFile && !secret.Is(live.Key()) && bytes.Contains(base.Object.JSON(), []byte(render.Redacted)) {
		base.Object, err = object.FromTree(own(kind, live.Tree()))
	}
	return err
}

// with returns a copy of m in which name is v.
func with(m map[string]any, name string, v any) map[string]any {
	out := make(map[string]any, len(m)+1)
	maps.Copy(out, m)
	out[name] = v
	return out
}

// MarshalJSON implements [json.Marshaler]. It replaces Secret values with digests and
// sets Sealed in the output if it does.
func (o ObjectPlan) MarshalJSON() ([]byte, error) {
	type plain ObjectPlan
	p := plain(o)
	if o.Base != nil {
		p.Base = &Base{UID: o.Base.UID, ResourceVersion: o.Base.ResourceVersion, Object: o.maskBase()}
	}

	if secret.Is(o.Key) && !o.Object.IsZero() && !o.Sealed {
		sealed, err := object.FromTree(secret.NewSealer().Tree(o.Object.Tree()))
		if err != nil {
			return nil, err
		}
		p.Object, p.Sealed = sealed, true
	}
	return json.Marshal(p)
}
