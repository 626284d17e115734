package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
)

// dataProvider ends the name of the variable with the address of an app's instance.
const dataProvider = "DATA"

// store is the server of an instance with data.
type store struct {
	id   string
	rows *os.File
}

func runStore(ctx context.Context, id, path string) error {
	rows, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer rows.Close()

	return serveUntilDone(ctx, &http.Server{Addr: ":" + os.Getenv("PORT"), Handler: store{id, rows}})
}

// ServeHTTP answers with the instance's ID. It appends the parameter "row", and lists all rows for "list".
func (s store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var rows []byte
	var err error
	switch query := r.URL.Query(); {
	case query.Has("row"):
		_, err = fmt.Fprintln(s.rows, query.Get("row"))
	case query.Has("list"):
		rows, err = os.ReadFile(s.rows.Name())
	}

	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	fmt.Fprintf(w, "%s\n%s", s.id, rows)
}
