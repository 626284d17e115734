package sops

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/writ-dev/writ/internal/confine"
	"github.com/writ-dev/writ/lang/diag"
)

const (
	codeMissingTool = "SOPS001"
	codeMissingKey  = "SOPS002"
	codeFailed      = "SOPS003"
	codeUnconfined  = "TOOL005"
)

// Exit codes of sops.
const (
	exitDecryptMAC  = 24
	exitDecryptTree = 25
	exitMACMismatch = 51
	exitNoKey       = 128
)

// runSops returns the decrypted file in a format.
func (f *File) runSops(ctx context.Context, format string, ageKeys []string) (output []byte, err error) {
	args := []string{"--config", os.DevNull, "decrypt", "--input-type", DetectFormat(f.Name), "--output-type", format}
	if ageKeys == nil {
		// The user's key files, agents, plugins and KMS can be anywhere, so sops is not confined.
		output, err = newCommand(ctx, os.Environ(), f.data, args).Output()
	} else if other := f.findOtherKeyType(); other != "" {
		// For a KMS or Vault key, sops would contact the address in the file with the host's identity.
		return nil, f.newError(codeMissingKey, fmt.Errorf("it lists %s keys, and only age keys are allowed here", other), "keep only age recipients in .sops.yaml, and run 'sops updatekeys' on the file")
	} else {
		output, err = runConfined(ctx, ageKeys, f.data, args)
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil:
		return nil, f.explainFailure(err, ageKeys == nil)
	}
	return output, nil
}

func newCommand(ctx context.Context, env []string, input []byte, args []string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sops", args...)
	cmd.Env = append(env, "SOPS_DISABLE_VERSION_CHECK=1")
	cmd.Stdin, cmd.WaitDelay = bytes.NewReader(input), 10*time.Second
	return cmd
}

// runConfined runs sops in an empty home directory, with no keys but ageKeys.
func runConfined(ctx context.Context, ageKeys []string, input []byte, args []string) ([]byte, error) {
	if _, err := exec.LookPath("sops"); err != nil {
		return nil, err
	}
	home, err := os.MkdirTemp("", "writ-sops-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(home)
	run := func(s confine.Sandbox, cmd *exec.Cmd) error {
		cmd.Dir = home
		for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "USERPROFILE", "APPDATA"} {
			cmd.Env = append(cmd.Env, name+"="+home)
		}
		wait, err := s.Start(cmd)
		if err != nil {
			return err
		}
		return wait()
	}
	sandbox, err := confine.Select(ctx, func(s confine.Sandbox) error {
		return run(s, newCommand(ctx, nil, nil, []string{"--version"}))
	})
	if err != nil {
		return nil, err
	}
	var output bytes.Buffer
	cmd := newCommand(ctx, []string{"SOPS_AGE_KEY=" + strings.Join(ageKeys, "\n")}, input, args)
	cmd.Stdout = &output
	err = run(sandbox, cmd)
	return output.Bytes(), err
}

// explainFailure leaves out what sops printed, which can hold a value or a hash of all values.
func (f *File) explainFailure(err error, ownKeys bool) error {
	if errors.Is(err, exec.ErrNotFound) {
		return f.newError(codeMissingTool, errors.New("sops is not on PATH"), "run 'brew install sops' or 'go install github.com/getsops/sops/v3/cmd/sops@latest'")
	}
	if refusal, ok := errors.AsType[*confine.Error](err); ok {
		return f.newError(codeUnconfined, fmt.Errorf("cannot run sops: %w", refusal), refusal.Hint)
	}
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return f.newError(codeFailed, err, "check that 'sops --version' works")
	}
	switch exit.ExitCode() {
	case exitNoKey:
		cause := errors.New("no key matches")
		if recipients := f.listRecipients(); len(recipients) > 0 {
			cause = fmt.Errorf("no key matches its recipients (%s)", strings.Join(recipients, ", "))
		}
		hint := "add your public key to .sops.yaml and have a key holder run 'sops updatekeys' on the file"
		if ownKeys {
			return f.newError(codeMissingKey, cause, "run 'export SOPS_AGE_KEY_FILE=/path/to/keys.txt', or "+hint)
		}
		return f.newError(codeMissingKey, cause, "provide a recipient's private key, or "+hint)
	case exitDecryptMAC, exitDecryptTree, exitMACMismatch:
		return f.newError(codeFailed, errors.New("its integrity check failed: it was modified without sops"), "restore it with 'git restore', and change it with 'sops edit'")
	}
	return f.newError(codeFailed, fmt.Errorf("sops failed: %w", err), "run 'sops decrypt' on the file to see why; Writ needs sops 3.10 or later")
}

func (f *File) newError(code string, cause error, hint string) error {
	return diag.List{{Code: code, Pos: diag.Position{File: f.Name}, Message: "cannot be decrypted: " + cause.Error(), Hint: hint}}
}
