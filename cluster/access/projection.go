package access

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"strings"
)

// DeriveSecret returns 48 hexadecimal digits that depend only on its arguments.
func DeriveSecret(seed string, purpose ...string) string {
	mac := hmac.New(sha256.New, []byte(seed))
	mac.Write([]byte(strings.Join(purpose, "\x00")))
	return fmt.Sprintf("%x", mac.Sum(nil)[:24])
}
