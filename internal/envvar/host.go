package envvar

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Host is a host name in a text.
type Host struct {
	// Name is in lower case. It is text[Start:End].
	Name       string
	Start, End int
	// Port is the one that is written, or the default of a URL's scheme, or 0.
	Port int
	// IsAmbiguous is set for a bare NAME:NUMBER, which could also be an image.
	IsAmbiguous bool
}

const hostPattern = `([A-Za-z0-9_][-A-Za-z0-9_.]*)(?::([0-9]{1,5}))?`

var (
	urlPattern      = regexp.MustCompile(`([A-Za-z][-+A-Za-z0-9]*):///?(?:[^\s/]*@)?([^\s/?#,;"'|&)]*)[^\s,;"'|]*`)
	wordPattern     = regexp.MustCompile(`[^\s,;="'()\[\]|&]+`)
	addressPattern  = regexp.MustCompile(`^(?:.*@)?` + hostPattern + `$`)
	withPathPattern = regexp.MustCompile(`^(?:.*@)?([A-Za-z0-9_][-A-Za-z0-9_.]*):([0-9]{1,5})/`)
	// hostKey matches the variables, options and keys whose value is a host.
	hostKey = regexp.MustCompile(`(?i)(^-h|(host|hostname|addr|address|addresse|server|endpoint|broker)s?)$`)
	// otherKey matches those whose value only looks like one.
	otherKey = regexp.MustCompile(`(?i)(image|allowed_?hosts|virtual_?host|no_proxy)$`)

	schemePorts = map[string]int{
		"http": 80, "ws": 80, "https": 443, "wss": 443, "postgres": 5432, "postgresql": 5432, "mysql": 3306,
		"redis": 6379, "amqp": 5672, "mongodb": 27017, "nats": 4222, "mqtt": 1883, "smtp": 25, "ldap": 389,
	}
)

// ListWords splits a value at the spaces, quotes and separators that no address has.
func ListWords(text string) []string { return wordPattern.FindAllString(text, -1) }

// IsNeverHost reports whether the value of a key only looks like a host, as that of IMAGE does.
func IsNeverHost(key string) bool { return otherKey.MatchString(key) }

// FindHosts returns the hosts in URLs, in HOST:PORT pairs, and after keys such as DB_HOST,
// --host or host=. key is the name of the variable, or the preceding argument.
func FindHosts(key, text string) (hosts []Host) {
	if otherKey.MatchString(key) {
		return nil
	}
	rest := []byte(text)
	for _, m := range urlPattern.FindAllStringSubmatchIndex(text, -1) {
		scheme, _, _ := strings.Cut(strings.ToLower(text[m[2]:m[3]]), "+")
		if text[m[3]+3:m[4]] != "/" || scheme == "dns" { // file:///x has no host, but gRPC's dns:///x has
			if h, ok := parseAddress(addressPattern, text, m[4], m[5]); ok {
				if h.Port == 0 {
					h.Port = schemePorts[scheme]
				}
				hosts = append(hosts, h)
			}
		}
		// Further hosts of a list, as in mongodb://a:1,b:2/db, are left for the words.
		copy(rest[m[0]:m[1]], strings.Repeat(" ", m[1]-m[0]))
	}
	for _, m := range wordPattern.FindAllIndex(rest, -1) {
		h, ok := parseAddress(addressPattern, text, m[0], m[1])
		if !ok {
			h, ok = parseAddress(withPathPattern, text, m[0], m[1])
		}
		isKey := m[1] < len(text) && text[m[1]] == '='
		if ok && !isKey && !otherKey.MatchString(key) && (h.Port > 0 || hostKey.MatchString(key)) {
			h.IsAmbiguous = !hostKey.MatchString(key)
			hosts = append(hosts, h)
		}
		if word := text[m[0]:m[1]]; isKey || word[0] == '-' {
			key = word
		} else if m[1] == len(text) || text[m[1]] != ',' {
			key = ""
		}
	}
	slices.SortFunc(hosts, func(a, b Host) int { return a.Start - b.Start })
	return hosts
}

func parseAddress(pattern *regexp.Regexp, text string, start, end int) (h Host, ok bool) {
	m := pattern.FindStringSubmatchIndex(text[start:end])
	if m == nil {
		return h, false
	}
	h.Start, h.End = start+m[2], start+m[3]
	h.Name = strings.ToLower(text[h.Start:h.End])
	if m[4] >= 0 {
		h.Port, _ = strconv.Atoi(text[start+m[4] : start+m[5]]) // at most five digits
	}
	return h, h.Port <= 65535
}

// FindArgumentKey returns the key of an argument for FindHosts: the option before it.
func FindArgumentKey(arguments []string, i int) string {
	if i > 0 && strings.HasPrefix(arguments[i-1], "-") {
		return arguments[i-1]
	}
	return ""
}
