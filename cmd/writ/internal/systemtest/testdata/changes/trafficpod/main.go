// Command trafficpod is the program of every pod in the traffic test.
//
//	trafficpod app NAMESPACE              runs an app, a hook or an instance of package changes
//	trafficpod client NAMESPACE URL HOST  sends numbered requests to the first app
//	trafficpod rows URL HOST              prints the rows that the first app sees
//
// Each call uses a new connection and is never repeated. The process that starts a chain of
// calls prints a report of it, which the test reads from the node's log files.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	if err := runRole(ctx, os.Args[1], os.Args[2:]); err != nil {
		log.Fatal(err)
	}
}

func runRole(ctx context.Context, role string, args []string) error {
	switch role {
	case "app":
		return runApp(ctx, args[0])
	case "client":
		runClient(ctx, args[0], args[1], args[2])
		return nil
	case "rows":
		return printRows(args[0], args[1])
	}
	return fmt.Errorf("unknown role %q", role)
}

// serveUntilDone runs a server until ctx ends, and then finishes the open requests.
func serveUntilDone(ctx context.Context, server *http.Server) error {
	drained := make(chan error, 1)
	context.AfterFunc(ctx, func() { drained <- server.Shutdown(context.Background()) })

	if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return <-drained
}
