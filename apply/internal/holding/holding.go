// Package holding recognizes a rejection that deleting another object would end,
// because that holds an address, a port, a host name or a share of a quota.
package holding

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/object"
)

var (
	allocated     = regexp.MustCompile(`([0-9a-f.:]+):? (?:provided (?:port|IP) )?is already (?:allocated|in use)`)
	exceededQuota = regexp.MustCompile(`exceeded quota: .*?, requested: (\S+), used`)
	word          = regexp.MustCompile(`[a-z0-9./-]*[a-z0-9]`)
)

// Explains reports whether a server rejected an object only for what holder, of the
// same kind, has. message is the server's.
func Explains(holder object.Object, rejected object.Key, message string) bool {
	if holder.Group() != rejected.Group || holder.Kind() != rejected.Kind {
		return false
	}
	if m := allocated.FindStringSubmatch(message); m != nil {
		value := strings.TrimSuffix(m[1], ":")
		return bytes.Contains(holder.JSON(), []byte(`"`+value+`"`)) || regexp.MustCompile(`[nN]odePort":`+regexp.QuoteMeta(value)+`\b`).Match(holder.JSON())
	}
	if m := exceededQuota.FindStringSubmatch(message); m != nil {
		// A count is freed for sure. Storage or CPU may not be enough for the new object.
		return holder.Namespace() == rejected.Namespace && !slices.ContainsFunc(strings.Split(m[1], ","), func(asked string) bool {
			return !strings.HasSuffix(asked, "=1") || strings.Contains(asked, "cpu") || strings.Contains(asked, "storageclass")
		})
	}
	// Such as an Ingress controller's webhook, about a host and path.
	return holder.Key() != rejected && strings.Contains(message, "already") && slices.Contains(word.FindAllString(message, -1), holder.Namespace()+"/"+holder.Name())
}
