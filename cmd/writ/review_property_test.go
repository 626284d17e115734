package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/apply/review"
	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/gittest"
	"github.com/writ-dev/writ/internal/testenv"
)

// reviewRepository is a random mix of layouts.
type reviewRepository struct {
	t           *testing.T
	repo        *gittest.Repository
	tools, home string
	files       map[string]string
	layouts     map[string]reviewLayout // by directory
}

// TestToolsReviewHidesNothing edits random repositories, and compares each review with what
// helm, kustomize and Flux's builder produce before and after.
func TestToolsReviewHidesNothing(t *testing.T) {
	testenv.RequireSuite(t, "tools")
	tools := testenv.RequireInstalled(t, "tools/bin")

	for seed := range testenv.ChooseRounds(2, 12) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(seed, 0))
			r := newReviewRepository(t, tools, random)

			effective := 0
			for range testenv.ChooseRounds(3, 6) {
				effective += r.checkEdits(random)
			}
			if effective == 0 {
				t.Error("no edit had an effect")
			}
		})
	}
}

func newReviewRepository(t *testing.T, tools string, random *rand.Rand) *reviewRepository {
	r := &reviewRepository{t: t, repo: gittest.New(t, "repo"), tools: tools, home: t.TempDir(), files: map[string]string{}, layouts: map[string]reviewLayout{}}
	names := slices.Sorted(maps.Keys(reviewLayouts))

	for _, i := range random.Perm(len(names))[:2+random.IntN(4)] {
		parent := []string{"", "teams", "teams/eu", "deploy"}[random.IntN(4)]
		dir := path.Join(parent, names[i])
		r.layouts[dir] = reviewLayouts[names[i]]
		for file, text := range r.layouts[dir].files {
			r.files[path.Join(dir, file)] = strings.NewReplacer("DIR", dir, "NAME", names[i]).Replace(text)
		}
	}
	if random.IntN(2) == 0 {
		r.files["attic/kustomization.yaml"] = "resources: [gone.yaml]\n"
	}

	r.repo.Git("remote", "add", "origin", "https://git.example/repo")
	r.repo.Commit(r.files)
	return r
}

// checkEdits commits an edit of each layout, and returns how many have an effect.
func (r *reviewRepository) checkEdits(random *rand.Rand) (effective int) {
	edited := map[string]string{}
	deployed := map[string][]string{}
	want := map[string]map[string]string{}
	for _, dir := range slices.Sorted(maps.Keys(r.layouts)) {
		before := r.buildMaps(dir)
		deployed[dir] = slices.Collect(maps.Keys(before))
		edited[dir] = r.editFile(dir, random)
		r.writeFiles(r.repo.Dir)
		want[dir] = subtractMaps(before, r.buildMaps(dir))
	}

	var result review.Review
	out := r.run("", "writ", "diff", "--base", "HEAD", "./...", "-o", "json")
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		r.t.Fatal(err)
	}

	for dir, file := range edited {
		effective += min(1, len(want[dir]))
		isListed := slices.ContainsFunc(result.NotReviewed, func(f review.File) bool { return f.Path == file })
		if isListed && r.layouts[dir].isUnknown {
			continue
		}

		shown := listShownChanges(result, path.Base(dir)+"-", deployed[dir])
		if diff := cmp.Diff(want[dir], shown); diff != "" {
			r.t.Errorf("-tools +review:\n%s\n%s\n%+v", diff, r.repo.Git("diff", file), result.Environments)
		}
		if isListed && len(want[dir]) > 0 {
			r.t.Errorf("%s is rendered, but not reviewed: %v", file, result.NotReviewed)
		}
	}

	r.repo.Commit(nil)
	return effective
}

var editable = regexp.MustCompile(`\bold\d*\b|# optional`)

// editFile changes a value, or switches an optional line off or on.
func (r *reviewRepository) editFile(dir string, random *rand.Rand) (file string) {
	files := slices.DeleteFunc(slices.Sorted(maps.Keys(r.files)), func(name string) bool {
		return !strings.HasPrefix(name, dir+"/") || !editable.MatchString(r.files[name])
	})
	file = files[random.IntN(len(files))]
	text := r.files[file]
	places := editable.FindAllStringIndex(text, -1)
	at := places[random.IntN(len(places))]

	switch line := strings.LastIndex(text[:at[0]], "\n") + 1; {
	case text[at[0]] != '#':
		r.files[file] = fmt.Sprint(text[:at[0]], "old", random.Uint32(), text[at[1]:])
	case text[line] == '#':
		r.files[file] = text[:line] + text[line+1:]
	default:
		r.files[file] = text[:line] + "#" + text[line:]
	}
	return file
}

// buildMaps returns the data of a layout's ConfigMaps, by name.
func (r *reviewRepository) buildMaps(dir string) map[string]map[string]string {
	all := map[string]map[string]string{}
	for text := range strings.SplitSeq(r.layouts[dir].build(r, dir), "\n---\n") {
		var d struct {
			Metadata struct{ Name string }
			Data     map[string]string
		}
		if err := yaml.Unmarshal([]byte(text), &d); err != nil {
			r.t.Fatal(err)
		}
		if d.Data != nil {
			all[d.Metadata.Name] = d.Data
		}
	}
	return all
}

// subtractMaps returns, for each ConfigMap that differs, its fate or its new values.
func subtractMaps(before, after map[string]map[string]string) map[string]string {
	changes := map[string]string{}
	for name := range before {
		if after[name] == nil {
			changes[name] = string(review.Removed)
		}
	}

	for name, data := range after {
		if before[name] == nil {
			changes[name] = string(review.Added)
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(data)) {
			if before[name][key] != data[key] {
				changes[name] += data[key]
			}
		}
	}
	return changes
}

// listShownChanges is the review's version of subtractMaps. It leaves out the edit of an object
// that the tools do not deploy, if the review says so too.
func listShownChanges(r review.Review, nameContains string, deployed []string) map[string]string {
	changes := map[string]string{}
	for _, g := range r.Groups {
		for _, o := range g.Objects {
			if g.Kind != "ConfigMap" || !strings.Contains(o.Key.Name, nameContains) || strings.HasSuffix(o.Environment, "(base)") {
				continue
			}

			isLabelled := strings.HasSuffix(o.Environment, "(not listed)") || strings.HasSuffix(o.Environment, "(no entry point)")
			if g.Action == review.Changed && isLabelled && !slices.Contains(deployed, o.Key.Name) {
				continue
			}

			if g.Action != review.Changed {
				changes[o.Key.Name] += string(g.Action)
			}
			for _, c := range g.Changes {
				changes[o.Key.Name] += fmt.Sprint(c.New)
			}
		}
	}
	return changes
}

func (r *reviewRepository) writeFiles(root string) {
	for name, text := range r.files {
		file := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
			r.t.Fatal(err)
		}
	}
}

// run returns the standard output of writ or of a tool.
func (r *reviewRepository) run(stdin, program string, args ...string) string {
	dir := r.tools
	if program == "writ" {
		dir = harness.BinDir
	}

	var stderr strings.Builder
	cmd := exec.CommandContext(r.t.Context(), filepath.Join(dir, program), args...)
	cmd.Dir = r.repo.Dir
	cmd.Env = []string{"HOME=" + r.home, "PATH=" + r.tools + string(os.PathListSeparator) + os.Getenv("PATH"), "TMPDIR=" + os.TempDir()}
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		r.t.Fatalf("%s %v: %v\n%s", program, args, err, &stderr)
	}
	return string(out)
}
