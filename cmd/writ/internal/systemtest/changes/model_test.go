package changes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/internal/testenv"
	"github.com/writ-dev/writ/render"
)

var (
	sequenceCount = flag.Uint64("sequences", 0, "how many sequences TestModel runs, in any suite")
	firstSeed     = flag.Uint64("seed", 1, "the seed of the first sequence")
	stopsEarly    = flag.Bool("first", false, "skip the remaining sequences after a failure")
	shortens      = flag.Bool("shorten", true, "shorten each sequence that fails")
)

const (
	commitsPerSequence = 3
	usualSequences     = 64
	fullSequences      = 1000
)

// TestModel applies generated sequences with the real planner, store and controllers and a fake
// clock. Pods become ready in random order. The routes have one of several controllers.
// It checks these invariants after every write:
//
//  1. Requests that succeeded keep succeeding, unless the plan lists an interruption.
//  2. No connection is allowed that no version declares.
//  3. After a success, exactly the desired objects and access remain, and sync finds no drift.
//  4. An apply needs consent if it leaves data behind, and only then. A refused apply writes nothing.
//  5. No server stops and no claim is deleted unless a version asks for that.
//  6. A host keeps its public address, unless the plan lists an interruption.
//  7. Only its controller gets to the backend of a route, and no plan publishes a protected one.
func TestModel(t *testing.T) {
	count := *sequenceCount
	var cases []modelCase
	if count == 0 {
		testenv.RequireSuite(t, "slow")
		count = testenv.ChooseRounds(usualSequences, fullSequences)
		cases = readFaults(t)
	}

	generator := Generator{HasRivals: true}
	counts := map[string]int{}
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		sequence := generator.Generate(seed, commitsPerSequence)
		sequence.CountEdits(counts)
		if seed%3 == 0 {
			sequence.renameRoutes()
		}
		cases = append(cases, modelCase{Seed: seed, Sequence: sequence, source: fmt.Sprintf("-seed %d -sequences 1", seed)})
	}

	hasFailed := t.Failed
	for _, c := range cases {
		t.Run(fmt.Sprint(c.Seed), func(t *testing.T) {
			t.Parallel()
			if *stopsEarly && hasFailed() {
				t.Skip("another sequence has failed")
			}
			testCase(t, c)
		})
	}

	for _, kind := range generator.ListEditKinds() {
		if counts[kind] == 0 && count >= fullSequences {
			t.Errorf("the edit %q never occurred", kind)
		}
	}
}

// modelCase is a sequence with the seed of its session.
type modelCase struct {
	Seed     uint64
	Sequence Sequence
	// source says how to find the case again.
	source string
}

// faultsFile has one modelCase on each line. They have found faults that the first seeds do not.
const faultsFile = "testdata/faults.jsonl"

func readFaults(t *testing.T) (cases []modelCase) {
	text, err := os.ReadFile(faultsFile)
	if err != nil {
		t.Fatal(err)
	}

	for line := range bytes.Lines(text) {
		c := modelCase{source: fmt.Sprint(faultsFile, ":", len(cases)+1)}
		if err := json.Unmarshal(line, &c); err != nil {
			t.Fatalf("%s: %v", c.source, err)
		}
		cases = append(cases, c)
	}
	return cases
}

func testCase(t *testing.T, c modelCase) {
	violation, log := runSequence(t, c.Seed, c.Sequence)
	if violation == "" {
		return
	}

	if *shortens {
		c.Sequence = c.Sequence.Shorten(func(shorter Sequence) bool {
			found, shorterLog := runSequence(t, c.Seed, shorter)
			if found != "" {
				violation, log = found, shorterLog
			}
			return found != ""
		})
	}

	line, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Errorf("%s: %s\n%s\n%s\nFor %s:\n%s", c.source, violation, c.Sequence, log, faultsFile, line)
}

// session is one run of a sequence. The seed also chooses the target and the driver.
type session struct {
	*cluster
	target apply.Target
	router router
	// polls makes it drive an apply as sync does: by planning again until nothing is pending.
	polls bool
	// last is the version of the latest commit.
	last Project
	// goodRevision is the last revision that succeeded.
	goodRevision int64
	// unavoidable has the reasons of the interruptions that a version so far allows.
	unavoidable map[string]bool
	// isEarlySuccessorAllowed says that a renamed workload may have a new instance.
	isEarlySuccessorAllowed bool
	// hasUnawaitedRotation says that the server may restart a workload during a later apply.
	hasUnawaitedRotation bool

	// rivals are the applies that a later commit overtakes.
	rivals sync.WaitGroup
	log    safeLog
}

