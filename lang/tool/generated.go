package tool

import (
	"cmp"
	"context"
	"encoding/base64"
	"regexp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// A field that differs between two runs is generated, as a password or a certificate is. It gets
// its value once, when its object is created, and keeps its live value from then on.

// settleDifferences returns the documents of a chart that Writ deploys.
func (f *chartFiles) settleDifferences(ctx context.Context, out Renderings) ([]lang.Value, error) {
	out.settleHookNames()
	if err := out.verifyShapes(); err != nil {
		return nil, err
	}

	if f.chart.Settings.Live == nil {
		f.chart.Needs.LooksUp = f.usesLookup
		f.chart.Needs.HasUnknowns = f.chart.Needs.HasUnknowns || out.Verify() != nil
		documents, _ := out.maskDifferences() // verifyShapes has returned the warnings
		return documents, nil
	}

	k := &keeper{live: f.chart.Settings.Live, namespace: cmp.Or(f.chart.Settings.Namespace, "default"), kept: map[string]string{}}
	matches, _ := out.matchDocuments()
	for i := range out[0] {
		k.keepDocument(&out[0][i], matches[i])
	}
	for _, v := range k.fresh {
		v.set(cmp.Or(k.kept[v.get()], v.get()))
	}

	if f.usesLookup && slices.ContainsFunc(out[0], func(d lang.Value) bool { return len(findPodAnnotations(d).Fields) > 0 }) {
		f.keepChecksums(ctx, k, out[0])
	}
	return out[0], k.problems.Err()
}

// settleHookNames gives a hook with a random name the constant part of it. Each run replaces the last anyway.
func (r Renderings) settleHookNames() {
	matches, _ := r.matchDocuments()
	for i, d := range r[0] {
		name, other := getName(d), getName(matches[i])
		at := slices.IndexFunc(r[1], func(second lang.Value) bool { return identifyDocument(second) == identifyDocument(matches[i]) })
		if at < 0 || name == other || len(listHookEvents(d)) == 0 {
			continue
		}

		settled := lang.NewString(findStem(name, other) + "hook")
		r[0][i] = d.With("metadata", d.Get("metadata").With("name", settled))
		r[1][at] = r[1][at].With("metadata", r[1][at].Get("metadata").With("name", settled))
	}
}

// verifyShapes reports the differences that are more than a value: those of names, keys and lists.
func (r Renderings) verifyShapes() error {
	var copied Renderings
	for i, documents := range r {
		for _, d := range documents {
			v, _ := lang.ParseJSON("", d.AppendJSON(nil)) // masking changes its input
			setPositions(&v, d.Pos)
			copied[i] = append(copied[i], v)
		}
	}

	masked, problems := copied.maskDifferences()
	for _, d := range masked {
		if strings.HasSuffix(getName(d), lang.Unknown) {
			problems = append(problems, describeVariation(d, ".metadata.name", "the chart renders this differently each time"))
		}
	}
	return problems.Err()
}

func findPodAnnotations(workload lang.Value) lang.Value {
	return workload.Get("spec", "template", "metadata", "annotations")
}

// keepChecksums keeps the annotations of pods that are generated when lookup finds nothing. At the
// install, such a checksum was computed from other values than those that the Secret got.
func (f *chartFiles) keepChecksums(ctx context.Context, k *keeper, documents []lang.Value) {
	chart := f.chart
	chart.Settings.Live = nil
	chart.Settings.IsUpgrade = false
	chart.Needs = nil
	chart.FindNearest = nil

	blind, err := RenderChart(ctx, f.reader, chart)
	if err != nil {
		return // without a cluster, such a chart generates nothing
	}

	matches, _ := blind.matchDocuments()
	for i, first := range blind[0] {
		at := slices.IndexFunc(documents, func(d lang.Value) bool { return identifyDocument(d) == identifyDocument(first) })
		if at < 0 || !differs(findPodAnnotations(first), findPodAnnotations(matches[i])) {
			continue
		}

		annotations, live := findPodAnnotations(documents[at]), findPodAnnotations(k.findLive(first))
		for j, a := range annotations.Fields {
			if live.Get(a.Name).Text != "" && differs(findPodAnnotations(first).Get(a.Name), findPodAnnotations(matches[i]).Get(a.Name)) {
				annotations.Fields[j].Value.Text = live.Get(a.Name).Text
			}
		}
	}
}

// keeper gives generated fields their live values.
type keeper struct {
	live      *lang.LiveChart
	namespace string
	// kept has the live value in place of each generated one, and fresh are the generated fields that
	// have no live value. One password may be in both.
	kept     map[string]string
	fresh    []field
	problems diag.List
}

// field is a scalar of a document.
type field struct {
	*lang.Value
	isBase64 bool
}

func (f field) get() string {
	if decoded, err := base64.StdEncoding.DecodeString(f.Text); f.isBase64 && err == nil {
		return string(decoded)
	}
	return f.Text
}

func (f field) set(text string) {
	if f.isBase64 && text != f.get() {
		f.Text = base64.StdEncoding.EncodeToString([]byte(text))
	} else if text != f.get() {
		f.Text = text
	}
}

// findLive returns null for an object that does not exist, or that has yet to be asked for.
func (k *keeper) findLive(d lang.Value) lang.Value {
	id := identifyDocument(d)
	query := lang.Lookup{id.apiVersion, id.kind, cmp.Or(id.namespace, k.namespace), id.name}.String()
	text, isKnown := k.live.Objects[query]
	if !isKnown {
		k.problems = append(k.problems, newRequest(query))
	}

	live, _ := lang.ParseJSON("", []byte(text))
	return live
}

func (k *keeper) keepDocument(d *lang.Value, other lang.Value) {
	if !differs(*d, other) {
		return
	}

	live := k.findLive(*d)
	for i, f := range d.Fields {
		isSecret := d.Get("kind").Text == "Secret"
		w := walk{k, *d, isSecret && f.Name == "data", isSecret && (f.Name == "data" || f.Name == "stringData")}
		present := live.Get(f.Name)
		if w.isLiveBase64 {
			present = live.Get("data")
		}
		w.keepValue(lang.JoinField("", f.Name), &d.Fields[i].Value, other.Get(f.Name), present)
	}
}

// walk visits one top-level field of a document.
type walk struct {
	*keeper
	document               lang.Value
	isBase64, isLiveBase64 bool
}

func (w walk) keepValue(at string, v *lang.Value, other, live lang.Value) {
	if !differs(*v, other) {
		return
	}

	for i, f := range v.Fields {
		w.keepValue(lang.JoinField(at, f.Name), &v.Fields[i].Value, other.Get(f.Name), live.Get(f.Name))
	}
	for i, item := range v.Items {
		w.keepValue(lang.JoinIndex(at, i), &v.Items[i], other.Items[i], findLiveItem(live, item.Get("name").Text, i))
	}
	if !isScalar(*v) {
		return
	}

	generated, present := field{v, w.isBase64}, field{&live, w.isLiveBase64}.get()
	switch isMetadata := strings.Contains(at, "metadata."); {
	case live.Kind == lang.Null:
		w.fresh = append(w.fresh, generated)
	case isMetadata || hasSameConstants(generated.get(), field{&other, w.isBase64}.get(), present):
		w.kept[generated.get()] = present
		generated.set(present)
	default:
		w.problems = append(w.problems, describeVariation(w.document, at, "the chart generates a part of this value in each rendering, and the rest of it has changed"))
	}
}

// findLiveItem returns the item of a list with a name or, if that is empty, at an index.
func findLiveItem(list lang.Value, name string, index int) lang.Value {
	for i, item := range list.Items {
		if name != "" && item.Get("name").Text == name || name == "" && i == index {
			return item
		}
	}
	return lang.Value{}
}

var (
	pemBlock     = regexp.MustCompile(`(?s)-----BEGIN .*?-----END [^-]*-----`)
	leadingWord  = regexp.MustCompile(`^[\w+/=-]*`)
	trailingWord = regexp.MustCompile(`[\w+/=-]*$`)
)

// hasSameConstants reports whether a live text has all that two renderings of it have in common.
func hasSameConstants(first, second, live string) bool {
	split := func(text string) []string { return strings.Split(pemBlock.ReplaceAllString(text, "PEM"), "\n") }
	a, b, present := split(first), split(second), split(live)
	if len(a) != len(b) || len(a) != len(present) {
		return len(a) != len(b)
	}

	for i, line := range a {
		start, end := 0, 0
		for start < min(len(line), len(b[i])) && line[start] == b[i][start] {
			start++
		}
		for start+end < min(len(line), len(b[i])) && line[len(line)-1-end] == b[i][len(b[i])-1-end] {
			end++
		}

		prefix, suffix := trailingWord.ReplaceAllString(line[:start], ""), leadingWord.ReplaceAllString(line[len(line)-end:], "")
		if line == b[i] && line != present[i] || !strings.HasPrefix(present[i], prefix) || !strings.HasSuffix(present[i], suffix) {
			return false
		}
	}
	return true
}
