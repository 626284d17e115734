package schedule

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/writ-dev/writ/apply/internal/change"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/hook"
	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
)

// stepList builds the steps of a layout, in order.
type stepList struct {
	inputs
	*layout
	writes
	steps []plan.Step
	items map[object.Key]*change.Item
	// dataKeys has the keys that earlier widenings have added to each ConfigMap and Secret.
	dataKeys map[object.Key][]string
}

// listSteps returns the whole course of an apply. servers are the workloads of its instances.
func listSteps(ctx context.Context, in inputs, l *layout, servers []object.Key) ([]plan.Step, error) {
	stops, err := findStops(ctx, in)
	if err != nil {
		return nil, err
	}
	all, err := listWrites(in, l, stops)
	if err != nil {
		return nil, err
	}

	s := &stepList{inputs: in, layout: l, writes: all, items: change.IndexItems(in.Items), dataKeys: map[object.Key][]string{}}
	if err := s.addPreparation(stops); err != nil {
		return nil, err
	}
	s.addHooks(in.Due.Before, l.order.Preparation.Providers)

	for _, b := range l.commits {
		if err := s.addCommit(b); err != nil {
			return nil, err
		}
	}

	ready := s.addReadiness(servers)
	s.addHooks(in.Due.After, nil)
	s.addPrune(ready, len(servers) > 0)
	return s.steps, nil
}

func (s *stepList) add(step plan.Step) { s.steps = append(s.steps, step) }

// pauseForNetwork gives Kubernetes time to act on a new policy, port or Service, since it does not report that.
func (s *stepList) pauseForNetwork(phase plan.Phase, wave *int) {
	if !s.Target.ServesWritKinds() {
		s.add(plan.Step{Kind: plan.StepPause, Phase: phase, Wave: wave})
	}
}

// addPreparation adds all that precedes the first hook.
func (s *stepList) addPreparation(stops []plan.RunningHook) error {
	const phase = plan.PhasePrepare
	if len(s.additions) > 0 {
		s.add(plan.Step{Kind: plan.StepWiden, Phase: phase, Writes: s.additions})
		s.pauseForNetwork(phase, nil)
	}

	// The widenings come first, because a new Dependency may name a port that they add.
	if err := s.addWidenings(&s.early, phase, nil); err != nil {
		return err
	}

	// Even without writes, this commit lists the hooks in the record before they exist.
	hasHooks := !s.Forget && len(s.Due.Before) > 0
	if hasHooks || !s.early.isEmpty() {
		step := plan.Step{Kind: plan.StepWrite, Phase: phase, Writes: s.batches[&s.early]}
		if !hasHooks {
			step.Title = "prepare the credentials, and wait until they can be used"
		} else if !s.early.isEmpty() {
			step.Title = "apply what the hooks need"
		}
		s.addWrite(step)
	}

	if len(stops) > 0 {
		s.add(plan.Step{Kind: plan.StepStop, Phase: phase, Stopped: stops})
	}
	if len(s.logins.early) > 0 {
		s.add(plan.Step{Kind: plan.StepAwaitLogins, Phase: phase, Logins: s.logins.early})
	}
	for _, learned := range s.logins.learned {
		s.add(plan.Step{Kind: plan.StepAwaitProvider, Phase: phase, NewLogins: &learned})
	}
	return nil
}

// addWidenings adds the step that commits the widenings of a batch, if it has any.
func (s *stepList) addWidenings(b *batch, phase plan.Phase, wave *int) error {
	step := plan.Step{Kind: plan.StepWiden, Phase: phase, Wave: wave}
	for _, w := range b.widenings {
		it := s.items[w.Key]
		write := plan.Write{Key: it.Key, Action: plan.Update, Interim: true, Why: w.describe(), Base: it.Base, Ignored: it.Ignored}

		s.dataKeys[w.Key] = append(s.dataKeys[w.Key], w.dataKeys...)
		w.dataKeys = s.dataKeys[w.Key]

		var err error
		if write.Object, err = w.buildDocument(it.Live, s.findFirstForm(it), s.Target); err != nil {
			return err
		}
		step.Writes = append(step.Writes, write)
	}
	if len(step.Writes) == 0 {
		return nil
	}

	s.add(step)
	if slices.ContainsFunc(b.widenings, func(w widening) bool { return w.AddsPorts || w.addsAccess }) {
		s.pauseForNetwork(phase, wave)
	}
	return nil
}