func runSequence(t *testing.T, seed uint64, sequence Sequence) (violation, log string) {
	return runSession(t, seed, func(ctx context.Context, s *session) {
		hasViolation := false
		for i := 0; i < len(sequence) && !hasViolation; i++ {
			fmt.Fprintf(&s.log, "=== commit %d, target %q, polling: %t\n", i, s.target, s.polls)
			s.runCommit(ctx, sequence[i])
			if i == 0 {
				s.scaleUp(ctx, sequence[0].Project)
			}
			s.withJudge(func(j *judge) { hasViolation = j.violation != "" })
		}
	})
}

// scaleUp does what the autoscalers would.
func (s *session) scaleUp(ctx context.Context, p Project) {
	for _, app := range p.Apps {
		if !app.HasAutoscaler {
			continue
		}

		live, err := s.client.Get(ctx, api.Deployment.Key(namespace, app.Name))
		if err == nil {
			err = scale(ctx, s.client, live)
		}
		s.withJudge(func(j *judge) {
			j.scaled[app.ID] = true
			if err != nil {
				j.report("scale %s: %v", app.Name, err)
			}
		})
	}
	time.Sleep(time.Minute)
}

func scale(ctx context.Context, c api.Client, deployment object.Object) error {
	tree := deployment.Tree()
	tree["spec"].(map[string]any)["replicas"] = json.Number(fmt.Sprint(ScaledReplicas))
	scaled, err := object.FromTree(tree)
	if err == nil {
		_, err = c.Update(ctx, scaled)
	}
	return err
}

// runSession calls use with a new cluster and a fake clock.
func runSession(t *testing.T, seed uint64, use func(context.Context, *session)) (violation, log string) {
	synctest.Test(t, func(t *testing.T) {
		s := &session{target: []apply.Target{apply.Writ, apply.Kube}[seed%2], polls: seed%4 >= 2, unavoidable: map[string]bool{}}
		s.router = chooseRouter(s.target, seed)
		j := &judge{router: s.router, writesOneByOne: s.target == apply.Kube, declared: map[[2]string]bool{}, claims: map[int]object.Key{}, scaled: map[int]bool{}}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()

		var err error
		if s.cluster, err = startCluster(ctx, j, seed); err != nil {
			t.Fatal(err)
		}

		use(ctx, s)

		s.rivals.Wait()
		stop()
		s.tasks.Wait()
		violation, log = j.violation, s.log.text.String()
	})
	return violation, log
}

// attempt is a commit with what its user knows.
type attempt struct {
	Commit
	goodRevision int64
	consent      Consent
	adopts       bool
	// wasRefused says that an apply has asked for the required consent.
	wasRefused bool
}

func (s *session) runCommit(ctx context.Context, next Commit) {
	commit := &attempt{Commit: next, goodRevision: s.goodRevision}
	s.withJudge(func(j *judge) {
		j.history = append(j.history, commit.Project)
		commit.consent = j.history.JudgeConsent(readState(s.store.View()).usesInstance)
		commit.adopts = j.history.RenamesRelease()

		j.declare(commit.Project)
		j.expectRemovals(commit.Project)
		s.noteSettings(next, j.history)
		j.forbidsCycles = commit.hasOnly(editReverse) && !s.last.HasCycle() && !commit.Project.HasCycle()
	})
	s.last = commit.Project
	s.hasUnawaitedRotation = s.hasUnawaitedRotation || (commit.IsAbandoned && commit.has(editRotate))

	if commit.IsOvertaken {
		s.startRival(ctx, commit)
		return
	}

	if commit.KillAfter > 0 || commit.InterruptAfter > 0 {
		s.deployUntilStopped(ctx, commit)
		time.Sleep(s.chooseDelay(20 * time.Second))
		if commit.IsAbandoned {
			return
		}
	}

	err := s.deploy(ctx, s.client, commit)
	s.rivals.Wait()
	time.Sleep(s.findTimeout() / 2) // the stopping pods end
	synctest.Wait()

	s.withJudge(func(j *judge) {
		switch isBroken := commit.Project.IsBroken(); {
		case err != nil && !isBroken:
			j.report("the apply fails: %v", err)
		case err == nil && slices.ContainsFunc(commit.Project.listServers(), func(s Server) bool { return s.IsBroken }):
			j.report("the apply of a broken instance succeeds")
		case err == nil && !isBroken:
			j.checkResult(s.store.View(), commit.Project)
		}
	})
	if release, exists := s.store.View().Get(api.ReleaseKind.Key(namespace, commit.Project.FormatRelease())); exists && err == nil && !commit.Project.IsBroken() {
		s.goodRevision = decode[api.Release](release).Spec.Revision
		s.checkRepair(ctx, commit.Project)
		s.checkBypass(ctx, commit.Project)
	}
}

