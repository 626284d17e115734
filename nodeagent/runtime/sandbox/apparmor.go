package sandbox

import (
	_ "embed"
	"fmt"
	"strings"

	"github.com/writ-dev/writ/internal/hostcheck"
)

//go:embed apparmor.profile
var appArmorTemplate string

// AppArmorInstallCommand installs the profile that AppArmorProfile returns.
const AppArmorInstallCommand = "writ" + hostcheck.InstallProfileArgs

// AppArmorProfile returns a profile that lets the program at an absolute path
// create user namespaces.
func AppArmorProfile(executable string) (string, error) {
	if !strings.HasPrefix(executable, "/") || strings.ContainsAny(executable, "\"\\*?[]{}^\n") {
		return "", fmt.Errorf("an AppArmor profile cannot name %q; install writ at a plain path, such as /usr/local/bin/writ", executable)
	}
	if hostcheck.IsTemporary(executable) {
		return "", fmt.Errorf("%s is a temporary executable of `go run`; run `go install ./cmd/writ` and use the installed one", executable)
	}
	return strings.Replace(appArmorTemplate, "EXECUTABLE", executable, 1), nil
}