// findFirstForm returns what an object is once its commit is made.
func (s *stepList) findFirstForm(it *change.Item) object.Object {
	for _, writes := range s.batches {
		if i := slices.IndexFunc(writes, func(w plan.Write) bool { return w.Key == it.Key && w.Action == plan.Update }); i >= 0 {
			return writes[i].Object
		}
	}
	return it.Live
}

// addWrite adds a step with writes, after a wait for the kinds that they lack.
func (s *stepList) addWrite(step plan.Step) {
	wait := plan.Step{Kind: plan.StepAwaitKinds, Phase: step.Phase, Wave: step.Wave}
	for _, w := range step.Writes {
		if s.items[w.Key].LacksKind {
			wait.Ready = append(wait.Ready, w.Key)
		}
	}

	if len(wait.Ready) > 0 {
		s.add(wait)
	}
	s.add(step)
}

// addHooks adds the hooks of one phase, after a wait for the workloads that they call.
func (s *stepList) addHooks(stages []hook.Stage, providers []object.Key) {
	if len(stages) == 0 {
		return
	}

	phase := plan.Phase(stages[0].Phase)
	if len(providers) > 0 {
		s.add(plan.Step{Kind: plan.StepAwaitReady, Phase: phase, Ready: slices.SortedFunc(slices.Values(providers), manifest.CompareKeys)})
	}
	s.add(plan.Step{Kind: plan.StepHooks, Phase: phase, Hooks: listHooks(s.inputs, stages)})
}

// addCommit adds a commit with its canaries. A wave is followed by what the next commit waits for.
func (s *stepList) addCommit(b *batch) error {
	step := plan.Step{Kind: plan.StepWrite, Phase: plan.PhaseWave, Writes: s.batches[b], Title: describeWave(b.Stage)}
	if len(b.Members) > 0 {
		step.Wave = new(b.Wave)
	}
	isLast := b == s.commits[len(s.commits)-1]
	if isLast {
		step.Kind = plan.StepCommit
		step.Phase = plan.PhaseApply
		step.Title = s.describeRevision(b)
		step.Retained = s.retained
	}

	if b.canary != nil {
		if err := s.addWidenings(b.canary, plan.PhaseCanary, nil); err != nil {
			return err
		}
		s.addWrite(plan.Step{
			Kind: plan.StepCanary, Phase: plan.PhaseCanary, Writes: s.batches[b.canary], Canaries: b.canaries,
			Title: "canary; a failure removes the new pods and stops the apply",
		})
	}

	if err := s.addWidenings(b, step.Phase, step.Wave); err != nil {
		return err
	}
	s.addWrite(step)
	if !isLast {
		s.addWaveWaits(b)
	}
	return nil
}

// maxNamedAwaited is how many objects the title of a wave names.
const maxNamedAwaited = 3

func describeWave(s order.Stage) string {
	text := fmt.Sprintf("wave %d, then wait until it is ready", s.Wave)
	if n := len(s.Awaited); n > 0 && n <= maxNamedAwaited {
		text = fmt.Sprintf("wave %d, then wait for %s", s.Wave, display.ListSome(manifest.FormatKeys(s.Awaited)))
	}
	if s.AwaitsOldPods {
		text += ", and for the old pods to end"
	}
	return text
}

func (s *stepList) describeRevision(b *batch) string {
	switch {
	case len(b.Members) > 0:
		return fmt.Sprint("wave ", b.Wave)
	case s.Forget:
		return "delete the release"
	case len(s.commits) > 1:
		return "prune"
	}
	return "apply the release"
}

func (s *stepList) addWaveWaits(b *batch) {
	awaited := b.Awaited
	if len(awaited) == 0 {
		awaited = b.Members
	}

	step := plan.Step{Kind: plan.StepAwaitReady, Phase: plan.PhaseWave, Wave: new(b.Wave)}
	var servers []object.Key
	for _, k := range awaited {
		it := s.items[k]
		if it == nil { // a provisioned workload
			continue
		}
		if manifest.HasKind(k, api.ServiceInstanceKind) {
			servers = append(servers, listServers(it)...)
		}

		// Only the release waits for a Dependency on a Service, whose pods may be in a later wave.
		d := manifest.FindDependency(cmp.Or(it.Object, it.Live))
		if d == nil || d.TargetService() == nil || len(b.Awaited) > 0 && d.Spec.Target.Provisions() {
			s.await(&step, it)
		}
	}
	step.Ready = append(step.Ready, servers...)
	s.add(step)

	if b.AwaitsOldPods {
		s.add(plan.Step{Kind: plan.StepAwaitOldPods, Phase: step.Phase, Wave: step.Wave})
	}
	if slices.ContainsFunc(b.Awaited, func(k object.Key) bool { return manifest.HasKind(k, api.Service) }) {
		s.pauseForNetwork(step.Phase, step.Wave)
	}
}