// checkRepair requires that sync's correction of drift finds nothing to do after a successful apply.
func (s *session) checkRepair(ctx context.Context, p Project) {
	bundle, err := s.buildBundle(p)
	var plan *apply.Plan
	if err == nil {
		plan, err = apply.ComputeRepair(ctx, s.client, bundle, apply.Options{Release: p.FormatRelease(), Target: s.target, TrustHistory: true})
	}

	s.withJudge(func(j *judge) {
		if err != nil {
			j.report("the correction of drift fails: %v", err)
		} else if !plan.Empty() {
			j.report("the correction of drift would change the release: %s", strings.Join(plan.Differences(), "; "))
		}
	})
}

// deployUntilStopped runs an apply that is killed or interrupted. It succeeds if it needs fewer writes.
func (s *session) deployUntilStopped(ctx context.Context, commit *attempt) {
	if commit.KillAfter > 0 {
		_ = s.deploy(ctx, &mortalClient{Client: s.client, writesLeft: commit.KillAfter}, commit)
		return
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	// Unlike a killed client, an interrupted one still cleans up.
	delay := max(0, s.chooseDelay(40*time.Second)-10*time.Second)
	c := &interruptedClient{Client: s.client, writesLeft: commit.InterruptAfter, interrupt: func() {
		if delay == 0 {
			cancel()
		} else {
			time.AfterFunc(delay, cancel)
		}
	}}
	_ = s.deploy(ctx, c, commit)
}

// interruptedClient calls interrupt after some writes. Like a real client, it then sends no request with that context.
type interruptedClient struct {
	api.Client
	writesLeft int
	interrupt  func()
}

func (c *interruptedClient) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}

	result, err := c.Client.Transact(ctx, t)
	if !t.DryRun {
		if c.writesLeft--; c.writesLeft == 0 {
			c.interrupt()
		}
	}
	return result, err
}

// startRival returns some time after an apply has begun, and leaves it running.
func (s *session) startRival(ctx context.Context, commit *attempt) {
	s.rivals.Go(func() {
		err := s.applyOnce(ctx, s.client, commit, false)
		fmt.Fprintf(&s.log, "--- result of the overtaken apply: %v\n", err)
		if err != nil {
			return
		}

		s.withJudge(func(j *judge) { j.checkSuccess(s.store.View(), commit.Project) })
	})
	time.Sleep(time.Millisecond + s.chooseDelay(20*time.Second))
}

const applyTimeout = 2 * time.Minute

// findTimeout allows for the pods that take their whole grace period behind a slow router.
func (s *session) findTimeout() time.Duration {
	if s.router.drain > 0 {
		return 3 * applyTimeout
	}
	return applyTimeout
}

func (s *session) deploy(ctx context.Context, c api.Client, commit *attempt) error {
	polls := s.polls && !commit.IsRollback
	deadline := time.Now().Add(s.findTimeout())
	if !commit.Project.IsBroken() { // a blocking apply has the timeout for each of its waits
		deadline = deadline.Add(s.findTimeout())
	}

	for pause := time.Second; ; pause += time.Second {
		err := s.applyOnce(ctx, c, commit, polls)
		fmt.Fprintf(&s.log, "--- result: %v\n", err)

		isPending := polls && findResult(err).Status == apply.Pending
		if (!isPending && !asksForNewPlan(err) && !s.isStoppedByRotation(err)) || time.Now().After(deadline) || ctx.Err() != nil {
			return err
		}
		time.Sleep(pause)
	}
}

// stop is the error of an apply, with its result.
type stop struct{ *apply.Result }

func (s stop) Error() string { return s.Err.Error() }
func (s stop) Unwrap() error { return s.Err }

func execute(ctx context.Context, c api.Client, plan *apply.Plan, o apply.CommitOptions) error {
	result, err := apply.Apply(ctx, c, plan, o)
	if err != nil {
		return stop{result}
	}
	return nil
}

