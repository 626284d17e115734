package systemtest

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

const instanceProject = `package notes

import (
	"writ.dev/app"
	"writ.dev/blueprint"
)

postgres: blueprint.#Postgres
db: app.#Instance & {name: "db", class: "postgres"}
`

// TestInstanceUnderUp reads the logs and a crash of a provisioned database as an ordinary user,
// and resets its files, which a subordinate ID owns.
func TestInstanceUnderUp(t *testing.T) {
	testenv.RequireSuite(t, "shop")
	testenv.RequireRoot(t)
	parts := findShopParts(t)
	if !harness.EnterIsolatedNetwork(t) {
		return
	}

	r := newRootlessReader(t, parts)
	harness.WriteFile(t, filepath.Join(r.home, "notes", "db.cue"), instanceProject)
	harness.WriteFile(t, filepath.Join(r.home, "notes", "writ.yaml"), "name: notes\n")
	r.runCommand("cd notes", "", "")
	r.runCommand("writ up", "...\nCtrl-C stops everything.\n...\n", "background")

	const readyLine = "...database system is ready to accept connections\n"
	r.runCommand("writ logs", "...\ndb-0/postgres "+readyLine+"...\n", "")
	r.runCommand("writ logs db", "...\n"+readyLine+"...\n", "")
	r.runCommand(`writ exec db -- psql -c "CREATE TABLE old ()"`, "...\nCREATE TABLE\n", "")

	for _, p := range listDescendants(os.Getpid()) {
		if strings.HasPrefix(p.Command, "postgres -k") {
			must(t, syscall.Kill(p.PID, syscall.SIGKILL))
		}
	}
	r.runCommand("the command that was left running", "...\ncrashed StatefulSet/db\n...\n"+readyLine+"...\n", "output")
	r.stopCommands()

	// The user cannot even list these files outside the user namespace.
	r.runCommand("find ~/.local/state/writ/projects -uid +299999 -prune -printf 'foreign\\n' | uniq", "foreign\n", "")
	r.runCommand("writ up --reset", "...\nreset deleted the data in ...\n...\nCtrl-C stops everything.\n...\n", "background")
	r.runCommand(`writ exec db -- psql -c "CREATE TABLE old ()"`, "...\nCREATE TABLE\n", "")
	r.stopCommands()
}
