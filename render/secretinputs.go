package render

import (
	"context"
	"encoding/base64"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// Redacted stands for a value that may reach a Secret.
const Redacted = "(secret)"

// minFragment is the length from which one text inside another is not taken for
// a coincidence.
const minFragment = 6

// renderFunc renders one program.
type renderFunc func(context.Context, Options) (*Bundle, error)

// PublicInputs returns the inputs as they may be shown and stored. Redacted are
// SecretInputs, and those whose text is in one of them or in a Secret.
func (b *Bundle) PublicInputs() map[string]string {
	out := maps.Clone(b.Inputs)
	if len(out) == 0 {
		return out
	}
	secrets := b.secretValues()
	for _, name := range b.SecretInputs {
		secrets = append(secrets, b.Inputs[name])
	}
	for name, value := range out {
		if slices.Contains(b.SecretInputs, name) || occursIn(secrets, strings.TrimSpace(value)) {
			out[name] = Redacted
		}
	}
	return out
}

func occursIn(texts []string, part string) bool {
	return part != "" && slices.ContainsFunc(texts, func(text string) bool {
		return strings.TrimSpace(text) == part || len(part) >= minFragment && strings.Contains(text, part)
	})
}

// presumeSecretInputs marks every input of a program that has a Secret.
func (b *Bundle) presumeSecretInputs() {
	if len(b.Inputs) > 0 && slices.ContainsFunc(b.Documents, func(d Document) bool { return api.Secret.Is(d.Object) }) {
		b.SecretInputs = slices.Sorted(maps.Keys(b.Inputs))
	}
}

// secretValues returns the decoded values of all Secrets, sorted.
func (b *Bundle) secretValues() []string {
	var values []string
	for _, d := range b.Documents {
		if !api.Secret.Is(d.Object) {
			continue
		}
		v, _ := lang.ParseJSON("", d.Object.JSON()) // canonical JSON
		for path, part := range v.All() {
			if part.Text == "" || !isSecretValue(d, path) {
				continue
			}
			if text, err := base64.StdEncoding.DecodeString(part.Text); err == nil && strings.HasPrefix(path, ".data") {
				part.Text = string(text)
			}
			values = append(values, part.Text)
		}
	}
	slices.Sort(values)
	return values
}

// publicPart matches the paths of a Secret that hold no values. A misspelt field may.
var publicPart = regexp.MustCompile(`^(\.(apiVersion|kind|metadata|type|immutable|sops)\b|$)`)

func isSecretValue(d Document, path string) bool {
	return api.Secret.Is(d.Object) && (!publicPart.MatchString(path) || strings.Contains(path, "last-applied-configuration"))
}

// IsSecret reports whether the text at a path of a document must not be shown: it is a value
// of a Secret, or has one of the SecretInputs in it.
func (b *Bundle) IsSecret(d Document, path, text string) bool {
	return isSecretValue(d, path) || slices.ContainsFunc(b.SecretInputs, func(name string) bool { return occursIn([]string{text}, b.Inputs[name]) })
}

// classifyInputs removes from b.SecretInputs those that provably reach no
// Secret: the program yields the same Secret values with unrelated values in
// their place. That holds whatever the program does to an input. A cleared
// input stays replaced, so two copies of a password cannot clear each other.
//
// It also sets b.KnownSecretInputs, and returns the fields that expose them.
func (b *Bundle) classifyInputs(ctx context.Context, render renderFunc, o Options, environment string) (exposures diag.List) {
	// An environment's name is public: it is part of the release's name.
	suspects := slices.DeleteFunc(b.SecretInputs, func(name string) bool { return b.Inputs[name] == "" || b.Inputs[name] == environment })
	b.SecretInputs, b.KnownSecretInputs = nil, nil
	secrets, base := b.secretValues(), b
	if len(suspects) > 1 { // commonly one evaluation clears all
		all := o
		for _, name := range suspects {
			all = all.withProbe(name, unrelatedValue(b.Inputs[name]))
		}
		if probe, _ := render(ctx, all); probe != nil && slices.Equal(secrets, probe.secretValues()) {
			return nil
		}
	}
	for _, name := range suspects {
		replaced := o.withProbe(name, unrelatedValue(b.Inputs[name]))
		probe, _ := render(ctx, replaced) // a failure proves nothing
		if probe != nil && slices.Equal(secrets, probe.secretValues()) {
			o, base = replaced, probe
			continue
		}
		b.SecretInputs = append(b.SecretInputs, name)

		if value := b.Inputs[name]; isKnownSecret(name, value, secrets, probe != nil) {
			b.KnownSecretInputs = append(b.KnownSecretInputs, name)
			exposures = append(exposures, b.findExposures(name, listSharedForms(value, secrets), base, probe)...)
		}
	}
	return exposures
}

// withProbe returns options for a probe in which one input has another value.
func (o Options) withProbe(name, value string) Options {
	inputs := &o.Offers
	if _, ok := o.Inputs[name]; ok {
		inputs = &o.Inputs
	}
	*inputs = maps.Clone(*inputs)
	(*inputs)[name] = value
	o.Probe = true
	return o
}

// unrelatedValue returns a value that shares only its type with the given one.
func unrelatedValue(value string) string {
	first, second := "writ-probe", "probe-writ"
	if _, err := strconv.ParseFloat(value, 64); err == nil {
		first, second = "2", "3"
	} else if isBoolean(value) {
		first, second = "true", "false"
	} else if strings.Contains(value, "@sha256:") {
		first = "writ/probe@sha256:" + strings.Repeat("1", 64)
	}
	if value == first {
		return second
	}
	return first
}

func isBoolean(value string) bool { return value == "true" || value == "false" }
