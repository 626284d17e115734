package compose

import (
	"maps"
	"slices"
	"strings"

	"github.com/writ-dev/writ/internal/envvar"
	"github.com/writ-dev/writ/render/importer/internal/source"
)

func (c *converter) findService(name string) *service {
	if i := slices.IndexFunc(c.services, func(s *service) bool { return strings.EqualFold(s.Name, name) }); i >= 0 {
		return c.services[i]
	}
	return nil
}

// listHostNames returns all names that Compose resolves to a service, in lower case.
func (c *converter) listHostNames(s *service) []string {
	names := []string{s.Name, s.ContainerName, s.Hostname}
	for _, network := range s.Networks {
		if network != nil {
			names = append(names, network.Aliases...)
		}
	}
	for _, other := range c.services {
		for _, link := range other.Links {
			if name, alias, _ := strings.Cut(link, ":"); name == s.Name {
				names = append(names, alias)
			}
		}
	}

	for i := range names {
		names[i] = strings.ToLower(names[i])
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}

// convertHostNames keeps the host names that a Service can have, and reports the others.
func (c *converter) convertHostNames() {
	replaced := map[string]bool{}
	for _, s := range c.services {
		c.renameHosts(s, replaced)
	}

	for _, s := range c.services {
		hasCallers := slices.ContainsFunc(c.services, func(other *service) bool { return other != s && c.shareNetwork(s, other) })
		if s.isJob || !hasCallers {
			continue
		}

		for _, name := range c.listHostNames(s) {
			switch {
			case name == s.app:
			case name == toName(name) && !c.taken["services"][name]:
				s.aliases = append(s.aliases, c.reserveName("services", name))
			case replaced[name]:
				c.addNote(s.key(), "the host name %s cannot be kept, and is replaced by %s in variables and arguments; change any other use", name, s.app)
			default:
				c.addMissing(s.key(), "the host name %s cannot be kept, because no Service can have it; if a program uses it, change that to %s", name, s.app)
			}
		}
		s.spec.Set(source.NewStrings(s.aliases), "aliases")
	}

	for _, s := range c.services {
		c.reportMountedHosts(s)
	}
}

// resolveHost returns the service that a host name means to another one, or nil.
func (c *converter) resolveHost(from *service, host string) *service {
	for _, link := range from.Links {
		if name, alias, _ := strings.Cut(link, ":"); strings.EqualFold(alias, host) {
			return c.findService(name)
		}
	}

	for _, s := range slices.Concat([]*service{c.findService(host)}, c.services) {
		if s != nil && c.shareNetwork(from, s) && slices.Contains(c.listHostNames(s), host) {
			return s
		}
	}
	return nil
}

// findHost returns the name of a host in lower case, and its service if it has one.
func (c *converter) findHost(from *service, h envvar.Host) (string, *service) {
	name := strings.ToLower(strings.TrimSuffix(h.Name, "."))
	if h.IsAmbiguous && h.Port < 80 {
		return name, nil // more likely a version, as in redis:7
	}
	return name, c.resolveHost(from, name)
}

// renameHosts gives the hosts in variables and commands the names of their apps. It adds the
// former names to replaced.
func (c *converter) renameHosts(s *service, replaced map[string]bool) {
	rename := func(key, text string) string {
		for _, h := range slices.Backward(envvar.FindHosts(key, text)) {
			name, target := c.findHost(s, h)
			if target != nil {
				text = text[:h.Start] + target.app + text[h.End:]
				replaced[name] = true
				s.named = append(s.named, target)
			} else if strings.HasSuffix(name, ".docker.internal") {
				c.addMissing(s.key(), "names %s, which only Docker resolves; replace it with an address, and declare a dependency on that", name)
			}
		}
		return text
	}

	for _, name := range slices.Sorted(maps.Keys(s.Environment)) {
		if value := s.Environment[name]; value != nil {
			s.Environment[name] = new(rename(name, *value))
		}
	}

	commands := [][]string{s.Entrypoint, s.Command}
	if s.HealthCheck != nil {
		commands = append(commands, s.HealthCheck.Test)
	}
	for _, arguments := range commands {
		for i := range arguments {
			arguments[i] = rename(envvar.FindArgumentKey(arguments, i), arguments[i])
		}
	}
}

// reportMountedHosts reports the lost host names in mounted files, such as nginx.conf.
func (c *converter) reportMountedHosts(s *service) {
	var reported []string
	for _, line := range s.listMountedLines() {
		for _, h := range envvar.FindHosts("", line) {
			name, target := c.findHost(s, h)
			if target == nil || target == s || name == target.app || slices.Contains(slices.Concat(target.aliases, reported), name) {
				continue
			}

			reported = append(reported, name)
			c.addMissing(s.key("volumes"), "a mounted file names the host %s, which is now %s; change it in the copy", name, target.app)
		}
	}
}
