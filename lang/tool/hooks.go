package tool

import (
	"cmp"
	"slices"
	"strings"

	"github.com/writ-dev/writ/lang"
)

const hookAnnotation = "helm.sh/hook"

// maxHookName is the length of a label value, which a Job's name must fit.
const maxHookName = 63

// separateHooks gives each hook an identity of its own. Helm lets hooks for different
// events share a name, because it creates each only for its event.
//
// Hooks that differ only in their events become one. Otherwise the later one is renamed,
// if nothing refers to its kind by name or if Writ only checks the chart.
func (f *chartFiles) separateHooks(documents []lang.Value) []lang.Value {
	type identity struct{ apiVersion, namespace, name string }

	var separated []lang.Value
	first := map[identity]int{}
	for _, d := range documents { // helm prints the hooks last
		namespace := cmp.Or(d.Get("metadata", "namespace").Text, f.chart.Settings.Namespace, "default")
		id := identity{d.Get("apiVersion").Text, namespace, nameDocument(d)}
		i, isTaken := first[id]
		kind := d.Get("kind").Text

		switch {
		case !isTaken:
			first[id] = len(separated)
		case d.Get("metadata", "name").Text == "" || !runsAtOtherTimes(d, separated[i]):
		case differOnlyInEvents(d, separated[i]):
			separated[i] = setHookEvents(separated[i], slices.Concat(listHookEvents(separated[i]), listHookEvents(d)))
			continue
		case kind == "Job" || kind == "Pod" || f.chart.Overrides != nil:
			d = appendEventToName(d)
		}
		separated = append(separated, d)
	}
	return separated
}

// runsAtOtherTimes reports whether d is a hook that shares no event with other.
func runsAtOtherTimes(d, other lang.Value) bool {
	events := listHookEvents(d)
	isShared := func(event string) bool { return slices.Contains(events, event) }
	return len(events) > 0 && !slices.ContainsFunc(listHookEvents(other), isShared)
}

func differOnlyInEvents(hook, other lang.Value) bool {
	return len(listHookEvents(other)) > 0 && slices.Equal(setHookEvents(hook, nil).AppendJSON(nil), setHookEvents(other, nil).AppendJSON(nil))
}

func setHookEvents(hook lang.Value, events []string) lang.Value {
	metadata := hook.Get("metadata")
	annotations := metadata.Get("annotations")
	value := annotations.Get(hookAnnotation)
	value.Text = strings.Join(events, ",")
	return hook.With("metadata", metadata.With("annotations", annotations.With(hookAnnotation, value)))
}

func appendEventToName(hook lang.Value) lang.Value {
	metadata := hook.Get("metadata")
	name := metadata.Get("name")
	name.Text += "-" + listHookEvents(hook)[0]
	if len(name.Text) > maxHookName {
		digest := lang.Digest([]byte(name.Text))
		suffix := digest[len(digest)-8:]
		name.Text = name.Text[:maxHookName-len(suffix)] + suffix
	}
	return hook.With("metadata", metadata.With("name", name))
}
