// Package confine has the kernel confine the programs that Writ runs on a project's
// files: helm and sops.
//
// A confined program can use its working directory, and read what it needs to start.
// It can open no other file. That takes Landlock, which Linux has since 5.13. The
// program also has no network if Landlock can deny it or user namespaces exist.
//
// Call [Select] with a harmless command, such as the one that prints the version,
// and start the program with the result. Selection never depends on a project's
// files, so a project cannot cause a fallback.
package confine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
)

const (
	policyVariable = "WRIT_CONFINE_TOOLS"
	pathsVariable  = "WRIT_TOOL_PATHS"
)

// Policy says what happens if a program cannot be confined. Under every policy, a
// program that can be confined is.
type Policy int

const (
	// Default is Optional, unless WRIT_CONFINE_TOOLS is set to anything but "optional".
	Default Policy = iota
	// Required never runs it unconfined.
	Required
	// Optional runs it unconfined if the system has no confinement, or if it does not
	// start otherwise, like some wrappers.
	Optional
)

type policyKey struct{}

// WithPolicy sets the policy for everything that is rendered or decrypted with the
// returned context, including in worker processes.
func WithPolicy(ctx context.Context, p Policy) context.Context {
	return context.WithValue(ctx, policyKey{}, p)
}

// GetPolicy returns the policy that is in effect for a context.
func GetPolicy(ctx context.Context) Policy {
	if p, _ := ctx.Value(policyKey{}).(Policy); p != Default {
		return p
	}
	if os.Getenv(policyVariable) == "" || IsWaived() {
		return Optional
	}
	return Required
}

// IsWaived reports whether the user has set WRIT_CONFINE_TOOLS=optional.
func IsWaived() bool { return os.Getenv(policyVariable) == "optional" }

// Environ returns the variables that a child process needs to confine as this one does.
func Environ() []string { return []string{pathsVariable + "=" + os.Getenv(pathsVariable)} }

// Error reports a program that cannot be confined, and that the policy does not let
// run unconfined.
type Error struct {
	Cause error
	// Hint tells the user how to proceed.
	Hint string
}

func (e *Error) Error() string { return e.Cause.Error() }
func (e *Error) Unwrap() error { return e.Cause }

// Sandbox is a way to start programs. The zero value does not confine them.
type Sandbox struct{ files, namespaces bool }

// Select returns the strongest sandbox that the context's policy allows and in which
// probe succeeds. It returns an *Error if the policy is what stops the program.
func Select(ctx context.Context, probe func(Sandbox) error) (Sandbox, error) {
	const allow = "allow unconfined tools with " + policyVariable + "=optional, and for Sources with 'writ server --sync-unconfined-tools' or 'writ sync run --allow-unconfined-tools'"
	policy, unsupported := GetPolicy(ctx), CheckSupport()
	if unsupported != nil && policy == Required {
		return Sandbox{}, &Error{unsupported, "use Linux 5.13 or later with Landlock enabled; or " + allow}
	}
	if unsupported == nil {
		s, err := selectNamespaces(Sandbox{files: true}, probe)
		if err == nil || ctx.Err() != nil {
			return s, errors.Join(err, ctx.Err())
		}
		if policy == Required {
			const hint = "put the executable itself in PATH, not a shim or wrapper, or list the paths that it needs in " + pathsVariable + "; or "
			return Sandbox{}, &Error{fmt.Errorf("it does not start when confined: %w", err), hint + allow}
		}
	}
	return selectNamespaces(Sandbox{}, probe)
}

// selectNamespaces adds namespaces to s if they work. Many containers forbid them.
func selectNamespaces(s Sandbox, probe func(Sandbox) error) (Sandbox, error) {
	if isolated := (Sandbox{files: s.files, namespaces: true}); probe(isolated) == nil {
		return isolated, nil
	}
	return s, probe(s)
}

// Start starts cmd, whose Dir must be a private directory and whose Env must be set. It
// replaces SysProcAttr. Call wait once, instead of cmd.Wait. On Linux the program is
// killed when this process exits.
func (s Sandbox) Start(cmd *exec.Cmd) (wait func() error, err error) {
	if cmd.Dir == "" || cmd.Env == nil {
		return nil, errors.New("a confined program needs its own directory and environment")
	}
	return s.start(cmd)
}
