package systemtest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/cmd/writ/internal/systemtest/harness"
	"github.com/writ-dev/writ/internal/testenv"
)

// benchProject is a directory in which commands are measured.
type benchProject struct {
	*testing.B
	dir     string
	samples map[string][]float64
}

func newBenchProject(b *testing.B) *benchProject {
	p := &benchProject{B: b, dir: b.TempDir(), samples: map[string][]float64{}}
	p.write("writ.yaml", "name: p\n")
	return p
}

func (p *benchProject) write(name, text string) {
	file := filepath.Join(p.dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		p.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		p.Fatal(err)
	}
}

func (p *benchProject) measure(program string, args ...string) map[string]float64 {
	start := time.Now()
	figures := measureCommand(p.B, p.dir, program, args...)
	figures["wall-s"] = time.Since(start).Seconds()
	return figures
}

func (p *benchProject) record(name, unit string, own, base map[string]float64) {
	name += "-" + unit
	p.samples[name] = append(p.samples[name], own[unit])
	p.samples[name+"-ratio"] = append(p.samples[name+"-ratio"], own[unit]/base[unit])
}

func (p *benchProject) reportMedians() {
	for unit, values := range p.samples {
		slices.Sort(values)
		p.ReportMetric(values[len(values)/2], unit)
	}
}

// BenchmarkCUEPackage checks one package of 1,000 library apps, cold and after an edit, in
// turn with cue export.
func BenchmarkCUEPackage(b *testing.B) {
	const apps = 1000
	cue := testenv.RequireInstalled(b, "cue/cue")
	writ := filepath.Join(harness.BinDir, "writ")

	// The arguments are the app's number, its other options, and the number of the next app.
	layouts := []struct{ name, shared, app string }{
		{"fields", "", `s%d: app.#App & {name: "s%[1]d", %s, dependencies: d: service: "s%d:80"}`},
		{"struct", "apps: [N=string]: app.#App & {name: N}", `apps: s%d: {%s, dependencies: d: service: apps.s%d.address.http}`},
	}

	for _, layout := range layouts {
		b.Run(layout.name, func(b *testing.B) {
			p := newBenchProject(b)
			writeSource := func(name, text string) {
				if strings.Contains(text, "app.#") {
					text = "import \"writ.dev/app\"\n" + text
				}
				p.write(name, "package p\n"+text+"\n")
			}
			writeApp := func(i, version int) {
				options := fmt.Sprintf(`image: "s:%d", ports: http: port: 80, probes: http: path: "/", env: A: "b"`, version)
				writeSource(fmt.Sprintf("s%d.cue", i), fmt.Sprintf(layout.app, i, options, (i+1)%apps))
			}

			writeSource("all.cue", layout.shared)
			for i := range apps {
				writeApp(i, 1)
			}
			p.measure(writ, "vendor")

			for version := 2; b.Loop(); version++ {
				b.Setenv("WRIT_CACHE", b.TempDir())
				peer := p.measure(cue, "export")

				cold := p.measure(writ, "check")
				p.record("cold", "wall-s", cold, peer)
				p.record("cold", "private-MiB", cold, peer)

				writeApp(7, version)
				p.record("edit", "cpu-s", p.measure(writ, "check"), peer)
			}
			p.reportMedians()
		})
	}
}

