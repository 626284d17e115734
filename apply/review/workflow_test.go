package review_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/internal/testenv"
)

const workflowFile = "../../examples/review/github.yaml"

func TestToolsActionlint(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")
	own, err := filepath.Glob("../../.github/workflows/*.yaml")
	if err != nil || len(own) == 0 {
		t.Fatalf("no workflows: %v", err)
	}
	if out, err := exec.Command(filepath.Join(tools, "actionlint"), append(own, workflowFile, "../../examples/delivery/github.yaml")...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// runPublishStep runs the workflow's last step, and returns the job summary.
func runPublishStep(t *testing.T, api, head, review string) (string, error) {
	t.Helper()
	text, err := os.ReadFile(workflowFile)
	if err != nil {
		t.Fatal(err)
	}
	var workflow struct {
		Jobs map[string]struct {
			Steps []struct {
				Run string
				Env map[string]string
			}
		}
	}
	if err := yaml.Unmarshal(text, &workflow); err != nil {
		t.Fatal(err)
	}
	steps, dir := workflow.Jobs["review"].Steps, t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "comment.md"), []byte(review), 0o600); err != nil {
		t.Fatal(err)
	}
	step := steps[len(steps)-1]
	cmd := exec.Command("bash", "-e", "-c", step.Run)
	cmd.Dir, cmd.Stderr, cmd.Env = dir, t.Output(), []string{
		"PATH=" + os.Getenv("PATH"), "RUNNER_TEMP=" + dir, "GITHUB_API_URL=" + api, "GITHUB_REPOSITORY=team/app", "GITHUB_STEP_SUMMARY=summary.md",
		"CONFIG=config", "TOKEN=token", "PR=7", "HEAD_REPOSITORY=" + head, "AUTHOR=" + step.Env["AUTHOR"],
	}
	err = cmd.Run()
	summary, _ := os.ReadFile(filepath.Join(dir, "summary.md")) // absent if it commented
	return string(summary), err
}

func TestWorkflowPublishesReview(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	for _, program := range []string{"bash", "curl", "jq"} {
		testenv.RequireProgram(t, program)
	}
	const marker, review, bot = "<!-- writ review: config -->\n", "### writ: \"$HOME\" → `a\\b`\n", "github-actions[bot]"
	comment := func(id int, user, body string) string {
		return fmt.Sprintf(`{"id":%d,"user":{"login":%q},"body":%q}`, id, user, body)
	}
	others := slices.Repeat([]string{comment(1, bot, "coverage"), comment(2, "ann", marker), comment(3, bot, "<!-- writ review: config/b -->")}, 40)
	for _, test := range []struct {
		name, head     string
		comments       []string
		status         int
		write, summary string
	}{
		{"first run", "team/app", others, 201, "POST 7/comments", ""},
		{"own comment on page two", "team/app", slices.Concat(others, []string{comment(9876543210, bot, marker)}, others), 200, "PATCH comments/9876543210", ""},
		{"fork", "ann/app", nil, 403, "", review},
		{"read-only token", "team/app", nil, 403, "POST 7/comments", review},
		{"outage", "team/app", nil, 500, "POST 7/comments", review},
	} {
		t.Run(test.name, func(t *testing.T) {
			writes := ""
			server := httptest.NewServer(http.StripPrefix("/repos/team/app/issues/", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if page, _ := strconv.Atoi(r.URL.Query().Get("page")); r.Method == http.MethodGet && r.URL.Path == "7/comments" {
					n := len(test.comments)
					fmt.Fprintf(w, "[%s]", strings.Join(test.comments[min(n, 100*page-100):min(n, 100*page)], ","))
					return
				}
				var sent struct{ Body string }
				if err := json.NewDecoder(r.Body).Decode(&sent); err != nil || sent.Body != marker+review || r.Header.Get("Authorization") != "Bearer token" {
					t.Errorf("got body %q, headers %v, error %v", sent.Body, r.Header, err)
				}
				writes += r.Method + " " + r.URL.Path
				w.WriteHeader(test.status)
			})))
			summary, err := runPublishStep(t, server.URL, test.head, review)
			server.Close()
			if writes != test.write || summary != test.summary || (err != nil) != (test.status == 500) {
				t.Errorf("got writes %q, summary %q, error %v; want %q, %q", writes, summary, err, test.write, test.summary)
			}
		})
	}
}
