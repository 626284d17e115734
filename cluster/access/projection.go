package access

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
)

// BuildBindingEntries returns the files of a consumer's binding, in the layout of
// servicebinding.io. The login is used only if the class has passwords.
//
// Deprecated: Use [DescribeBinding], which also covers variables and existing services.
func BuildBindingEntries(s Getter, class *api.ServiceClass, offer api.OfferReference, username, password string) map[string]string {
	d := &api.Dependency{Spec: api.DependencySpec{Target: api.DependencyTarget{Class: class.Name, Offer: &offer}}}
	address, unknown := findAddress(s, d)
	if unknown != "" {
		address.Port = ""
	}

	entries, problem := binding.ForInstance(class, address)
	if problem != nil {
		return nil
	}
	return fillValues(entries.List(), map[string]string{"username": username, "password": password})
}

// DeriveSecret returns 48 hexadecimal digits that depend only on its arguments.
func DeriveSecret(seed string, purpose ...string) string {
	mac := hmac.New(sha256.New, []byte(seed))
	mac.Write([]byte(strings.Join(purpose, "\x00")))
	return fmt.Sprintf("%x", mac.Sum(nil)[:24])
}
