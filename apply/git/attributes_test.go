package git_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/writ-dev/writ/apply/git"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
)

func TestCheckoutsMatchClone(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	r := gittest.New(t, "repository")
	const text = "$Id$ $Format:%H$\nline\n"
	r.Commit(map[string]string{"d/a": text, "d/b": text})
	var commits []string
	for _, attributes := range []string{"export-ignore export-subst", "eol=crlf", "eol=crlf -text", "ident", "working-tree-encoding=UTF-16LE", "-ident"} {
		blob := r.Pipe("a "+attributes+"\n", "hash-object", "-w", "--stdin")
		r.Git("update-index", "--add", "--cacheinfo", "100644,"+blob+",d/.gitattributes")
		commits = append(commits, r.Git("commit-tree", "-m", attributes, r.Git("write-tree")))
	}
	m := openMirror(t, git.Options{AllowFile: true})
	for _, commit := range commits {
		r.Git("branch", "-f", "next", commit)
		clone, status := t.TempDir(), r.Git("status", "--porcelain")
		r.Git("clone", "-qb", "next", r.Dir, clone)
		checkout(t, m, fetch(t, m, git.Remote{URL: r.URL(), Ref: "next"}).ID)
		local, err := git.CheckOutRevision(t.Context(), r.Dir, "next", t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"d/a", "d/b"} {
			want, _ := os.ReadFile(filepath.Join(clone, name))
			for _, root := range []string{m.Tree(), local.Root} {
				if got, err := os.ReadFile(filepath.Join(root, name)); err != nil || string(got) != string(want) {
					t.Errorf("%s/%s is %q (%v), want %q", root, name, got, err, want)
				}
			}
		}
		if got := r.Git("status", "--porcelain"); got != status {
			t.Errorf("the repository changed: %s", got)
		}
	}
}

func TestOnlyLocalCheckoutsRunFilters(t *testing.T) {
	r := gittest.New(t, "repository")
	const attributes = "a filter=upper eol=crlf\n"
	r.Commit(map[string]string{".gitattributes": attributes, "a": "text\n"})
	cache := t.TempDir()
	for _, c := range [][2]string{{"cat", "text\r\n"}, {"tr a-z A-Z", "TEXT\r\n"}} {
		config := filepath.Join(t.TempDir(), "config")
		r.Git("config", "--file", config, "filter.upper.smudge", c[0])
		t.Setenv("GIT_CONFIG_GLOBAL", config)
		local, err := git.CheckOutRevision(t.Context(), r.Dir, "HEAD", cache)
		if got, _ := os.ReadFile(filepath.Join(local.Dir, "a")); err != nil || string(got) != c[1] {
			t.Errorf("got %q, %v; want %q", got, err, c[1])
		}
	}
	m := openMirror(t, git.Options{AllowFile: true})
	checkout(t, m, fetch(t, m, git.Remote{URL: r.URL()}).ID)
	wantTree(t, m, map[string]string{".gitattributes": attributes, "a": "text\r\n"})
}

func TestConversionsCountAgainstTreeLimit(t *testing.T) {
	r := gittest.New(t, "repository")
	r.Commit(map[string]string{".gitattributes": "a ident\n", "a": strings.Repeat("$Id$\n", 100)})
	m := openMirror(t, git.Options{AllowFile: true, MaxTree: 1000})
	_, err := m.Checkout(t.Context(), fetch(t, m, git.Remote{URL: r.URL()}).ID)
	wantReason(t, err, git.TooLarge, "1000 bytes")
}
