package main

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A group is a set of packages that follow the same import rules.
type group struct {
	name string
	// folders lists the group's directories, separated by spaces. A package belongs to the
	// group that lists the nearest directory at or above it.
	folders string
	// mayImport names earlier groups. Every group may also import the leaves.
	mayImport string
	// isPure forbids the imports that reach files or processes.
	isPure bool
	// isSeparated forbids imports between the packages of the group.
	isSeparated bool
}

// libraries names the groups outside cmd that the packages of the command may import.
const libraries = "lang stdlib model client storage control-plane server render document-rules records apply nodeagent "

// rules names the groups that every part of apply may import.
const rules = "lang model client render document-rules "

// layers lists the groups from the bottom up. Changing a rule is a design decision, not a build fix.
var layers = []group{
	{name: "leaves", folders: "internal/capped internal/pathexpr internal/phrase internal/recent internal/shellword internal/spelling internal/atomicfile internal/diskspace internal/sleep internal/visible"},
	{name: "test-environment", folders: "internal/testenv internal/hostcheck internal/gittest"},
	{name: "examples", folders: "examples", isSeparated: true},
	{name: "lang", folders: "lang internal/confine"},
	{name: "stdlib", folders: "stdlib"},

	{name: "model", isPure: true, folders: "internal/envvar internal/podsecurity internal/podstate internal/schedule " + listFolders("cluster", `
		access admission affinity alerting api binding builtin diff disruption expression object
		ownership policy protection quota rbac reference structural volume
		internal/custom internal/blueprint internal/index internal/indexset`)},
	{name: "generators", folders: "cluster/builtin/gen", mayImport: "model"},
	{name: "client", mayImport: "model", folders: "internal/fair internal/imagearchive internal/section " + listFolders("cluster", `
		backuprecord client controller health jointoken metrics scheduler workflow
		internal/revision internal/adoption internal/validity internal/binding internal/watchstream`)},
	{name: "controllers", folders: "cluster/controllers/internal", mayImport: "model client", isSeparated: true},
	{name: "controller-list", folders: "cluster/controllers", mayImport: "model client controllers"},
	{name: "storage", folders: "cluster/consensus internal/seal cluster/store", mayImport: "model"},
	{name: "control-plane", folders: "cluster", mayImport: "model client storage"},
	{name: "server", folders: "cluster/server", mayImport: "model client controller-list storage control-plane"},

	{name: "render", folders: "render internal/locate internal/watch", mayImport: "lang stdlib model"},
	{name: "document-rules", mayImport: "lang model render", isPure: true, folders: "cmd/writ/internal/dev/isolate internal/diagram " + listFolders("apply", `
		converge secret internal/manifest internal/cutoff internal/display internal/facts internal/holding internal/hook
		internal/lower internal/need internal/promoperator internal/protect internal/risk internal/routers internal/order internal/webhook internal/workload`)},
	// The stages of an apply. Each sees the results of those before it, and only the last one writes.
	{name: "records", folders: listFolders("apply/internal", "canary canaryplan custody record request wait warning") + " apply/git internal/policyprobe", mayImport: rules},
	{name: "plan", folders: "apply/internal/plan", mayImport: rules + "records"},
	{name: "state", folders: listFolders("apply/internal", "state history transact usage"), mayImport: rules + "records plan"},
	{name: "desired", folders: "apply/internal/desired", mayImport: rules + "records plan state"},
	{name: "change", folders: "apply/internal/change", mayImport: rules + "records plan state desired"},
	{name: "schedule", folders: "apply/internal/order/schedule", mayImport: rules + "records plan state change"},
	{name: "impact", folders: listFolders("apply/internal", "impact reach"), mayImport: rules + "records plan state change schedule"},
	{name: "report", folders: "apply/internal/report", mayImport: rules + "records plan impact"},
	{name: "run", folders: listFolders("apply/internal", "journal run"), mayImport: rules + "records plan state"},
	{name: "apply", folders: "apply", mayImport: rules + "records plan state desired change schedule impact report run"},

	{name: "nodeagent", folders: "nodeagent internal/stream", mayImport: "test-environment model client"},

	{name: "base", folders: "cmd/writ/internal/base", mayImport: libraries},
	{name: "source", folders: "cmd/writ/internal/source", mayImport: libraries + "base"},
	{name: "admin", folders: "cmd/writ/internal/admin", mayImport: libraries + "base"},
	{name: "view", folders: "cmd/writ/internal/view", mayImport: libraries + "base source"},
	{name: "deploy", folders: "cmd/writ/internal/deploy", mayImport: libraries + "base source view"},
	{name: "editor", folders: "cmd/writ/internal/editor", mayImport: libraries + "base source deploy"},
	{name: "advise", folders: "cmd/writ/internal/advise", mayImport: libraries + "base source view deploy"},
	{name: "ui", folders: "cmd/writ/internal/ui", mayImport: libraries + "view deploy advise"},
	{name: "dev", folders: "cmd/writ/internal/dev", mayImport: libraries + "base admin view deploy ui"},
	{name: "cli", folders: "cmd/writ/internal/cli", mayImport: libraries + "base source admin view deploy editor advise ui dev"},
	{name: "systemtest", folders: "cmd/writ/internal/systemtest", mayImport: libraries + "test-environment base source admin view deploy editor advise ui dev cli"},
	{name: "main", folders: "cmd/writ", mayImport: "nodeagent base cli"},
}

