// Package copies manages temporary copies of an environment, on either target.
//
// A copy is one release and a [Mark], in a namespace that it either owns or is a guest in. The
// mark is written first, so whatever a killed client leaves can be listed and removed. Every
// change happens under the copy's [Lock]. Nothing outside the namespace is ever owned, changed or
// deleted. An owned namespace is deleted only if all that is in it is the copy's, and a guest
// never changes its namespace or the other objects there.
package copies

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
)

const (
	// maxName bounds the name that a user gives, in bytes.
	maxName = 255
	// maxLabel leaves room for the rest of a label in a host name.
	maxLabel = 40
	// maxPrefix leaves room for the label in the name of the namespace.
	maxPrefix = 40
)

// Identity says which copy a namespace holds.
type Identity struct {
	// Name is the copy's name as the user gave it, such as a branch name.
	Name        string `json:"name"`
	Project     string `json:"project"`
	Environment string `json:"environment,omitempty"`
	Namespace   string `json:"namespace"`
	// IsGuest says that the namespace is somebody else's.
	IsGuest bool `json:"guest,omitempty"`
	// Release is set for a guest. The release of any other copy has the name of its namespace.
	Release string `json:"release,omitempty"`
}

func (id Identity) getReleaseName() string { return cmp.Or(id.Release, id.Namespace) }

// GetHostNamespace returns the Request.Namespace that leads to the copy.
func (id Identity) GetHostNamespace() string {
	if id.IsGuest {
		return id.Namespace
	}
	return ""
}

// FormatRemoval returns the command that removes the copy from any directory.
func (id Identity) FormatRemoval() string {
	command := "writ delete --copy " + id.getReleaseName()
	if id.IsGuest {
		command += " --copy-namespace " + id.Namespace
	}
	return command
}

// moveTo returns the identity that the copy has as a guest in a namespace.
func (id Identity) moveTo(namespace string) Identity {
	id.IsGuest = true
	id.Release = id.Namespace
	id.Namespace = namespace
	return id
}

// ValidateName accepts any name from which a label can be derived.
func ValidateName(name string) error {
	switch {
	case strings.TrimSpace(name) == "":
		return terminal.UsageError("--copy is empty; pass a name, such as that of a branch or pr-12")
	case len(name) > maxName:
		return terminal.Usagef("--copy has more than %d bytes; pass a shorter name", maxName)
	case terminal.Sanitize(name) != name:
		return terminal.Usagef("--copy %q has control characters or is not UTF-8; pass a printable name", name)
	}
	return nil
}

// identify derives the namespace of a copy, and the DNS label that stands for its name. release
// is the name of the environment's own.
func identify(project, environment, release, name string) (id Identity, label string) {
	prefix := toLabel(release, maxPrefix)
	label = toLabel(name, min(maxLabel, validation.DNS1123LabelMaxLength-len(prefix)-1))
	return Identity{Name: name, Project: project, Environment: environment, Namespace: prefix + "-" + label}, label
}

var notInLabel = regexp.MustCompile(`[^a-z0-9]+`)

// toLabel returns text if it is a DNS label within the limit. Otherwise the result ends in a hash,
// which keeps feature/a and feature_a apart.
func toLabel(text string, limit int) string {
	if len(text) <= limit && len(validation.IsDNS1123Label(text)) == 0 {
		return text
	}

	hash := fmt.Sprintf("%.3x", sha256.Sum256([]byte(text)))
	readable := strings.Trim(notInLabel.ReplaceAllString(strings.ToLower(text), "-"), "-")
	readable = strings.TrimRight(readable[:min(len(readable), limit-len(hash)-1)], "-")
	return strings.TrimPrefix(readable+"-"+hash, "-")
}

// String describes the copy in a sentence.
func (id Identity) String() string {
	if id.Environment == "" {
		return fmt.Sprintf("copy %s of %s", id.Name, id.Project)
	}
	return fmt.Sprintf("copy %s of %s in %s", id.Name, id.Project, id.Environment)
}
