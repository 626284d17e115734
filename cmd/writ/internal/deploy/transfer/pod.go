package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/envvar"
)

const (
	containerName = "tools"
	toolsUser     = 999
)

// mainScript runs the load command, which is in its arguments, once receiveScript sends it
// input. As a child of the main process, the command outlives a client that is killed, and can
// undo its changes.
const mainScript = `trap 'exit 0' TERM INT
mkfifo /tmp/writ-input || exit
{
  "$@" </tmp/writ-input >/tmp/writ-log 2>&1
  echo $? >/tmp/writ-status
} &
sleep 2147483647 &
wait`

// receiveScript prints the number of bytes that it has passed to the load command, when the
// input or the command has ended.
const receiveScript = `until [ -p /tmp/writ-input ]; do sleep 0.1; done
exec 3>/tmp/writ-input
: >/tmp/writ-started
mkfifo /tmp/writ-count
wc -c </tmp/writ-count 3>&- &
tee /tmp/writ-count >&3` + drainScript

// drainScript ends a script. containerd does not end a command while its input is unread.
const drainScript = `
status=$?
cat >/dev/null
wait
exit $status`

// confirmScript is $WRIT_CONFIRM. The end of the input alone could mean that the client is gone.
const confirmScript = `for attempt in $(seq 200); do
  [ ! -e /tmp/writ-commit ] || exit 0
  [ ! -e /tmp/writ-abort ] || exit 1
  sleep 0.1
done
echo 'the client did not confirm the end of the input in time' >&2
exit 1`

// finishScript takes "commit" or "abort", and prints the load command's exit status and log.
// The spaces keep proxies from closing an idle connection.
const finishScript = `: >"/tmp/writ-$1"
[ -e /tmp/writ-started ] || { echo 1; exit; }
until [ -s /tmp/writ-status ]; do printf ' '; sleep 0.2; done
tail -n 20 /tmp/writ-log | cut -c 1-400 >&2
cat /tmp/writ-status`

func buildShellCommand(script string, args ...string) []string {
	return append([]string{"sh", "-c", script, "sh"}, args...)
}

func buildPod(image string, tools *api.ClassTools) corev1.PodSpec {
	command := buildShellCommand(mainScript, tools.Load...) // it waits for input, which only a load sends
	for i, word := range command {
		command[i] = envvar.Escape(word)
	}

	return corev1.PodSpec{
		RestartPolicy:                 corev1.RestartPolicyNever,
		AutomountServiceAccountToken:  new(false),
		EnableServiceLinks:            new(false),
		TerminationGracePeriodSeconds: new(int64(1)),
		SecurityContext: &corev1.PodSecurityContext{
			RunAsNonRoot:   new(true),
			RunAsUser:      new(int64(toolsUser)),
			RunAsGroup:     new(int64(toolsUser)),
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
		Containers: []corev1.Container{{
			Name:    containerName,
			Image:   image,
			Command: command,
			Env:     []corev1.EnvVar{{Name: "HOME", Value: "/tmp"}, {Name: "WRIT_CONFIRM", Value: envvar.Escape(confirmScript)}},
			Resources: corev1.ResourceRequirements{
				Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: resource.MustParse("64Mi")},
			},
			TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
			SecurityContext: &corev1.SecurityContext{
				AllowPrivilegeEscalation: new(false),
				Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			},
		}},
	}
}

var errInterrupted = errors.New("interrupted")

// runCommand runs a command in the pod, and returns the end of its standard error. An error includes that text.
func (s *session) runCommand(ctx context.Context, command []string, stdin io.Reader, stdout io.Writer) (string, error) {
	var log tail
	err := s.cluster.Direct.Exec(ctx, s.result.Namespace, s.pod, client.ExecOptions{
		Container: containerName, Command: command, Stdin: stdin, Stdout: stdout, Stderr: &log,
	})

	switch {
	case err == nil:
	case errors.Is(ctx.Err(), context.Canceled):
		err = errInterrupted
	case log.String() != "" && errors.As(err, new(*client.ExitError)):
		err = errors.New(log.String()) // containerd's message quotes the whole script
	case log.String() != "":
		err = fmt.Errorf("%s (%w)", log.String(), err)
	}
	return log.String(), err
}

// tail keeps the end of a program's messages.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	const size = 8 << 10
	all := append(*t, p...)
	*t = all[max(0, len(all)-size):]
	return len(p), nil
}

func (t *tail) String() string {
	lines := strings.Split(strings.TrimSpace(string(*t)), "\n")
	for i, line := range lines {
		lines[i] = terminal.Sanitize(strings.ReplaceAll(line, "\t", " "))
	}
	return strings.Join(lines, "\n")
}