const modulePrefix = "github.com/writ-dev/writ/"

// impureImports lists the packages that a pure group must not import, whatever its other rules allow.
var impureImports = []string{"os", "os/exec", "syscall", modulePrefix + "internal/atomicfile", modulePrefix + "internal/diskspace", modulePrefix + "internal/sleep"}

// only names the packages that may import each heavy dependency.
var only = map[string]string{
	"cuelang.org/go":                          "lang/cue",
	"github.com/aws/smithy-go":                "cmd/writ/internal/admin/s3",
	"github.com/containerd/containerd":        "nodeagent/image nodeagent/runtime/containerd nodeagent/runtime/containerd/containerdtest",
	"github.com/gomodule/redigo":              "examples/shop/api",
	"github.com/lib/pq":                       "examples/shop/api",
	"cel.dev/cel-go":                          "cluster/expression",
	"github.com/google/go-containerregistry":  "internal/imagearchive nodeagent/image nodeagent/runtime/internal/registrytest cmd/writ/internal/source/fetch",
	"github.com/google/go-dap":                "cmd/writ/internal/editor/debug",
	"github.com/sourcegraph/jsonrpc2":         "cmd/writ/internal/editor/lsp",
	"github.com/tliron/glsp":                  "cmd/writ/internal/editor/lsp",
	"github.com/google/go-jsonnet":            "lang/jsonnet",
	"github.com/google/nftables":              "nodeagent/internal/network",
	"github.com/hashicorp/go-immutable-radix": "cluster/store",
	"github.com/hashicorp/raft":               "cluster/consensus",
	"github.com/hashicorp/raft-wal":           "cluster/consensus",
	"github.com/miekg/dns":                    "nodeagent/internal/dns",
	"github.com/moby/patternmatcher":          "cmd/writ/internal/base/dockerfile render/importer/internal/compose",
	"github.com/pires/go-proxyproto":          "nodeagent/internal/ingress",
	"github.com/tg123/go-htpasswd":            "cluster/protection",
	"golang.org/x/crypto/acme":                "cluster/internal/issuance",
	"github.com/robfig/cron/v3":               "internal/schedule",
	"github.com/spf13/cobra":                  "cmd/writ/internal/cli",
	"github.com/vishvananda/netlink":          "nodeagent/internal/network",
	"sigs.k8s.io/kustomize":                   "lang/tool",
	"k8s.io/client-go/rest":                   "cluster/client cmd/writ/internal/systemtest/harness",
	"k8s.io/client-go/tools":                  "cluster/client cmd/writ/internal/systemtest/harness",
	"k8s.io/pod-security-admission":           "apply/internal/facts apply/internal/need",
	"k8s.io/streaming":                        "cluster/apiserver cluster/client internal/stream",
}

func TestLayers(t *testing.T) {
	for pkg, imports := range readImports(t) {
		name := findGroup(pkg).name
		if name == "" || (name == "main" && pkg != "cmd/writ") {
			t.Errorf("%s is in no group: move it into one of the folders that docs/architecture.md describes", pkg)
			continue
		}

		for _, imported := range imports {
			if err := checkImport(pkg, imported); err != nil {
				t.Errorf("%s must not import %s: %v", pkg, imported, err)
			}
		}
	}
}

// TestLayersPointDown checks that the groups have no cycle, and that their folders exist.
func TestLayersPointDown(t *testing.T) {
	var earlier []string
	for _, g := range layers {
		for name := range strings.FieldsSeq(g.mayImport) {
			if !slices.Contains(earlier, name) {
				t.Errorf("the group %s may import %s, which is not listed before it", g.name, name)
			}
		}

		for folder := range strings.FieldsSeq(g.folders) {
			if _, err := os.Stat(filepath.Join("../..", folder)); err != nil {
				t.Errorf("the group %s: %v", g.name, err)
			}
		}
		earlier = append(earlier, g.name)
	}
}

