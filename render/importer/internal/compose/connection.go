package compose

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/go-connections/nat"

	"github.com/writ-dev/writ/cluster/envvar"
	"github.com/writ-dev/writ/render/importer/internal/source"
)

// port is a port that a service listens on.
type port struct {
	number, nodePort      int
	protocol, appProtocol string
	isPublic              bool
}

// imagePorts are the ports of well-known images. Compose files often leave them out.
var imagePorts = map[string]int{
	"postgres": 5432, "postgis": 5432, "redis": 6379, "valkey": 6379, "mysql": 3306, "mariadb": 3306, "mongo": 27017,
	"memcached": 11211, "rabbitmq": 5672, "nats": 4222, "elasticsearch": 9200, "nginx": 80, "httpd": 80,
}

// findProduct returns "postgres" for "docker.io/library/postgres:17".
func (s *service) findProduct() string {
	name, _, _ := strings.Cut(s.Image, "@")
	name, _, _ = strings.Cut(path.Base(name), ":")
	return name
}

func (s *service) addPort(number int, protocol string) *port {
	protocol = strings.ToUpper(cmp.Or(protocol, "tcp"))
	i := slices.IndexFunc(s.ports, func(p port) bool { return p.number == number && p.protocol == protocol })
	if i < 0 {
		i, s.ports = len(s.ports), append(s.ports, port{number: number, protocol: protocol})
	}
	return &s.ports[i]
}

// findConnections sets the ports of all services, and which of them each one uses.
func (c *converter) findConnections() {
	for _, s := range c.services {
		c.readPorts(s)
	}
	for _, s := range c.services {
		for name, d := range s.DependsOn { // includes links
			if target := c.findService(name); target != nil {
				s.uses[target] = nil
				target.isJob = target.isJob || d.Condition == types.ServiceConditionCompletedSuccessfully
			}
		}
		for _, name := range slices.Sorted(maps.Keys(s.Environment)) {
			if value := s.Environment[name]; value != nil {
				s.Environment[name] = new(c.connectHosts(s, name, *value))
			}
		}
		for _, arguments := range [][]string{s.Entrypoint, s.Command} {
			for i := range arguments {
				arguments[i] = c.connectHosts(s, envvar.FindArgumentKey(arguments, i), arguments[i])
			}
		}
		c.connectMountedHosts(s)
		if s.HealthCheck != nil {
			for i, text := range s.HealthCheck.Test {
				s.HealthCheck.Test[i] = c.connectHosts(s, envvar.FindArgumentKey(s.HealthCheck.Test, i), text)
			}
		}
	}
	for _, s := range c.services {
		if len(s.ports) > 0 || s.isJob {
			continue
		}
		if c.mayServeBuiltPorts(s) {
			s.exposeBuiltPorts()
		} else if number := s.findConfiguredPort(); number > 0 {
			s.addPort(number, "")
		} else if number := imagePorts[s.findProduct()]; number > 0 {
			s.addPort(number, "")
			if len(s.Command)+len(s.Entrypoint)+len(s.Configs) > 0 || slices.ContainsFunc(s.Volumes, isBindMount) {
				c.addNote(s.key(), "is assumed to listen on %d, the default of %s; if its settings change that, list the port under expose", number, s.findProduct())
			}
		}
	}
}

// mayServeBuiltPorts reports whether the Dockerfile's EXPOSE applies. A service with a
// command of its own is often a worker that shares a server's image.
func (c *converter) mayServeBuiltPorts(s *service) bool {
	if s.build == nil || len(s.build.stage.exposed) == 0 {
		return false
	}
	return len(s.Command) == 0 || c.isUsed(s)
}

// exposeBuiltPorts adds the ports that the service's Dockerfile exposes.
func (s *service) exposeBuiltPorts() {
	for _, text := range s.build.stage.exposed {
		protocol, digits := nat.SplitProtoPort(text)
		if number, err := nat.ParsePort(digits); err == nil && number > 0 {
			s.addPort(number, protocol)
		}
	}
}

