package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
)

// The documents in store.yaml repeat these values.
const (
	storeAddress = "http://store:8080"
	rowsFile     = "/data/rows"
)

func runStore(ctx context.Context) error {
	rows, err := os.OpenFile(rowsFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer rows.Close()

	appendRow := func(w http.ResponseWriter, r *http.Request) {
		if _, err := fmt.Fprintln(rows, r.URL.Query().Get("row")); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}
	return serveUntilDone(ctx, &http.Server{Addr: ":8080", Handler: http.HandlerFunc(appendRow)})
}

func printRows() error {
	rows, err := os.ReadFile(rowsFile)
	if err != nil {
		return err
	}

	_, err = os.Stdout.Write(rows)
	return err
}
