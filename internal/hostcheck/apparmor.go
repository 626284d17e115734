package hostcheck

import (
	"regexp"
	"strings"

	"github.com/writ-dev/writ/internal/shellword"
)

// InstallProfileArgs follow the path of writ in the command that installs its AppArmor profile.
const InstallProfileArgs = " apparmor | sudo tee /etc/apparmor.d/writ && sudo apparmor_parser -r /etc/apparmor.d/writ"

const (
	appArmorSysctl = "kernel.apparmor_restrict_unprivileged_userns"
	liftAppArmor   = "lift the restriction for all programs until the next boot with `sudo sysctl -w " + appArmorSysctl + "=0`"
)

var (
	// go run starts a program from its work directory, or from the build cache.
	temporaryPath = regexp.MustCompile(`/go-build|/[0-9a-f]{64}-d/`)
)

// IsTemporary reports whether go run built an executable. No profile can name its path.
func IsTemporary(executable string) bool { return temporaryPath.MatchString(executable) }

func describeAppArmorFix(executable string) string {
	switch {
	case strings.HasSuffix(executable, ".test"):
		return liftAppArmor
	case IsTemporary(executable):
		return "`go run` cannot have a profile, so run `go build -o bin/writ ./cmd/writ && bin/writ" + InstallProfileArgs +
			"` and then use bin/writ, or " + liftAppArmor
	}
	return "install Writ's profile with `" + shellword.Quote(executable) + InstallProfileArgs + "`, or " + liftAppArmor
}