// connectMountedHosts records the services that mounted files name, as nginx.conf does.
func (c *converter) connectMountedHosts(s *service) {
	var renamed []string
	for _, line := range s.listMountedLines() {
		for _, h := range envvar.FindHosts("", line) {
			target := c.resolveHost(s, strings.TrimSuffix(h.Name, "."))
			if target == nil || target == s || !s.recordUse(target, h) {
				continue
			}
			if strings.TrimSuffix(h.Name, ".") != target.app && !slices.Contains(renamed, h.Name) {
				renamed = append(renamed, h.Name)
				c.addMissing(s.key("volumes"), "a mounted file names the host %s, which is now %s; change it in the copy", h.Name, target.app)
			}
		}
	}
}

func isBindMount(v types.ServiceVolumeConfig) bool { return v.Type == types.VolumeTypeBind }

var portOption = regexp.MustCompile(`(?:^|\s)(?:--port[= ]|-c port=|-p ?)(\d{2,5})(?:\s|$)`)

// findConfiguredPort returns the port that the options of a well-known image set, or 0.
func (s *service) findConfiguredPort() int {
	if imagePorts[s.findProduct()] == 0 {
		return 0
	}
	text := ""
	if m := portOption.FindStringSubmatch(strings.Join(slices.Concat(s.Entrypoint, s.Command), " ")); m != nil {
		text = m[1]
	} else if value := cmp.Or(s.Environment["PGPORT"], s.Environment["MYSQL_TCP_PORT"]); value != nil {
		text = *value
	}
	number, _ := strconv.ParseUint(text, 10, 16)
	if number == math.MaxUint16 { // also what a larger number gives
		return 0
	}
	return int(number)
}

func (c *converter) isUsed(target *service) bool {
	return slices.ContainsFunc(c.services, func(s *service) bool {
		_, ok := s.uses[target]
		return ok && s != target
	})
}

func (c *converter) readPorts(s *service) {
	for _, given := range s.Ports {
		p := s.addPort(int(given.Target), given.Protocol)
		p.appProtocol = given.AppProtocol
		if given.HostIP != "" && given.HostIP != "0.0.0.0" && given.HostIP != "::" {
			c.addNote(s.key("ports"), "%d stays private, because a port cannot be published on %s alone; to publish it, set public: true", p.number, given.HostIP)
			continue
		}
		p.isPublic = true
		if published, _ := strconv.Atoi(given.Published); published >= 30000 && published <= 32767 {
			p.nodePort = published
		} else if given.Published != "" {
			c.addNote(s.key("ports"), "%d is published on a node port, not on %s; 'writ up' prints the address", p.number, given.Published)
		}
	}
	for _, text := range s.Expose {
		protocol, numbers := nat.SplitProtoPort(text)
		first, last, err := nat.ParsePortRangeToInt(numbers)
		if err != nil || first == 0 || last-first >= 100 {
			c.addNote(s.key("expose"), "%s has no equivalent: it is not a port, or a range of up to 100", text)
			continue
		}
		for number := first; number <= last; number++ {
			s.addPort(number, protocol)
		}
	}
}

func (c *converter) findService(name string) *service {
	if i := slices.IndexFunc(c.services, func(s *service) bool { return strings.EqualFold(s.Name, name) }); i >= 0 {
		return c.services[i]
	}
	return nil
}

// listAliases returns the other host names of a service.
func (s *service) listAliases() []string {
	aliases := []string{s.ContainerName, s.Hostname}
	for _, network := range s.Networks {
		if network != nil {
			aliases = append(aliases, network.Aliases...)
		}
	}
	slices.Sort(aliases)
	return slices.DeleteFunc(slices.Compact(aliases), func(a string) bool { return a == "" || a == s.app })
}

// resolveHost returns the service that a host name means to another one, or nil.
func (c *converter) resolveHost(from *service, host string) *service {
	for _, link := range from.Links {
		if name, alias, _ := strings.Cut(link, ":"); strings.EqualFold(alias, host) {
			return c.findService(name)
		}
	}
	target := c.findService(host)
	for _, s := range c.services {
		if target == nil && slices.ContainsFunc(s.listAliases(), func(a string) bool { return strings.EqualFold(a, host) }) {
			target = s
		}
	}
	return target
}

