package compose

import (
	"regexp"
	"slices"
	"strings"
)

// serverCommand matches the commands of programs that accept connections.
var serverCommand = regexp.MustCompile(`\b(serve|server|runserver|httpd|gunicorn|uvicorn|puma|php-fpm|listen)\b|--port\b|0\.0\.0\.0|\b(localhost|127\.0\.0\.1)[:/]`)

// reportUnreachable notes each server that is neither published nor a target of a Dependency.
func (c *converter) reportUnreachable() {
	for _, s := range c.services {
		isPublished := slices.ContainsFunc(s.ports, func(p port) bool { return p.isPublic })
		switch {
		case s.isJob, isPublished:
		case len(s.ports) > 0 && !c.isUsed(s):
			c.addNote(s.key(), "accepts no connections, because no service names it; if one has its host name built in, add to its dependencies: {service: \"%s:%d\"}", s.app, s.ports[0].number)
		case len(s.ports) == 0 && s.looksLikeServer():
			c.addNote(s.key(), "accepts no connections, although it looks like a server: no port is known; list its ports under expose")
		}
	}
}

func (s *service) looksLikeServer() bool {
	words := slices.Concat(s.Entrypoint, s.Command)
	if s.HealthCheck != nil {
		words = append(words, s.HealthCheck.Test...)
	}
	return s.Environment["PORT"] != nil || serverCommand.MatchString(strings.Join(words, " "))
}
