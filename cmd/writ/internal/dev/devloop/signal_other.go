//go:build !unix

package devloop

import "os"

// isFromTerminal is always true, because Windows signals all processes of a console.
func isFromTerminal(os.Signal) bool { return true }