// BenchmarkCUETable edits one version in a table of 1,000, in turn with cue export.
func BenchmarkCUETable(b *testing.B) {
	const (
		apps    = 1000
		options = `ports: http: port: 80, probes: http: path: "/", env: A: "b"`
		pattern = "apps: [N=string]: app.#App & {name: N, image: _images[N], " + options + "}\n"
		loop    = "for n, i in _images {apps: (n): app.#App & {name: n, image: i, " + options + "}}\n"
		embed   = "_images: _ @embed(file=images.yaml)\n"
	)
	cue := testenv.RequireInstalled(b, "cue/cue")
	writ := filepath.Join(harness.BinDir, "writ")

	// The arguments of entry are the app's number and its version.
	layouts := []struct{ name, shared, file, head, entry string }{
		{"lookup", pattern, "images.cue", "package p\n", `_images: s%d: "s:%d"`},
		{"embedded", pattern + embed, "images.yaml", "", `s%d: "s:%d"`},
		{"loop", loop, "images.cue", "package p\n", `_images: s%d: "s:%d"`},
	}

	for _, layout := range layouts {
		b.Run(layout.name, func(b *testing.B) {
			p := newBenchProject(b)
			writeTable := func(version int) {
				text := []byte(layout.head)
				for i := range apps {
					own := 1
					if i == 7 {
						own = version
					}
					text = fmt.Appendf(text, layout.entry+"\n", i, own)
				}
				p.write(layout.file, string(text))
			}

			source := []byte("@extern(embed)\npackage p\nimport \"writ.dev/app\"\n" + layout.shared)
			for i := 0; i < apps && layout.name != "loop"; i++ {
				source = fmt.Appendf(source, "apps: s%d: replicas: 2\n", i)
			}
			p.write("apps.cue", string(source))
			p.write("cue.mod/module.cue", "module: \"example.test/p\"\nlanguage: version: \"v0.17.0\"\n")
			writeTable(1)
			p.measure(writ, "vendor")

			for version := 2; b.Loop(); version++ {
				b.Setenv("WRIT_CACHE", b.TempDir())
				peer := p.measure(cue, "export")
				p.record("cold", "cpu-s", p.measure(writ, "check"), peer)

				writeTable(version)
				p.record("edit", "cpu-s", p.measure(writ, "check"), peer)
			}
			p.reportMedians()
		})
	}
}

// BenchmarkCUEPublic checks two public projects that have warnings, cold and again, in turn
// with cue export. The Makefile pins their commits.
func BenchmarkCUEPublic(b *testing.B) {
	cue := testenv.RequireInstalled(b, "cue/cue")
	writ := filepath.Join(harness.BinDir, "writ")

	for _, project := range []struct{ name, entry string }{
		{"automata", "./k8s/magiclove/list.cue"},
		{"homelab", "./resources/..."},
	} {
		b.Run(project.name, func(b *testing.B) {
			p := newBenchProject(b)
			p.dir = testenv.RequireInstalled(b, "public-cue/"+project.name)

			// Following Flux objects would need their charts, and cue export has no counterpart.
			check := []string{"check", project.entry, "--target", "kube", "--follow=false"}

			for b.Loop() {
				b.Setenv("WRIT_CACHE", b.TempDir())
				peer := p.measure(cue, "export", project.entry)

				p.record("cold", "cpu-s", p.measure(writ, check...), peer)
				p.record("unchanged", "cpu-s", p.measure(writ, check...), peer)
			}
			p.reportMedians()
		})
	}
}

// BenchmarkCRDBundle checks 60 CRDs of 150 rules each, and an object of each kind, cold and
// again. WRIT_BENCH_CRDS names another project.
func BenchmarkCRDBundle(b *testing.B) {
	writ := filepath.Join(harness.BinDir, "writ")

	p := newBenchProject(b)
	for i := range 60 {
		p.write(fmt.Sprintf("kind%d.yaml", i), formatBenchCRD(i, 150))
	}
	if dir := os.Getenv("WRIT_BENCH_CRDS"); dir != "" {
		p.dir = dir
	}

	for b.Loop() {
		b.Setenv("WRIT_CACHE", b.TempDir())
		cold := p.measure(writ, "check", "--target", "kube")
		again := p.measure(writ, "check", "--target", "kube")

		p.record("unchanged", "cpu-s", again, cold)
		p.record("unchanged", "wall-s", again, cold)
	}
	p.reportMedians()
}

func formatBenchCRD(n, rules int) string {
	text := fmt.Appendf(nil, `{apiVersion: example.com/v1, kind: Kind%d, metadata: {name: a}, spec: {range0: {min: 1, max: 2}}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: kind%[1]ds.example.com}
spec:
  group: example.com
  names: {kind: Kind%[1]d, plural: kind%[1]ds}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
`, n)

	for i := range rules {
		text = fmt.Appendf(text, `              range%d:
                type: object
                description: %s
                properties: {min: {type: integer}, max: {type: integer}}
                x-kubernetes-validations: [{rule: "!has(self.min) || !has(self.max) || self.min <= self.max + %[1]d"}]
`, i, strings.Repeat("A range of numbers. ", 15))
	}
	return string(text)
}
