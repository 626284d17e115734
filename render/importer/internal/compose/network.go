package compose

import (
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/writ-dev/writ/render/importer/internal/source"
)

// listNetworks returns the names of the networks that a service is on.
func (c *converter) listNetworks(s *service) []string {
	if owner := c.findNetworkOwner(s); owner != nil {
		s = owner
	}
	return slices.Sorted(maps.Keys(s.Networks))
}

// findNetworkOwner returns the service that s names in network_mode, or nil.
func (c *converter) findNetworkOwner(s *service) *service {
	if name, isShared := strings.CutPrefix(s.NetworkMode, types.ServicePrefix); isShared {
		return c.findService(name)
	}
	return nil
}

// listNeighbors returns the other apps that share a network with s. An apply would wait
// for a Dependency on an app without replicas.
func (c *converter) listNeighbors(s *service) []*service {
	return slices.DeleteFunc(slices.Clone(c.services), func(other *service) bool {
		return other == s || other.isJob || other.GetScale() == 0 || !c.shareNetwork(s, other)
	})
}

func (c *converter) shareNetwork(a, b *service) bool {
	networks := c.listNetworks(a)
	return slices.ContainsFunc(c.listNetworks(b), func(name string) bool { return slices.Contains(networks, name) })
}

func (c *converter) reachesInternet(s *service) bool {
	networks := c.listNetworks(s)
	if len(networks) == 0 {
		return s.NetworkMode != "none"
	}
	return slices.ContainsFunc(networks, func(name string) bool { return !c.project.Networks[name].Internal })
}

// convertDependencies declares all that the networks of a service let it reach.
func (c *converter) convertDependencies(s *service) {
	for _, target := range c.listNeighbors(s) {
		for _, name := range slices.Concat([]string{target.app}, target.aliases) {
			dependency := c.addDependency(s, name, name+":*")
			if c.awaits(s, target) {
				dependency.Set(source.NewString("ready"), "start")
			}
		}
	}
	if !s.isJob && s.GetScale() > 1 && len(c.listNetworks(s)) > 0 {
		c.addDependency(s, s.app, s.app+":*")
	}

	if c.reachesInternet(s) {
		c.ReachesPublicHosts = true
		c.addDependency(s, "internet", "*:*")
		c.addDependency(s, "internet-udp", "*:*/UDP")
	}
	c.reportLostAccess(s)
}

// addDependency keeps the names of the documents unique, which join the app's name and the label.
func (c *converter) addDependency(s *service, label, address string) *source.Node {
	label = strings.TrimPrefix(c.dependencies.Reserve(s.app+"-"+label), s.app+"-")
	dependency := source.NewStruct().Set(source.NewString(address), "service")
	s.spec.Set(dependency, "dependencies", label)
	return dependency
}

// awaits reports whether s must not start before target is ready.
func (c *converter) awaits(s, target *service) bool {
	if s.DependsOn[target.Name].Condition == types.ServiceConditionHealthy || c.isNeededByHook(s, target) {
		return true
	}

	// The first image that has files for a shared volume fills it.
	_, startsLater := s.DependsOn[target.Name]
	return startsLater && s.sharesVolume(target)
}

func (c *converter) reportLostAccess(s *service) {
	if !s.isJob && s.GetScale() == 0 {
		c.addNote(s.key(), "has no replicas, so no app has a Dependency on it; add them when you scale it up")
	}
	for _, name := range slices.Sorted(maps.Keys(s.DependsOn)) {
		target := c.findService(name)
		if target != nil && !target.isJob && !c.shareNetwork(s, target) && c.awaits(s, target) {
			c.addMissing(s.key("depends_on", name), "%s does not wait for %s, because they share no network", s.app, target.app)
		}
	}

	switch key := s.key("network_mode"); {
	case s.NetworkMode == "", s.NetworkMode == "none", s.NetworkMode == "bridge":
	case s.NetworkMode == "host":
		c.addMissing(key, "the app has its own network, without the ports and addresses of the machine; publish its ports, and declare what it calls")
	case c.findNetworkOwner(s) != nil:
		c.addMissing(key, "the app no longer shares localhost and its ports with %s; use their names, or make it a sidecar", c.findNetworkOwner(s).app)
	default:
		c.addMissing(key, "%s has no equivalent; declare what the app calls", s.NetworkMode)
	}
}

func (c *converter) reportNetworks() {
	for _, name := range c.project.NetworkNames() {
		if c.project.Networks[name].External {
			c.addMissing([]string{"networks", name}, "is external: its containers outside this project are not reachable; declare Dependencies on them")
		}
	}

	key := []string{"networks"}
	c.addNote(key, "access is as wide as in Compose: services on one network reach each other and any public host, on every port; use the application, then run 'writ suggest --narrow'")
	c.addNote(key, "private addresses, such as your LAN and host.docker.internal, are no longer reachable; declare each that a service needs")
}