// await makes a step wait for the outcome of an item, as far as its commit brings that about.
func (s *stepList) await(step *plan.Step, it *change.Item) {
	switch {
	case s.deletions.isDeferred(it.Key), it.Action == plan.Orphan:
	case it.Action == plan.Delete, s.deletions.finalizing[it.Key]:
		step.Gone = append(step.Gone, it.Key)
	case it.Terminating:
	default:
		if !it.NoWait {
			step.Ready = append(step.Ready, it.Key)
		}
		if it.IsExpiring() {
			step.Jobs = append(step.Jobs, it.Key)
		}
	}
}

// addReadiness adds the waits that follow the revision, and returns the one for the release's objects.
func (s *stepList) addReadiness(servers []object.Key) plan.Step {
	const phase = plan.PhaseWait
	isDelivered := func(it *change.Item) bool {
		return it.Action != plan.Delete && it.Action != plan.Orphan && !it.NoWait && manifest.IsLiveConfig(cmp.Or(it.Object, it.Live))
	}

	files := plan.Step{Kind: plan.StepAwaitFiles, Phase: phase}
	ready := plan.Step{Kind: plan.StepAwaitReady, Phase: phase}
	for _, it := range s.Items {
		s.await(&ready, it)
		if isDelivered(it) {
			files.Ready = append(files.Ready, it.Key)
		}
	}

	// The Jobs of earlier waves have passed, and may be gone.
	for _, wave := range s.steps {
		ready.Ready = slices.DeleteFunc(ready.Ready, func(k object.Key) bool { return slices.Contains(wave.Jobs, k) })
	}
	ready.Ready = append(ready.Ready, servers...)

	if len(files.Ready) > 0 {
		s.add(files)
	}
	if len(s.logins.late) > 0 {
		s.add(plan.Step{Kind: plan.StepAwaitLogins, Phase: phase, Logins: s.logins.late})
	}
	s.add(ready)
	s.awaitNodes(phase)

	// A controller reports on a route before it serves that version.
	writesRoute := func(it *change.Item) bool {
		return reference.IsRoute(it.Key) && it.Action.IsWrite() && !it.Object.IsZero()
	}
	if slices.ContainsFunc(s.Items, writesRoute) {
		s.pauseForNetwork(phase, nil)
	}
	return ready
}

func (s *stepList) awaitNodes(phase plan.Phase) {
	if s.Target.ServesWritKinds() {
		s.add(plan.Step{Kind: plan.StepAwaitNodes, Phase: phase})
	}
}

// addPrune adds the steps that remove what only the old version needed. They also record that the
// provisioned instances are ready.
func (s *stepList) addPrune(ready plan.Step, hasServers bool) {
	const phase = plan.PhasePrune
	if len(s.last)+len(s.retained) == 0 && !hasServers {
		return
	}

	if slices.ContainsFunc(s.last, func(w plan.Write) bool { return lower.IsOpenPolicy(w.GetBase()) }) {
		s.add(plan.Step{Kind: plan.StepAwaitLabels, Phase: phase})
	}

	// Writ's server may restart pods for new variables, which no awaited object shows at once.
	if s.changesVariables && s.Target.ServesWritKinds() {
		s.add(plan.Step{Kind: plan.StepPause, Phase: phase})
		s.add(plan.Step{Kind: plan.StepAwaitReady, Phase: phase, Ready: ready.Ready, Gone: ready.Gone})
	} else if s.narrows {
		s.pauseForNetwork(phase, nil)
	}

	step := plan.Step{Kind: plan.StepPrune, Phase: phase, Writes: s.last, Gone: slices.Clone(s.retained)}
	for _, it := range s.Items {
		if it.Terminating && s.deletions.finalizing[it.Key] {
			step.Gone = append(step.Gone, it.Key)
		}
	}
	s.add(step)
	s.awaitNodes(phase)
}