// TestHeavyLibrariesStayUnlinked keeps large libraries out of the test binaries of packages
// that do not need them, directly or through others.
func TestHeavyLibrariesStayUnlinked(t *testing.T) {
	imports := readImports(t)
	for pkg, libraries := range map[string]string{
		"apply":             "cuelang.org/go github.com/google/go-jsonnet sigs.k8s.io/kustomize",
		"cluster/admission": "github.com/prometheus/prometheus",
		"cluster/registry":  "github.com/prometheus/prometheus",
	} {
		reached := []string{pkg}
		for i := 0; i < len(reached); i++ {
			for _, imported := range imports[reached[i]] {
				if slices.ContainsFunc(strings.Fields(libraries), func(library string) bool { return isWithin(imported, library) }) {
					t.Errorf("%s links %s through %s", pkg, imported, reached[i])
				}
				if own, isOwn := strings.CutPrefix(imported, modulePrefix); isOwn && !slices.Contains(reached, own) {
					reached = append(reached, own)
				}
			}
		}
	}
}

func TestLayersRejectImports(t *testing.T) {
	for pkg, imported := range map[string]string{
		"cluster/controllers/internal/job": modulePrefix + "cluster/controllers/internal/cronjob",
		"cluster/controllers/internal/gc":  modulePrefix + "cluster/store",
		"cluster/access":                   "os",
		"apply/internal/lower":             modulePrefix + "cluster/client",
		"render/check":                     modulePrefix + "apply",
		"render/lint":                      "cuelang.org/go/cue",
		"cmd/writ/internal/view/graph":     modulePrefix + "cmd/writ/internal/deploy/compare",
	} {
		if checkImport(pkg, imported) == nil {
			t.Errorf("the rules let %s import %s", pkg, imported)
		}
	}
}

// checkImport returns the rule that an import violates, or nil.
func checkImport(pkg, imported string) error {
	for dependency, homes := range only {
		isHome := slices.Contains(strings.Fields(homes), pkg) || isWithin(pkg, homes+"/internal")
		if isWithin(imported, dependency) && !isHome {
			return fmt.Errorf("only %s may", homes)
		}
	}

	from := findGroup(pkg)
	if from.isPure && slices.Contains(impureImports, imported) {
		return fmt.Errorf("the group %s is pure", from.name)
	}

	target, isOwn := strings.CutPrefix(imported, modulePrefix)
	if !isOwn {
		return nil
	}

	to := findGroup(target)
	if to.name == from.name && from.isSeparated {
		return fmt.Errorf("the %s do not import each other", from.name)
	}

	allowed := append(strings.Fields(from.mayImport), from.name, "leaves")
	if !slices.Contains(allowed, to.name) {
		return fmt.Errorf("the group %s does not depend on the group %s", from.name, to.name)
	}
	return nil
}

// findGroup returns the group of a package, or a group without a name.
func findGroup(pkg string) group {
	for folder := pkg; folder != "."; folder = path.Dir(folder) {
		for _, g := range layers {
			if slices.Contains(strings.Fields(g.folders), folder) {
				return g
			}
		}
	}
	return group{}
}

func listFolders(parent, names string) string {
	return parent + "/" + strings.Join(strings.Fields(names), " "+parent+"/")
}

func isWithin(pkg, folder string) bool {
	return pkg == folder || strings.HasPrefix(pkg, folder+"/")
}

// readImports returns the imports of each package of the module, for all platforms and without tests.
func readImports(t *testing.T) map[string][]string {
	const root = "../.."
	imports := map[string][]string{}

	must(t, fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		holdsNoPackages := d.Name() == "testdata" || strings.HasPrefix(d.Name(), ".") || name == "bin"
		if d.IsDir() && name != "." && holdsNoPackages {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return nil
		}

		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, name), nil, parser.ImportsOnly)
		if err != nil {
			return err
		}

		paths := imports[path.Dir(name)]
		for _, spec := range file.Imports {
			paths = append(paths, strings.Trim(spec.Path.Value, `"`))
		}
		slices.Sort(paths)
		imports[path.Dir(name)] = slices.Compact(paths)
		return nil
	}))
	return imports
}

// TestApplyStaysDivided keeps the stages of apply from growing back into one package or one type.
func TestApplyStaysDivided(t *testing.T) {
	const maxRootFiles, maxMethods = 15, 60

	for pkg := range readImports(t) {
		if pkg != "apply" && !strings.HasPrefix(pkg, "apply/") {
			continue
		}

		files, _ := filepath.Glob(filepath.Join("../..", pkg, "*.go")) // the pattern is valid
		files = slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
		if pkg == "apply" && len(files) > maxRootFiles {
			t.Errorf("apply has %d source files, and the limit is %d; move a job into a package of its own", len(files), maxRootFiles)
		}

		for receiver, n := range countMethods(t, files) {
			if n > maxMethods {
				t.Errorf("%s.%s has %d methods, and the limit is %d; divide it by its jobs", pkg, receiver, n, maxMethods)
			}
		}
	}
}

var methodDeclaration = regexp.MustCompile(`(?m)^func \((?:\w+ )?\*?(\w+)\) `)

func countMethods(t *testing.T, files []string) map[string]int {
	counts := map[string]int{}
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range methodDeclaration.FindAllSubmatch(text, -1) {
			counts[string(match[1])]++
		}
	}
	return counts
}
