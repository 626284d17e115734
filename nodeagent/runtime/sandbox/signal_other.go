//go:build !unix

package sandbox

import "os"

// IsFromTerminal is always true, because Windows signals all processes of a console.
func IsFromTerminal(os.Signal) bool { return true }
