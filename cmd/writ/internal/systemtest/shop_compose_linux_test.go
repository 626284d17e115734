package systemtest

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// TestShopCompose imports a Compose file and runs it with real nginx, PostgreSQL and Redis.
func TestShopCompose(t *testing.T) {
	testenv.RequireSuite(t, "shop")
	testenv.RequireFull(t)
	t.Parallel()
	parts := findShopParts(t)
	if !harness.EnterIsolatedNetwork(t) {
		return
	}
	startShopServices(t, parts)
	p := harness.ConfigureScripts(t, "", map[string]string{"WRIT_REGISTRY_MIRRORS": "*=" + mirror})
	p.Files = []string{"testdata/shop/compose.txtar"}
	testscript.Run(t, p)
}
