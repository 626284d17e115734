package render

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

var (
	credentialName = regexp.MustCompile(`(?i)((^|[-_.])pass|password|passwd|passphrase|pwd?|token|api[-_]?key)$`)
	lastWord       = regexp.MustCompile(`([A-Z]?[a-z]+|[A-Z]+)$`)
	// publicWords end the names of inputs that Secrets and other documents commonly share.
	publicWords = strings.Fields(`app bucket cluster database db domain email env environment host hostname id image
		name namespace port region stage tag user username version zone`)
	plainAddress = regexp.MustCompile(`^(https?://)?([a-z0-9-]+\.)+([a-z]{2,}|\d+)(:\d+)?/?$`)
	urlPassword  = regexp.MustCompile(`://[^/@]*:[^/@]+@`)
	digestText   = regexp.MustCompile(`[0-9a-z]{8,}`)
)

// IsCredential reports whether the name or the form of an input says that it is a credential.
func IsCredential(name, value string) bool {
	return value != "" && !isBoolean(value) && (credentialName.MatchString(name) || urlPassword.MatchString(value))
}

// IsConfidential reports whether the value of a Secret's key is to be hidden in other objects too.
// That excludes the values that Secrets commonly share with them, and placeholders.
func IsConfidential(name, value string) bool {
	if len(value) < minFragment || plainAddress.MatchString(value) || strings.Contains(value, lang.Unknown) {
		return false
	}

	describesBinding := name == "type" || name == "provider"
	return IsCredential(name, value) || !hasPublicName(name) && !describesBinding
}

// isKnownSecret decides about an input that was not cleared. That alone proves little: its probe
// may have failed, and a Secret also holds such values as a host and a user name.
func isKnownSecret(name, value string, secrets []string, wasProbed bool) bool {
	isInSecret := len(listSharedForms(value, secrets)) > 0
	if IsCredential(name, value) {
		return wasProbed || isInSecret
	}

	return isInSecret && !hasPublicName(name) && len(value) >= minFragment
}

func hasPublicName(name string) bool {
	return slices.Contains(publicWords, strings.ToLower(lastWord.FindString(name))) || strings.HasPrefix(name, "image_")
}

// listSharedForms returns the encodings of those parts of an input that are in a Secret,
// except for addresses.
func listSharedForms(value string, secrets []string) (shared []string) {
	for _, part := range splitInput(value) {
		forms := encodedForms(part)
		if !plainAddress.MatchString(part) && slices.ContainsFunc(forms, func(f string) bool { return occursIn(secrets, f) }) {
			shared = append(shared, forms...)
		}
	}
	return shared
}

// findExposures reports, once per document, a field outside Secret values that reveals a secret
// input. With a probe, that is a field that differs from base. Without, it has one of forms in it.
func (b *Bundle) findExposures(name string, forms []string, base, probe *Bundle) (problems diag.List) {
	var before, after map[string]string
	if probe != nil {
		before, after = base.indexFields(), probe.indexFields()
	}

	for _, d := range b.Documents {
		for path, part := range d.Origin.Value().All() {
			if part.Text == "" || isSecretValue(d, path) {
				continue
			}

			isExposed := slices.ContainsFunc(forms, func(f string) bool { return occursIn([]string{part.Text}, f) })
			if probed, ok := after[d.Origin.Path+path]; ok {
				given := before[d.Origin.Path+path]
				isExposed = probed != given && (isExposed || !differInDigest(probed, given))
			}
			if !isExposed {
				continue
			}

			// The position identifies the document, whose name may have the input in it.
			problems = append(problems, diag.Diagnostic{
				Code: "SecretInputExposed", Pos: d.Origin.Field(path), Path: path,
				Message: fmt.Sprintf("input %q flows into a Secret and into this field, which plans would show and viewers could read", name),
				Hint:    "refer to the Secret, such as with secretKeyRef; if the input is public, end its name with a word such as name, host or id",
			})
			break
		}
	}
	return problems
}

// differInDigest reports whether two texts are equal but for a checksum or a name's hash suffix.
func differInDigest(a, b string) bool {
	return len(a) == len(b) && digestText.ReplaceAllString(a, "") == digestText.ReplaceAllString(b, "")
}

// checkSharedSecrets finds the secret inputs that reach a program again, under another name or
// in a unit without their Secret. It drops such a bundle, and returns the number of problems.
func checkSharedSecrets(bundles []*Bundle, problems []diag.List) (found int) {
	secrets := map[string]bool{}
	for _, b := range bundles {
		if b != nil {
			for _, name := range b.KnownSecretInputs {
				secrets[b.Inputs[name]] = true
			}
		}
	}

	for i, b := range bundles {
		if b == nil {
			continue
		}
		for name, value := range b.Inputs {
			// A development database often has its user's name as the password.
			isCoincidence := len(value) < minFragment || hasPublicName(name) && !IsCredential(name, value)
			if !secrets[value] || isCoincidence || slices.Contains(b.KnownSecretInputs, name) {
				continue
			}
			if exposures := b.findExposures(name, encodedForms(value), nil, nil); len(exposures) > 0 {
				bundles[i] = nil
				problems[i] = append(problems[i], exposures...)
				found += len(exposures)
			}
		}
	}
	return found
}

// indexFields returns the text of every field by its path in the program's value.
func (b *Bundle) indexFields() map[string]string {
	fields := map[string]string{}
	for _, d := range b.Documents {
		for path, part := range d.Origin.Value().All() {
			fields[d.Origin.Path+path] = part.Text
		}
	}
	return fields
}
