package localcluster

import (
	"encoding/gob"
	"errors"
	"fmt"
	"sync"

	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/dev/devloop"
)

// commandResult is the reply to the variables with which the child asks for the command to be run.
type commandResult struct {
	Code    int
	Failure string
}

// serveCommand runs the user's command when the next child process asks for it, so that the
// command stays outside the child's user namespace. stop waits for the command's end.
func serveCommand(command *devloop.Command) (stop func(), _ error) {
	own, childEnd, err := host.NewSocketPair()
	if err != nil {
		return nil, fmt.Errorf("create a socket for the command: %w", err)
	}
	defer childEnd.Close()

	release, err := host.CommandSocket.Share(childEnd)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("create a socket for the command: %w", err), own.Close())
	}

	var server sync.WaitGroup
	server.Go(func() {
		defer own.Close()

		var variables []string
		if gob.NewDecoder(own).Decode(&variables) != nil {
			return // the project has not become ready
		}
		host.BuildSocket.Withhold()
		host.CommandSocket.Withhold()

		code, err := command.Execute(variables)
		result := commandResult{Code: code}
		if err != nil {
			result.Failure = err.Error()
		}
		_ = gob.NewEncoder(own).Encode(result) // fails only if the child has ended
	})

	return func() {
		release()
		server.Wait()
	}, nil
}

// delegateCommand leaves the command to the parent process, if that serves it.
func delegateCommand(command *devloop.Command) {
	socket := host.CommandSocket.Inherit()
	if socket == nil {
		return
	}

	command.Delegate = func(variables []string) (int, error) {
		defer socket.Close()

		var result commandResult
		err := gob.NewEncoder(socket).Encode(variables)
		if err == nil {
			err = gob.NewDecoder(socket).Decode(&result)
		}
		if err != nil {
			return 0, fmt.Errorf("run the command outside the user namespace: %w", err)
		}
		if result.Failure != "" {
			return 0, errors.New(result.Failure)
		}
		return result.Code, nil
	}
}
