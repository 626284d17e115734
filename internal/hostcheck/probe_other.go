//go:build !linux

package hostcheck

// Init returns at once.
func Init() {}

// Probe reports that pods need Linux.
func Probe(bool) *Restriction {
	return &Restriction{Cause: "pods need Linux", Fix: "use a Linux virtual machine, or WSL 2"}
}
