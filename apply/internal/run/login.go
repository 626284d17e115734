package run

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/apply/internal/display"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang/diag"
)

// loginStep passes when the Secrets of existing services are complete.
type loginStep struct {
	*session
	logins []plan.Login

	shown map[string]bool
	pause time.Duration
}

func (s *loginStep) advance(ctx context.Context) (status, error) {
	var problems diag.List
	var pending []Progress
	isFailed := false
	for _, login := range s.logins {
		k, problem, isFinal, err := s.findObstacle(ctx, login)
		if err != nil {
			return status{}, err
		}
		if problem == nil || slices.ContainsFunc(pending, func(p Progress) bool { return p.Key == k }) {
			continue
		}

		isFailed = isFailed || isFinal
		d := login.Describe(problem)
		d.Message += "; no workload was changed" // only an early wait reports it
		problems = append(problems, d)

		message := fmt.Sprintf("%s; %s%s", problem.Message, problem.Hint, display.FormatPosition(login.Pos))
		pending = append(pending, Progress{Key: k, Status: converge.Status{State: converge.Moving, Message: message}})
	}
	if len(pending) == 0 {
		return passed, nil
	}

	for _, p := range pending {
		if !s.shown[p.Status.Message] {
			s.shown[p.Status.Message] = true
			s.options.Progress(p)
		}
	}

	s.pause = growPause(s.pause)
	last := status{verdict: api.VerdictUnknown, pending: pending, cause: problems, pause: s.pause}
	if isFailed {
		last.verdict = api.VerdictFailed
	}
	return last, nil
}

// findObstacle returns the object that keeps a login from being used, if there is one.
func (s *loginStep) findObstacle(ctx context.Context, login plan.Login) (k object.Key, _ *api.Problem, isFinal bool, _ error) {
	for _, k := range login.Resources {
		live, err := request.Get(ctx, s.client, k)
		if err != nil {
			return k, nil, false, err
		}

		state := converge.Status{Message: "does not exist"}
		if !live.IsZero() {
			state = converge.Of(live, converge.View{})
		}
		if live.IsZero() || state.State != converge.Done {
			hint := fmt.Sprintf("check that its operator runs and watches namespace %s, and read the operator's log", k.Namespace)
			return k, &api.Problem{Message: fmt.Sprintf("%s %s/%s is not ready: %s", k.Kind, k.Namespace, k.Name, state.Message), Hint: hint}, false, nil
		}
	}
	if len(login.Keys) == 0 {
		return k, nil, false, nil
	}

	live, err := request.Get(ctx, s.client, login.Secret)
	if err != nil {
		return k, nil, false, err
	}

	// A password that was written since the plan will not be corrected by itself.
	problem := login.Validate(live)
	isFinal = problem != nil && problem.Code == api.CodeInvalid && live.Meta().ResourceVersion != login.ResourceVersion
	return login.Secret, problem, isFinal, nil
}

const (
	// annotationLogins on a provider's pod makes its kubelet refresh the pod's files at once.
	annotationLogins = "writ.dev/logins"
	// providerDelay is how long a provider may take to follow its files.
	providerDelay = 10 * time.Second
	// kubeletDelay is how long a kubelet may take to refresh files without being asked.
	kubeletDelay = 90 * time.Second
)

// learnStep passes when the running pods of a provider have had their new logins for
// providerDelay. Where it cannot read their files, it waits for kubeletDelay as well.
type learnStep struct {
	*session
	plan.NewLogins
	begun, learned time.Time
}

func (s *learnStep) advance(ctx context.Context) (status, error) {
	if s.begun.IsZero() {
		s.begun = time.Now()
	}
	if s.learned.IsZero() {
		lacking, err := s.refreshProviders(ctx)
		if err != nil {
			return status{}, err
		}
		if len(lacking) > 0 {
			return s.awaitFiles(lacking), nil
		}
	}

	if left := time.Until(s.learned); left > 0 {
		return waitFor(left), nil
	}
	return passed, nil
}

func (s *learnStep) awaitFiles(lacking []string) status {
	cause := diag.List{{
		Code: api.CodeBinding, Object: s.Secret.String(), Hint: "check the node of that pod, and apply again",
		Message: "its new credentials have not reached pod " + display.ListSome(lacking) + "; consumers keep their old credentials",
	}}
	if time.Since(s.begun) > 2*kubeletDelay {
		return fail(cause)
	}
	return retryAfter(time.Second, cause)
}

// refreshProviders returns the pods that lack the new files. If there are none, it sets s.learned.
func (s *learnStep) refreshProviders(ctx context.Context) (lacking []string, _ error) {
	list, err := s.client.List(ctx, api.Pod, api.ListOptions{Namespace: s.Secret.Namespace})
	if err != nil && !apierrors.IsForbidden(err) {
		return nil, err
	}

	isUnknown, hasPods := err != nil, false
	if err == nil {
		for _, o := range list.Items {
			pod, container := s.findProvider(o)
			if container == "" {
				continue
			}

			hasPods = true
			hasFiles, isKnown := s.refreshProvider(ctx, o, container)
			isUnknown = isUnknown || !isKnown
			if isKnown && !hasFiles {
				lacking = append(lacking, pod.Name)
			}
		}
	}

	switch {
	case len(lacking) > 0:
	case isUnknown:
		s.waitUntil(s.begun.Add(kubeletDelay+providerDelay), "the provider's files cannot be read, so it gets %s to learn the new credentials")
	case hasPods:
		s.waitUntil(time.Now().Add(providerDelay), "the provider has the files with the new credentials, and gets %s to accept them")
	default:
		s.learned = time.Now() // a pod that has yet to start reads them then
	}
	return lacking, nil
}

func (s *learnStep) waitUntil(end time.Time, format string) {
	s.learned = end
	message := fmt.Sprintf(format, time.Until(end).Round(time.Second))
	s.options.Progress(Progress{Key: s.Secret, Status: converge.Status{State: converge.Moving, Message: message}})
}

// findProvider returns a running container of a pod that mounts the logins, or "".
func (s *learnStep) findProvider(o object.Object) (_ *corev1.Pod, container string) {
	pod, err := api.Decode[corev1.Pod](o)
	mountsLogins := func(v corev1.Volume) bool { return v.Secret != nil && v.Secret.SecretName == s.Secret.Name }
	if err != nil || pod.DeletionTimestamp != nil || !slices.ContainsFunc(pod.Spec.Volumes, mountsLogins) {
		return nil, ""
	}

	for _, c := range pod.Status.ContainerStatuses {
		if c.State.Running != nil {
			return pod, c.Name
		}
	}
	return nil, ""
}

func (s *learnStep) refreshProvider(ctx context.Context, pod object.Object, container string) (hasFiles, isKnown bool) {
	if version := strings.Join(s.Users, " "); pod.Meta().Annotations[annotationLogins] != version {
		_ = s.annotate(ctx, pod, annotationLogins, version) // it only saves time
	}

	commands, ok := s.client.(commandClient)
	if !ok {
		return false, false
	}

	command := []string{"ls", "-L"}
	for _, user := range s.Users {
		command = append(command, path.Join(api.ConsumersPath, user))
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()

	_, err := commands.ReadOutput(ctx, pod.Namespace(), pod.Name(), container, command...)
	return err == nil, !isCommandImpossible(err)
}
