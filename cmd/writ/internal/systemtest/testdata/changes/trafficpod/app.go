package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// slowStart is the additional time that a pod with SLOW=true takes to listen.
const slowStart = 5 * time.Second

// app is one pod of a generated app or hook.
type app struct {
	namespace, id string
	// providers maps the ID of each app that this pod calls to its address.
	providers map[string]string
}

func runApp(ctx context.Context, namespace string) error {
	// A hook connects at once, and only once.
	isHook := os.Getenv("ONCE") == "true"
	if !isHook {
		if err := awaitPolicyEngine(ctx); err != nil {
			return err
		}
	}
	if os.Getenv("SLOW") == "true" && !sleep(ctx, slowStart) {
		return ctx.Err()
	}

	a := &app{namespace: namespace, id: os.Getenv("ID"), providers: readProviders()}
	isBroken := os.Getenv("BROKEN") == "true"
	switch {
	case isHook && isBroken:
		return errors.New("this hook is broken")
	case isHook && os.Getenv("TOKEN") != os.Getenv("WANTED_TOKEN"):
		return errors.New("this hook has the Secret of another version")
	case isHook:
		return a.callOnce()
	case isBroken:
		<-ctx.Done()
		return nil
	case os.Getenv("ROWS_FILE") != "":
		return runStore(ctx, a.id, os.Getenv("ROWS_FILE"))
	}
	return a.serve(ctx)
}

func readProviders() map[string]string {
	providers := map[string]string{}
	for _, variable := range os.Environ() {
		name, address, _ := strings.Cut(variable, "=")
		if id, isCall := strings.CutPrefix(name, "CALL_"); isCall {
			providers[id] = address
		}
	}
	return providers
}

func (a *app) callOnce() (err error) {
	for id := range a.providers {
		err = errors.Join(err, a.startChain(id))
	}
	return err
}

// serve starts the pod's own calls at the first connection, which is the readiness probe.
func (a *app) serve(ctx context.Context) error {
	var callers sync.WaitGroup
	defer callers.Wait()

	startCallers := sync.OnceFunc(func() {
		for id := range a.providers {
			callers.Go(func() {
				for sleep(ctx, callInterval) {
					_ = a.startChain(id) // the report has the error
				}
			})
		}
	})

	if port := os.Getenv("SPARE_PORT"); port != "" {
		callers.Go(func() {
			if err := serveUntilDone(ctx, &http.Server{Addr: ":" + port, Handler: a}); err != nil {
				log.Fatal(err)
			}
		})
	}

	return serveUntilDone(ctx, &http.Server{
		Addr:      ":" + os.Getenv("PORT"),
		Handler:   a,
		ConnState: func(net.Conn, http.ConnState) { startCallers() },
	})
}

func (a *app) startChain(provider string) error {
	r := report{Namespace: a.namespace, From: a.id, Start: time.Now()}
	err := a.callProvider(provider, []string{a.id})
	r.print(err)
	return err
}

// callProvider also fails if another app answers at the provider's address.
func (a *app) callProvider(id string, visited []string) error {
	answer, err := post(a.providers[id], "", url.Values{"visited": visited})
	if err == nil && id != dataProvider && answer != id {
		return fmt.Errorf("%s: app %s answered instead of app %s", a.providers[id], answer, id)
	}
	return err
}

// ServeHTTP answers with the app's ID if all its calls succeed. The client gets the answer of the app's instance.
func (a *app) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	answer, err := a.handleRequest(r.URL.Query())
	if err != nil {
		http.Error(w, fmt.Sprintf("app %s, version %s: %v", a.id, os.Getenv("VERSION"), err), http.StatusInternalServerError)
		return
	}
	fmt.Fprint(w, answer)
}

func (a *app) handleRequest(query url.Values) (answer string, err error) {
	visited := query["visited"]
	if slices.Contains(visited, a.id) {
		return a.id, nil // the calls form a cycle
	}

	visited = append(visited, a.id)
	for id := range a.providers {
		if err := a.callProvider(id, visited); err != nil {
			return "", err
		}
	}

	if query.Has("row") || query.Has("list") {
		return post(a.providers[dataProvider], "", query)
	}
	return a.id, nil
}