// connectHosts records the services that a text names, and returns it with their apps' names.
func (c *converter) connectHosts(s *service, key, text string) string {
	for _, h := range slices.Backward(envvar.FindHosts(key, text)) {
		target := c.resolveHost(s, strings.TrimSuffix(h.Name, "."))
		if value := s.Environment[strings.TrimSuffix(key, "HOST")+"PORT"]; h.Port == 0 && strings.HasSuffix(key, "HOST") && value != nil {
			if number, err := strconv.ParseUint(*value, 10, 16); err == nil {
				h.Port = int(number)
			}
		}

		if target == nil {
			c.connectExternal(s, key, text, h)
		} else if s.recordUse(target, h) {
			text = text[:h.Start] + target.app + text[h.End:]
		}
	}
	return text
}

// recordUse records that s connects to target, unless h is unlikely to be an address.
func (s *service) recordUse(target *service, h envvar.Host) bool {
	hasPort := slices.ContainsFunc(target.ports, func(p port) bool { return p.number == h.Port })
	if h.IsAmbiguous && h.Port < 80 && !hasPort {
		return false // more likely a version, as in redis:7
	}

	s.named = append(s.named, target)
	if _, isKnown := s.uses[target]; !isKnown {
		s.uses[target] = nil
	}
	if h.Port > 0 {
		if !hasPort {
			target.addPort(h.Port, "")
		}
		s.uses[target] = append(s.uses[target], h.Port)
	}
	return true
}

func (s *service) formatPortName(p port) string {
	if len(s.ports) == 1 {
		return "main"
	}
	return fmt.Sprintf("%s-%d", strings.ToLower(p.protocol), p.number)
}

func (c *converter) convertPorts(s *service) {
	for _, p := range s.ports {
		n := source.NewStruct().Set(source.NewInt(p.number), "port").Set(newOptionalString(p.appProtocol), "appProtocol")
		if p.protocol != "TCP" {
			n.Set(source.NewString(p.protocol), "protocol")
		}
		s.spec.Set(n.Set(newFlag(p.isPublic), "public").Set(newOptionalInt(p.nodePort), "nodePort"), "ports", s.formatPortName(p))
	}
	if aliases := s.listAliases(); len(aliases) > 0 {
		c.addNote(s.key(), "container_name, hostname and aliases are no host names: %s is replaced by %s in variables and arguments only", strings.Join(aliases, ", "), s.app)
	}
	for _, link := range s.Links {
		if name, alias, _ := strings.Cut(link, ":"); alias != "" && alias != name {
			c.addNote(s.key("links"), "the alias %s is replaced in variables and arguments only", alias)
		}
	}
}

// convertDependencies declares the ports that a service names, or else all of its target's.
func (c *converter) convertDependencies(s *service) {
	for _, target := range c.services {
		named, isUsed := s.uses[target]
		condition := s.DependsOn[target.Name].Condition
		switch {
		case !isUsed:
			continue
		case target.isJob:
			c.checkJobOrder(s, target)
			continue
		case len(target.ports) == 0 && target != s && slices.Contains(s.named, target):
			c.addMissing(s.key("depends_on", target.Name), "no Dependency, because no port of %s is known; list its ports under expose", target.Name)
		case len(target.ports) == 0:
			c.addNote(s.key("depends_on", target.Name), "no Dependency, because no port of %s is known; list its ports under expose", target.Name)
		}
		ports := slices.DeleteFunc(slices.Clone(target.ports), func(p port) bool { return len(named) > 0 && !slices.Contains(named, p.number) })
		for _, p := range ports {
			key, address := target.app, fmt.Sprintf("%s:%d", target.app, p.number)
			if len(ports) > 1 {
				key, address = key+"-"+target.formatPortName(p), target.app+":"+target.formatPortName(p)
			}
			s.spec.Set(source.NewString(address), "dependencies", key, "service")
			if condition == types.ServiceConditionHealthy {
				s.spec.Set(source.NewString("ready"), "dependencies", key, "start")
			}
		}
	}
}