// findResult returns the zero Result unless err is from execute.
func findResult(err error) *apply.Result {
	s, _ := errors.AsType[stop](err)
	return cmp.Or(s.Result, new(apply.Result))
}

// asksForNewPlan reports whether an apply has stopped because of another one, and tells its user to repeat it.
func asksForNewPlan(err error) bool {
	if err == nil {
		return false
	}

	status := findResult(err).Status
	return status == apply.Stale || status == apply.Superseded || strings.Contains(err.Error(), " being deleted")
}

// isStoppedByRotation reports whether the restart for an earlier apply's rotation has stopped a canary,
// whose error then tells the user to apply again.
func (s *session) isStoppedByRotation(err error) bool {
	return s.hasUnawaitedRotation && strings.Contains(findResult(err).CanaryFailure, "the pod template was changed")
}

func (s *session) applyOnce(ctx context.Context, c api.Client, commit *attempt, polls bool) error {
	options := apply.Options{Release: commit.Project.FormatRelease(), Adopt: commit.adopts, Target: s.target, IsSynced: polls, TrustHistory: true}

	// Sync has a driver of its own for canaries, and a canary cannot move to other data.
	options.SkipCanaries = polls || commit.consent != ConsentUnneeded

	bundle, err := s.buildBundle(commit.Project)
	if err != nil {
		return err
	}

	var plan *apply.Plan
	if commit.IsRollback {
		plan, err = apply.ComputeRollback(ctx, c, commit.goodRevision, options)
	} else {
		plan, err = apply.Compute(ctx, c, bundle, options)
	}
	if err != nil {
		return err
	}
	if err := plan.Print(&s.log, false); err != nil {
		return err
	}
	s.noteInterruptions(plan)

	runOptions := apply.CommitOptions{Timeout: s.findTimeout(), Metrics: silentMetrics{}}
	if polls {
		runOptions.Deadline = time.Now()
	}

	risks := plan.ListOpenRisks(nil)
	for _, risk := range risks {
		runOptions.Accept = slices.DeleteFunc(apply.NameRisks(risks), func(name string) bool { return name == risk.Name })
		if err := s.requireRefusal(ctx, plan, runOptions); err != nil {
			return err
		}
	}
	s.judgeDataRisks(commit, risks)

	runOptions.Accept = apply.NameRisks(risks)
	s.withJudge(func(j *judge) { j.accepted = append(j.accepted, runOptions.Accept...) })
	return execute(ctx, c, plan, runOptions)
}

// judgeDataRisks requires that an apply asks for consent if and only if data is at risk.
func (s *session) judgeDataRisks(commit *attempt, risks []apply.Risk) {
	i := slices.IndexFunc(risks, func(r apply.Risk) bool { return r.Kind == apply.RiskDataLoss || r.Kind == apply.RiskLeftData })
	s.withJudge(func(j *judge) {
		if i >= 0 && commit.consent == ConsentUnneeded {
			j.report("an apply that keeps all data asks for consent: %s", risks[i].Text)
		}
		if i < 0 && commit.consent == ConsentRequired && !commit.wasRefused {
			j.report("an apply that leaves data behind starts without consent")
		}
	})
	commit.wasRefused = commit.wasRefused || i >= 0
}

// requireRefusal runs a plan without the consent to one risk. It returns the error of a plan that
// is out of date.
func (s *session) requireRefusal(ctx context.Context, plan *apply.Plan, options apply.CommitOptions) error {
	c := &mortalClient{Client: s.client, writesLeft: 1}
	err := execute(ctx, c, plan, options)
	if asksForNewPlan(err) {
		return err
	}

	if c.writesLeft == 0 || err == nil || !strings.Contains(err.Error(), "without consent") {
		s.withJudge(func(j *judge) { j.report("an apply starts with consent to only %q", options.Accept) })
	}
	return nil
}

// noteInterruptions excuses failed requests if they need consent, or if the plan is a rollback. It
// accepts only the interruptions that the settings of an app make unavoidable.
func (s *session) noteInterruptions(plan *apply.Plan) {
	s.withJudge(func(j *judge) {
		isInterruption := func(r apply.Risk) bool { return r.Kind == apply.RiskInterruption }
		if slices.ContainsFunc(plan.ListOpenRisks(nil), isInterruption) || (plan.Rollback > 0 && len(plan.Interruptions) > 0) {
			j.isAnnounced = true
		}

		for _, i := range plan.Interruptions {
			isEarlySuccessor := s.isEarlySuccessorAllowed && strings.Contains(i.Hint, "start: ready")
			if !s.unavoidable[i.Reason] && !isEarlySuccessor {
				j.report("the plan lists an avoidable interruption: %s", i)
			}
		}
	})
}

