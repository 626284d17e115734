package project

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/why"
)

// HasCharts reports whether a unit of e renders a Helm chart.
func (e Environment) HasCharts() bool { return slices.ContainsFunc(e.Programs, hasChart) }

func hasChart(p why.Rendering) bool {
	if language := p.Target.Settings.Language; language != "" {
		return language == string(render.Helm)
	}
	if path.Ext(p.Target.Entry) == ".tgz" {
		return true
	}

	return slices.ContainsFunc(p.Bundle.Reads, func(r lang.Read) bool {
		return r.SHA256 != "" && path.Base(r.File) == "Chart.yaml"
	})
}

// ChartOptions say how [Project.RenderCharts] reaches what rendering lacks.
type ChartOptions struct {
	// IsUpgrade is .Release.IsUpgrade.
	IsUpgrade bool
	// LookUp returns an object or a list as Helm's function of that name does, or the zero Object.
	LookUp func(context.Context, lang.Lookup) (object.Object, error)
	// FindAgeKeys, if set, returns the only keys that may decrypt values. See [render.DecryptOptions].
	FindAgeKeys func() ([]string, error)
}

// NeedsCluster reports whether a chart of e looks up objects, generates values or has encrypted ones.
func (e Environment) NeedsCluster() bool { return slices.ContainsFunc(e.Programs, needsCluster) }

func needsCluster(p why.Rendering) bool {
	return len(p.Bundle.Charts) > 0 && p.Bundle.Charts[0].ChartNeeds != lang.ChartNeeds{}
}

// CheckCharts returns an error if the documents of r are of no use to another tool. See [render.Bundle.CheckCharts].
func (r *Result) CheckCharts() (err error) {
	for _, program := range r.Programs {
		err = cmp.Or(err, program.Bundle.CheckCharts())
	}
	return err
}

// maxLookups limits the renderings of one call, since each may reveal one more lookup.
const maxLookups = 50

// RenderCharts renders and checks a loaded environment again, with its charts as they are to be
// applied. The result is not cached. It does not call [Runtime.Warn], which would repeat the warnings.
func (p *Project) RenderCharts(ctx context.Context, e Environment, o ChartOptions) (*render.Bundle, error) {
	if !o.IsUpgrade && !e.NeedsCluster() {
		return e.Bundle, nil
	}

	live, err := p.decryptValues(ctx, e, o)
	if err != nil {
		return nil, err
	}

	again := *p
	again.Mode = SkipChecks
	again.Warn = nil
	again.Targets = nil
	for _, program := range e.Programs {
		target := program.Target
		target.Settings.Helm.IsUpgrade = o.IsUpgrade && hasChart(program)
		if needsCluster(program) {
			target.Settings.Helm.Live = live.LiveChart
			again.OpenCache = nil
		}
		again.Targets = append(again.Targets, target)
	}

	requests := listLikelyLookups(e)
	for range maxLookups {
		if err := live.lookUp(ctx, e, o, requests); err != nil {
			return nil, err
		}

		r, err := again.Load(ctx)
		if requests = listRequests(err); len(requests) > 0 {
			continue
		}
		if err != nil {
			return nil, err
		}
		return live.completeBundle(e, r.Environments[0].Bundle), r.Validate(ctx)
	}
	return nil, diag.List{{Code: lang.CodeLookup, Message: fmt.Sprintf("a chart looks up more than %d objects", maxLookups), Hint: "set what it needs in its values"}}
}

// liveCharts is what the charts of an environment get from outside the project.
type liveCharts struct {
	*lang.LiveChart
	secrets []string
}

func (p *Project) decryptValues(ctx context.Context, e Environment, o ChartOptions) (*liveCharts, error) {
	root, err := p.openRoot()
	if err != nil {
		return nil, err
	}
	defer root.Close()

	live := &liveCharts{LiveChart: &lang.LiveChart{Objects: map[string]string{}, Plaintexts: map[string]string{}}}
	for _, program := range e.Programs {
		if program.Bundle.CheckCharts() == nil {
			continue
		}

		plaintexts, err := program.Bundle.DecryptValues(ctx, p.newDecryptOptions(root.FS(), nil), o.FindAgeKeys)
		if err != nil {
			return nil, p.Locate(err)
		}
		maps.Copy(live.Plaintexts, plaintexts)
		live.secrets = slices.AppendSeq(live.secrets, maps.Values(plaintexts))
	}
	return live, nil
}

// listLikelyLookups returns the objects that charts usually ask for, which saves a rendering for each.
func listLikelyLookups(e Environment) (lookups []lang.Lookup) {
	for _, program := range e.Programs {
		for _, d := range program.Bundle.Documents {
			if o := d.Object; needsCluster(program) && (api.Secret.Is(o) || lang.HasUnknown(string(o.JSON()))) {
				lookups = append(lookups, lang.Lookup{o.APIVersion(), o.Kind(), o.Namespace(), o.Name()})
			}
		}
	}
	return lookups
}

func listRequests(err error) (lookups []lang.Lookup) {
	if err == nil {
		return nil
	}
	for _, d := range diag.From(err) {
		if d.Code == lang.CodeLookup {
			lookups = append(lookups, lang.ParseLookup(d.Object))
		}
	}
	return lookups
}

// lookUp adds answers. A plan may be run for a chart that nobody has reviewed, so a chart
// gets only the Secrets that its pods could mount.
func (l *liveCharts) lookUp(ctx context.Context, e Environment, o ChartOptions, lookups []lang.Lookup) error {
	for _, lookup := range lookups {
		isSecret := lookup[1] == api.Secret.Kind
		isInNamespace := func(d render.Document) bool { return d.Object.Namespace() == lookup[2] }
		if isSecret && (lookup[2] == "" || !slices.ContainsFunc(e.Documents, isInNamespace)) {
			return diag.List{{
				Code: lang.CodeLookup, Message: fmt.Sprintf("a chart looks up the Secret %s/%s, outside the namespaces of its release", lookup[2], lookup[3]),
				Hint: "give the chart the value in an encrypted values file",
			}}
		}

		found, err := o.LookUp(ctx, lookup)
		if err != nil {
			return fmt.Errorf("look up %s %s/%s for a chart: %w", lookup[1], lookup[2], lookup[3], err)
		}

		l.Objects[lookup.String()] = "{}"
		if found.IsZero() {
			continue
		}
		l.Objects[lookup.String()] = string(found.JSON())
		for _, encoded := range (reference.Node{Value: found.Tree()}).Get("data").TextMap() {
			if value, err := base64.StdEncoding.DecodeString(encoded); isSecret && err == nil {
				l.secrets = append(l.secrets, string(value))
			}
		}
	}
	return nil
}

// completeBundle gives b a digest that depends only on the sources, and the values that output must hide.
func (l *liveCharts) completeBundle(e Environment, b *render.Bundle) *render.Bundle {
	if !e.NeedsCluster() {
		return b
	}

	b.Digest = e.Digest
	if len(l.Plaintexts) > 0 {
		b.Digest = fmt.Sprintf("sha256:%x", sha256.Sum256(fmt.Append(nil, e.Digest, slices.Sorted(maps.Keys(l.Plaintexts)))))
	}
	b.SecretValues = slices.DeleteFunc(l.secrets, func(value string) bool { return !render.IsConfidential("password", value) })
	return b
}
