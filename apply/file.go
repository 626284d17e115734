package apply

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// Format identifies the version of the plan file format that [Plan.Encode] writes.
const Format = "writ.dev/plan/v1"

// file is a plan as it is kept. The checksum is over the bytes of Plan as they were
// written: it finds what was cut off or edited. That a plan does what it says is found out
// when it is applied.
type file struct {
	Format   string          `json:"format"`
	Checksum string          `json:"checksum"`
	Plan     json.RawMessage `json:"plan"`
}

// Encode returns p as a plan file for [Decode], and the plan's SHA-256 checksum, which
// lets a reviewer verify that the plan being applied is the one they approved. The file
// contains no Secret values; see [CommitOptions.Bundle].
func (p *Plan) Encode() (text []byte, checksum string, err error) {
	withSecrets := *p
	if p.bundle != nil {
		withSecrets.Secrets = sealed(p.bundle, rand.Text())
	}
	body, err := json.Marshal(&withSecrets)
	if err != nil {
		return nil, "", fmt.Errorf("write plan: %w", err)
	}
	checksum = sum(body)
	text, err = json.Marshal(file{Format: Format, Checksum: checksum, Plan: body})
	if err != nil {
		return nil, "", fmt.Errorf("write plan: %w", err)
	}
	return append(text, '\n'), checksum, nil
}

func sum(b []byte) string {
	h := sha256.Sum256(b)
	return "sha256:" + hex.EncodeToString(h[:])
}

// Decode parses a plan file written by [Plan.Encode] and returns the plan and its
// checksum. Changes to white space and key order are tolerated. If the file is
// truncated, edited or in another format, the error is a [diag.List] without positions.
func Decode(text []byte) (p *Plan, checksum string, err error) {
	bad := func(message, hint string) (*Plan, string, error) {
		return nil, "", diag.List{{Code: "PLAN", Message: message, Hint: hint}}
	}
	const make = "make one with 'writ plan DIR --out FILE'"
	var f file
	var syntax *json.SyntaxError
	err = json.Unmarshal(text, &f)
	if f.Checksum != sum(f.Plan) {
		f.Plan = f.restored()
	}
	switch {
	case IsBlank(text):
		return bad("the plan is empty", make)
	case errors.As(err, &syntax) && syntax.Offset >= int64(len(text)):
		return bad(fmt.Sprintf("the plan is truncated after %d bytes", len(text)), "copy it again, or "+make)
	case err != nil:
		return bad(fmt.Sprintf("not a plan: %v", err), make)
	case f.Format == "":
		return bad("not a plan: it has no format", make)
	case f.Format != Format:
		return bad(fmt.Sprintf("the plan has format %q, and this version of Writ reads %q", f.Format, Format), "plan again with this version")
	case f.Checksum != sum(f.Plan):
		return bad("the plan was changed after it was made: its checksum is "+sum(f.Plan)+", not "+f.Checksum, "plan again; a plan cannot be edited")
	}
	if p, err = readPlan(f.Plan); err != nil {
		return bad("not a plan of this version: "+strings.TrimPrefix(err.Error(), "json: "), "plan again with this version")
	}
	if p.Release == "" || p.Digest == "" || p.Namespace == "" {
		return bad("not a plan: it names no release", make)
	}
	return p, f.Checksum, nil
}

func readPlan(body []byte) (*Plan, error) {
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	d.DisallowUnknownFields()
	p := &Plan{fromFile: true}
	if err := d.Decode(p); err != nil {
		return p, err
	}

	p.markAdoptions()
	return p, nil
}

// restored is Plan as Encode wrote it, where another program has only changed white
// space and the order of keys.
func (f file) restored() json.RawMessage {
	v, err := object.Unmarshal(f.Plan)
	if err != nil {
		return f.Plan
	}
	sorted, err := object.Marshal(v)
	if err != nil {
		return f.Plan
	}
	p, err := readPlan(sorted)
	if err != nil {
		return f.Plan
	}
	body, err := json.Marshal(p)
	if err != nil {
		return f.Plan
	}
	return body
}

// IsBlank reports whether text is empty, "{}" or "null", ignoring surrounding white
// space.
func IsBlank(text []byte) bool {
	return slices.Contains([]string{"", "{}", "null"}, string(bytes.TrimSpace(text)))
}

// IsPlan reports whether text looks like a plan file or a JSON-encoded [Plan],
// regardless of white space and key order. It does not validate the plan, and
// recognizes a plan file that is truncated after its format field.
func IsPlan(text []byte) bool {
	d := json.NewDecoder(bytes.NewReader(text))
	if t, err := d.Token(); err != nil || t != json.Delim('{') {
		return false
	}
	has := map[any]bool{}
	for d.More() {
		name, err := d.Token()
		var value json.RawMessage
		if err != nil || d.Decode(&value) != nil {
			return false
		}
		if name == "format" {
			return bytes.HasPrefix(value, []byte(`"writ.dev/plan/`))
		}
		has[name] = true
	}
	return has["release"] && has["digest"] && has["objects"]
}

// markAdoptions completes a plan of a version that told of adoptions only in words.
func (p *Plan) markAdoptions() {
	for i, o := range p.Objects {
		p.Objects[i].Adopted = o.Adopted || o.Why == whyAdopted || o.From != ""
		p.Objects[i].AdoptsFields = o.AdoptsFields || o.Action == Unchanged && o.Why != "" && !p.Objects[i].Adopted
	}
}
