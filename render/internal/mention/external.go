package mention

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/envvar"
)

var (
	// displayKey matches the variables and options whose addresses a program shows to
	// browsers, announces, or compares, instead of connecting to them.
	displayKey = regexp.MustCompile(`(?i)(^|[-_.])(public|origins?|redirects?|callback|cors|csp|referr?er|frontend|browser|canonical|` +
		`homepage|website|link|logo|cdn|docs|audience|advertised?|announce|listen|bind|vite|react_app)($|[-_.])|` +
		`(^|[-_.])(site|root|external)[-_.]?ur[il]$|^-*(app|base|nextauth)[-_.]?ur[il]$`)
	// domainName matches a name that ends like one in the DNS, unlike "v1.2".
	domainName = regexp.MustCompile(`^([a-z0-9][-a-z0-9]*\.)+[a-z][-a-z0-9]+$`)
	// inlineKey matches a text that ends with the key of the next host, as in --url=https://.
	inlineKey = regexp.MustCompile(`([-.\w]+)=[^\s=]*$`)
	// imagePath matches what follows the host in the name of an image.
	imagePath = regexp.MustCompile(`^:\d+/`)
	// localSuffixes end the names of the machine itself and of Services.
	localSuffixes = []string{".localhost", ".localdomain", ".svc", ".cluster.local"}
	// wellKnownDomains end a bare NAME:NUMBER that is a host. Others, such as app.py:80, may not be.
	wellKnownDomains = []string{".com", ".net", ".org", ".io", ".dev", ".cloud", ".app", ".gov", ".edu", ".info", ".lan", ".local", ".test", ".internal", ".example"}
)

// findExternalName returns the name or IPv4 address by which a Dependency would allow a
// host outside the cluster. It returns "" if the program is unlikely to connect to one.
// h is a result of envvar.FindHosts(key, text).
func findExternalName(key, text string, h envvar.Host) string {
	if m := inlineKey.FindStringSubmatch(text[:h.Start]); m != nil {
		key = m[1]
	} else if strings.Contains(key, "=") { // the previous argument has its own value
		key = ""
	}

	name := strings.TrimSuffix(h.Name, ".")
	if h.Port == 0 || displayKey.MatchString(key) {
		return ""
	}
	if address, err := netip.ParseAddr(name); err == nil {
		if !address.IsGlobalUnicast() {
			return ""
		}
		return name
	}

	hasSuffix := func(suffix string) bool { return strings.HasSuffix(name, suffix) }
	if !domainName.MatchString(name) || slices.ContainsFunc(localSuffixes, hasSuffix) {
		return ""
	}

	isWellKnown := slices.ContainsFunc(wellKnownDomains, hasSuffix)
	if h.IsAmbiguous && (!isWellKnown || imagePath.MatchString(text[h.End:])) {
		return ""
	}

	// SERVICE.NAMESPACE has two labels too, but rarely ends like a country's domain.
	if _, last, _ := strings.Cut(name, "."); !isWellKnown && !strings.Contains(last, ".") && len(last) > 2 {
		return ""
	}
	return name
}

// proposeLabel returns a key for the dependency on an external host.
func proposeLabel(host string) string {
	label := strings.ReplaceAll(host, ".", "-")
	if label[0] <= '9' {
		label = "host-" + label
	}
	return strings.TrimRight(label[:min(len(label), 40)], "-")
}
