package apply

import (
	"bytes"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// The versions of the plan file format. [Plan.Encode] writes Format.
const (
	Format   = "writ.dev/plan/v2"
	formatV1 = "writ.dev/plan/v1"
)

// envelope is a plan as it is kept. The checksum is over the bytes of Plan as they were written: it
// finds what was cut off or edited. That a plan does what it says is found out when it is applied.
type envelope struct {
	Format   string          `json:"format"`
	Checksum string          `json:"checksum"`
	Plan     json.RawMessage `json:"plan"`
}

// planFile is what a file has beside the plan.
type planFile struct {
	// Secrets is a salted hash of the bundle's Secrets. It verifies that [CommitOptions.Bundle] has
	// the same values.
	Secrets string `json:"secrets,omitempty"`
	// Input is what the plan was computed from. Version 1 lacks it.
	Input *savedInput `json:"input,omitempty"`

	// isBare says that there was no file, and so no hash of the Secrets.
	isBare bool
}

// Encode returns p as a plan file for [Decode], and the plan's SHA-256 checksum, which
// lets a reviewer verify that the plan being applied is the one they approved. The file
// contains no Secret values; see [CommitOptions.Bundle].
func (p *Plan) Encode() (text []byte, checksum string, err error) {
	body, err := p.encodeBody()
	if err != nil {
		return nil, "", fmt.Errorf("write plan: %w", err)
	}

	format := Format
	if p.file != nil && p.file.Input == nil {
		format = formatV1
	}
	checksum = sum(body)
	return fmt.Appendf(nil, `{"format":%q,"checksum":%q,"plan":%s}`+"\n", format, checksum, body), checksum, nil
}

func (p *Plan) encodeBody() ([]byte, error) {
	file := p.file
	if file == nil {
		input, err := p.saveInput()
		if err != nil {
			return nil, err
		}
		file = &planFile{Secrets: hashSecrets(p.bundle, rand.Text()), Input: input}
	}

	body, err := json.Marshal(struct {
		plan.Plan
		planFile
	}{p.Plan, *file})
	return canonicalize(body), err
}

// UnmarshalJSON implements [json.Unmarshaler]. Such a plan is applied like a decoded one, from the
// documents that it records.
func (p *Plan) UnmarshalJSON(text []byte) error {
	*p = Plan{file: &planFile{isBare: true}}
	return json.Unmarshal(text, &p.Plan)
}

// canonicalize returns JSON with sorted keys and without white space, or nil if it is invalid.
func canonicalize(text []byte) []byte {
	v, err := object.Unmarshal(text)
	if err != nil {
		return nil
	}
	sorted, _ := object.Marshal(v) // what was decoded can be encoded
	return sorted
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
	var f envelope
	var syntax *json.SyntaxError
	err = json.Unmarshal(text, &f)
	if f.Checksum != sum(f.Plan) {
		f.Plan = f.restore()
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
	case f.Format != Format && f.Format != formatV1:
		return bad(fmt.Sprintf("the plan has format %q, and this version of Writ reads %q and %q", f.Format, formatV1, Format), "plan again with this version")
	case f.Checksum != sum(f.Plan):
		return bad("the plan was changed after it was made: its checksum is "+sum(f.Plan)+", not "+f.Checksum, "plan again; a plan cannot be edited")
	}
	if p, err = readPlan(f.Plan, f.Format); err != nil {
		return bad("not a plan of this version: "+strings.TrimPrefix(err.Error(), "json: "), "plan again with this version")
	}
	if p.Release == "" || p.Digest == "" || p.Namespace == "" {
		return bad("not a plan: it names no release", make)
	}
	return p, f.Checksum, nil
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

// hashIterations is the cost of testing one guess at the Secrets of a plan.
const hashIterations = 1 << 19

// hashSecrets returns a salted hash of all Secrets of a bundle, or "" if it has none. The hash is
// slow by design, because a reader of the plan can test guesses against it.
func hashSecrets(b *render.Bundle, salt string) string {
	text := b.Secrets()
	if len(text) == 0 {
		return ""
	}
	key, err := pbkdf2.Key(sha256.New, string(text), []byte(salt), hashIterations, sha256.Size)
	if err != nil {
		panic("apply: " + err.Error()) // only for parameters that FIPS 140 forbids
	}
	return salt + ":" + hex.EncodeToString(key)
}

// restore returns the plan as it was written, where another program has only formatted the file.
func (f envelope) restore() json.RawMessage {
	if f.Format != formatV1 {
		return canonicalize(f.Plan)
	}

	var compact, escaped bytes.Buffer
	_ = json.Compact(&compact, f.Plan) // the checksum reports invalid JSON
	json.HTMLEscape(&escaped, compact.Bytes())
	return escaped.Bytes()
}

func readPlan(body []byte, format string) (*Plan, error) {
	var content struct {
		plan.Plan
		planFile
		// Stages occur only in version 1. Their hooks and canaries have the same form as in a step.
		Stages []plan.Step `json:"stages"`
	}

	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	if format != formatV1 {
		d.DisallowUnknownFields()
	}
	if err := d.Decode(&content); err != nil {
		return nil, err
	}

	for _, s := range content.Stages {
		if len(s.Hooks) > 0 {
			content.Steps = append(content.Steps, plan.Step{Kind: plan.StepHooks, Phase: s.Phase, Hooks: s.Hooks})
		}
		if len(s.Canaries) > 0 {
			content.Steps = append(content.Steps, plan.Step{Kind: plan.StepCanary, Phase: s.Phase, Title: "canary", Canaries: s.Canaries})
		}
	}

	for _, o := range content.Objects {
		if (o.Base == nil || o.Base.Object.IsZero()) != (o.Action == Create) {
			return nil, fmt.Errorf("the action %q of %s does not fit its base", o.Action, o.Key)
		}
	}
	for _, r := range content.Others {
		if r.Object.IsZero() {
			return nil, errors.New("objects are adopted from something that is not a release")
		}
	}
	return &Plan{Plan: content.Plan, file: &content.planFile}, nil
}