// noteSettings adds the interruptions that a version allows.
func (s *session) noteSettings(commit Commit, history History) {
	if history.dropsRoute() && s.router.hasOwnAddresses {
		s.unavoidable["Address"] = true
	}
	if history.HasRestart() {
		s.unavoidable["Restart"] = true
	}
	if history.RedirectsDependency() && s.target == apply.Writ {
		s.unavoidable["Revoked"] = true
	}
	if history.HasEarlySuccessor() && s.target == apply.Writ {
		s.isEarlySuccessorAllowed = true
	}

	for _, app := range commit.Project.Apps {
		// Another edit may make the callers of a dropped port wait for the pods that lack it.
		if app.HasDroppedPort && !commit.hasOnly(editDropPort) {
			s.unavoidable["TargetPort"] = true
		}

		s.unavoidable["NoOverlap"] = s.unavoidable["NoOverlap"] || app.IsRecreated
		s.unavoidable["TargetPort"] = s.unavoidable["TargetPort"] || app.HasNumericTarget

		isReplaced := app.Selector != app.Name && app.IsRecreated
		s.unavoidable["Replaced"] = s.unavoidable["Replaced"] || isReplaced
	}
}

// silentMetrics are the metrics of pods that log nothing and fire no alert.
type silentMetrics struct{}

func (silentMetrics) Logs(context.Context, string, string, client.LogOptions) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader("")), nil
}

func (silentMetrics) QueryPrometheus(context.Context, string, string, url.Values, any) ([]string, error) {
	return nil, nil
}

func (silentMetrics) ListAlerts(context.Context, string) ([]api.Alert, error) { return nil, nil }

func (s *session) buildBundle(p Project) (*render.Bundle, error) {
	pods := Pods{Container: `image: "app:1"`, Spec: "nodeName: node", DrainSeconds: 2, ChartLabels: "app.kubernetes.io/instance: app"}
	if s.router.drain > 0 {
		pods.DrainSeconds = 0 // the default must be long enough
	}

	chart, manifests := p.Format(pods)
	ofChart, chartErr := s.parseDocuments(chart)
	others, err := s.parseDocuments(manifests)
	if err := cmp.Or(chartErr, err); err != nil {
		return nil, err
	}

	bundle := render.FromObjects(slices.Concat(ofChart, others))
	bundle.Kubernetes = s.router.buildSettings()
	if p.IsChart {
		bundle.Charts = []render.RenderedChart{{Name: "chart"}}
		for _, o := range ofChart {
			bundle.Charts[0].Objects = append(bundle.Charts[0].Objects, o.Key())
		}
	}

	return bundle.Bind(nil)
}

func (s *session) parseDocuments(documents string) (objects []object.Object, _ error) {
	for text := range strings.SplitSeq(documents, "\n---\n") {
		if strings.TrimSpace(text) == "" {
			continue
		}
		if !strings.Contains(text, "kind: ServiceClass") && !strings.Contains(text, "kind: Blueprint") {
			text = strings.Replace(text, "metadata: {", "metadata: {namespace: "+namespace+", ", 1)
		}

		o, err := parseDocument(text)
		if err == nil {
			o, err = s.router.adapt(o)
		}
		if err != nil {
			return nil, err
		}
		objects = append(objects, o)
	}
	return objects, nil
}

func parseDocument(text string) (object.Object, error) {
	encoded, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		return object.Object{}, err
	}
	return object.Parse(encoded)
}

// safeLog collects the output of applies that run at the same time.
type safeLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *safeLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

var errKilled = errors.New("the client was killed")

// mortalClient refuses all transactions after a number of them.
type mortalClient struct {
	api.Client
	writesLeft int
}

func (c *mortalClient) Transact(ctx context.Context, t api.Transaction) (*api.TransactionResult, error) {
	if c.writesLeft == 0 {
		return nil, errKilled
	}
	if !t.DryRun {
		c.writesLeft--
	}
	return c.Client.Transact(ctx, t)
}
