package main

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/nodeagent/testenv"
)

// TestShopCompose imports a Compose file and runs it with real nginx, PostgreSQL and Redis.
func TestShopCompose(t *testing.T) {
	testenv.RequireFull(t)
	t.Parallel()
	parts := findShopParts(t)
	if !enterIsolatedNetwork(t) {
		return
	}
	startShopServices(t, parts)
	p := scripts(t, "", map[string]string{"WRIT_REGISTRY_MIRRORS": "*=" + mirror})
	p.Files = []string{"testdata/shop/compose.txtar"}
	testscript.Run(t, p)
}
