package graph

import (
	"context"
	"encoding/json"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
)

// runChromium opens a page offline and returns its DOM.
func runChromium(t *testing.T, page string) string {
	t.Helper()
	chromium := testenv.RequireProgram(t, "chromium")
	dir := t.TempDir()
	file := filepath.Join(dir, "graph.html")
	if err := os.WriteFile(file, []byte(page), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, chromium, "--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--user-data-dir="+dir,
		"--disable-background-networking", "--disable-component-update", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND", "--dump-dom", "file://"+file)
	cmd.WaitDelay = time.Minute
	var log strings.Builder
	cmd.Stderr = &log
	dom, err := cmd.Output()
	if err != nil {
		t.Fatalf("chromium: %v\n%s", err, &log)
	}
	return string(dom)
}

func TestPageInChromium(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	const name, message = `"><b>&amp;`, `</script><b>bold</b><!--`
	g := must(readTeams(formatEvent(api.ReasonUndeclared, name, message)).Select(Query{}))
	g.Nodes[len(g.Nodes)-1].Health = converge.Status{State: converge.Stuck, Message: message}
	g.Notes, g.Answer = []string{message}, &Answer{To: name, Reasons: []string{message}}
	var page strings.Builder
	if err := g.writeHTML(&page); err != nil {
		t.Fatal(err)
	}
	// The driver precedes the content security policy, which stays in force for the page.
	dom := runChromium(t, strings.Replace(page.String(), "<meta name", "<script>"+string(must(os.ReadFile("testdata/driver.js")))+"</script><meta name", 1))
	result := regexp.MustCompile(`RESULT (%\S+)`).FindStringSubmatch(dom)
	if result == nil {
		t.Fatalf("the driver did not finish:\n%.8000s", dom)
	}
	var got map[string][]string
	if err := json.Unmarshal([]byte(must(url.PathUnescape(result[1]))), &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(map[string][]string{
		"errors": {}, "overlapping": {}, "markup": {}, "nothing": {},
		"health":   {message},
		"search":   {"vault", "api"},
		"literal":  {name, "web", "lookup, denied ×3", message},
		"selected": {"api", "db", "replica", "web"},
		"problems": {"*.example.com", "mailer"},
	}, got); diff != "" {
		t.Error(diff)
	}
}
