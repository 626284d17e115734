// Command api is the shop's backend. It stores orders in PostgreSQL, counts
// views in Redis and calls external hosts.
package main

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/gomodule/redigo/redis"
	"github.com/lib/pq"
)

func main() {
	if len(os.Args) > 1 { // a step of the report
		if err := runStep(os.Args[1:]); err != nil {
			log.Fatal(err)
		}
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	s := shop{db: sql.OpenDB(boundPostgres{})}
	s.db.SetConnMaxLifetime(5 * time.Minute) // well within the overlap of a rotation
	m := &monitor{ping: s.db.PingContext}
	mux := http.NewServeMux()
	mux.Handle("GET /healthz", handler(s.ensureSchema))
	mux.HandleFunc("GET /metrics", m.serveMetrics)
	mux.HandleFunc("GET /statusz", m.serveStatus)
	mux.Handle("POST /report", handler(s.tallyOrders))
	mux.Handle("GET /report", handler(s.serveReport))
	mux.Handle("GET /api/orders", m.count(handler(s.listOrders)))
	mux.Handle("POST /api/orders", m.count(handler(s.addOrder)))
	mux.Handle("GET /api/supplier", m.count(callExternal(os.Getenv("SUPPLIER_URL"))))
	mux.Handle("GET /api/tracker", m.count(callExternal(os.Getenv("TRACKER_URL"))))

	server := &http.Server{Addr: ":8080", Handler: http.TimeoutHandler(mux, 20*time.Second, "timeout"), ReadTimeout: 20 * time.Second}
	go func() {
		if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
			log.Fatal(err)
		}
	}()
	<-ctx.Done()
	if err := server.Shutdown(context.Background()); err != nil {
		log.Print(err)
	}
}

// handler answers 502 if a dependency fails.
type handler func(http.ResponseWriter, *http.Request) error

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if err := h(w, r); err != nil {
		log.Printf("%s: %v", r.Pattern, err)
		http.Error(w, err.Error(), http.StatusBadGateway)
	}
}

// readURI reads a dependency's address and credentials. They change when they are
// rotated, so it is called for each new connection.
func readURI(dependency string) (string, error) {
	uri, err := os.ReadFile(filepath.Join(os.Getenv("SERVICE_BINDING_ROOT"), dependency, "uri"))
	return string(uri), err
}

// boundPostgres is a driver.Connector.
type boundPostgres struct{}

func (boundPostgres) Driver() driver.Driver { return pq.Driver{} }

func (boundPostgres) Connect(ctx context.Context) (driver.Conn, error) {
	uri, err := readURI("db")
	if err != nil {
		return nil, err
	}
	connector, err := pq.NewConnector(uri)
	if err != nil {
		return nil, err
	}
	return connector.Connect(ctx)
}

type shop struct{ db *sql.DB }

// ensureSchema is the readiness check: the API is ready once its table exists.
func (s shop) ensureSchema(_ http.ResponseWriter, r *http.Request) error {
	_, err := s.db.ExecContext(r.Context(), `CREATE TABLE IF NOT EXISTS orders (id serial PRIMARY KEY, item text NOT NULL)`)
	return err
}

func (s shop) addOrder(w http.ResponseWriter, r *http.Request) error {
	item := r.PostFormValue("item")
	if item == "" || len(item) > 200 {
		http.Error(w, "item must be between 1 and 200 bytes long", http.StatusBadRequest)
		return nil
	}
	if _, err := s.db.ExecContext(r.Context(), `INSERT INTO orders (item) VALUES ($1)`, item); err != nil {
		return err
	}
	http.Redirect(w, r, "/api/orders", http.StatusSeeOther)
	return nil
}

func (s shop) listOrders(w http.ResponseWriter, r *http.Request) error {
	var page struct {
		Orders pq.StringArray `json:"orders"`
		Views  int            `json:"views"`
	}
	err := s.db.QueryRowContext(r.Context(), `SELECT ARRAY(SELECT item FROM orders ORDER BY id DESC LIMIT 100)`).Scan(&page.Orders)
	if err != nil {
		return err
	}
	uri, err := readURI("cache")
	if err != nil {
		return err
	}
	cache, err := redis.DialURLContext(r.Context(), uri)
	if err != nil {
		return err
	}
	defer cache.Close()
	if page.Views, err = redis.Int(redis.DoContext(cache, r.Context(), "INCR", "views")); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(page)
}

func callExternal(url string) handler {
	client := &http.Client{Timeout: 15 * time.Second}
	return func(w http.ResponseWriter, _ *http.Request) error {
		response, err := client.Get(url)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		_, err = fmt.Fprintf(w, "%s answered %d\n", url, response.StatusCode)
		return err
	}
}
