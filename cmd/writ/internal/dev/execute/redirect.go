package execute

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/envvar"
)

const (
	loopback      = "127.0.0.1"
	clusterSuffix = ".svc.cluster.local"
)

// route is a port of a Service, and the port of loopback that leads to it.
type route struct {
	namespace, service string
	port, local        int
}

// routes are the forwarded ports of a workload in namespace.
type routes struct {
	namespace string
	list      []route
}

// portSetting matches a port in a connection string, such as "host=db port=5432".
var portSetting = regexp.MustCompile(`(?i)\bport\s*[=:]\s*([0-9]+)`)

// redirect replaces each address of a forwarded Service in values, which are variables or the entries
// of a binding. A host is replaced only together with its port, since another server may listen on the
// old port of this machine. redirect returns the names of the values in which a host had to stay.
func (r routes) redirect(values map[string]string) (unchanged []string) {
	original := maps.Clone(values)
	for _, name := range slices.Sorted(maps.Keys(original)) {
		var beside []route
		for _, h := range slices.Backward(findHosts(name, original[name])) {
			candidates := r.findRoutes(h.Name)
			switch {
			case len(candidates) == 0:
			case h.Port != 0:
				values[name] = redirectAddress(values[name], h, candidates)
			case hasPortSetting(original[name], candidates):
				values[name] = values[name][:h.Start] + loopback + values[name][h.End:]
				beside = append(beside, candidates...)
			case redirectPortVariable(values, original, name, candidates):
				values[name] = values[name][:h.Start] + loopback + values[name][h.End:]
			default:
				unchanged = append(unchanged, name)
			}
		}

		if len(beside) > 0 {
			values[name] = redirectPortSettings(values[name], beside)
		}
	}
	return slices.Compact(unchanged)
}

func findHosts(name, value string) []envvar.Host {
	if strings.HasSuffix(value, clusterSuffix) {
		name = "host" // whatever the name, this is a host
	}
	return envvar.FindHosts(name, value)
}

// listNamedPorts returns the ports that variables name beside the hosts of the routes.
func (r routes) listNamedPorts(values map[string]string) (ports []int32) {
	add := func(text string) {
		if port, err := strconv.ParseUint(text, 10, 16); err == nil && port != 0 {
			ports = append(ports, int32(port))
		}
	}

	for name, value := range values {
		for _, h := range findHosts(name, value) {
			if len(r.findRoutes(h.Name)) == 0 {
				continue
			}
			if h.Port != 0 {
				add(strconv.Itoa(h.Port))
				continue
			}

			for _, match := range portSetting.FindAllStringSubmatch(value, -1) {
				add(match[1])
			}
			for _, variable := range listPortVariables(values, name) {
				add(values[variable])
			}
		}
	}

	slices.Sort(ports)
	return slices.Compact(ports)
}

// findRoutes returns the routes of the Service that a pod would resolve a host name to.
func (r routes) findRoutes(host string) (found []route) {
	name, ok := api.ParseServiceName(host)
	if !ok || !name.IsWholeService() {
		return nil
	}

	for _, next := range r.list {
		if next.service == name.Name && next.namespace == cmp.Or(name.Namespace, r.namespace) {
			found = append(found, next)
		}
	}
	return found
}

func findByPort(candidates []route, port string) (route, bool) {
	i := slices.IndexFunc(candidates, func(r route) bool { return strconv.Itoa(r.port) == port })
	if i < 0 {
		return route{}, false
	}
	return candidates[i], true
}

// redirectAddress replaces a host whose port is written after it, or follows from a URL's scheme.
func redirectAddress(text string, h envvar.Host, candidates []route) string {
	r, isForwarded := findByPort(candidates, strconv.Itoa(h.Port))
	if !isForwarded {
		return text
	}

	rest := text[h.End:]
	if after, hasPort := strings.CutPrefix(rest, ":"); hasPort {
		rest = strings.TrimLeft(after, "0123456789")
	}
	return text[:h.Start] + loopback + ":" + strconv.Itoa(r.local) + rest
}

func hasPortSetting(text string, candidates []route) bool {
	return slices.ContainsFunc(portSetting.FindAllStringSubmatch(text, -1), func(match []string) bool {
		_, isForwarded := findByPort(candidates, match[1])
		return isForwarded
	})
}

func redirectPortSettings(text string, candidates []route) string {
	return portSetting.ReplaceAllStringFunc(text, func(setting string) string {
		port := portSetting.FindStringSubmatch(setting)[1]
		if r, isForwarded := findByPort(candidates, port); isForwarded {
			return strings.TrimSuffix(setting, port) + strconv.Itoa(r.local)
		}
		return setting
	})
}

// redirectPortVariable changes the port that belongs to the variable host.
// Without such a variable, it succeeds only if no port of the Service has moved.
func redirectPortVariable(values, original map[string]string, host string, candidates []route) bool {
	isFound := false
	for _, name := range listPortVariables(original, host) {
		if r, isForwarded := findByPort(candidates, original[name]); isForwarded {
			values[name] = strconv.Itoa(r.local)
			isFound = true
		}
	}
	return isFound || !slices.ContainsFunc(candidates, func(r route) bool { return r.local != r.port })
}

// listPortVariables returns the variables that may hold the port for a host: DB_PORT for DB_HOST.
func listPortVariables(values map[string]string, host string) (names []string) {
	for name := range values {
		if strings.HasSuffix(strings.ToUpper(name), "PORT") && findStem(name) == findStem(host) {
			names = append(names, name)
		}
	}
	return names
}

// findStem returns the name of a variable without the word that says host or port.
func findStem(name string) string {
	name = strings.ToUpper(name)
	for _, word := range []string{"HOSTNAME", "HOST", "PORT"} {
		if stem, hasWord := strings.CutSuffix(name, word); hasWord {
			return strings.TrimRight(stem, "_.-")
		}
	}

	if i := strings.LastIndex(name, "_"); i > 0 {
		return strings.TrimRight(name[:i], "_")
	}
	return name
}
