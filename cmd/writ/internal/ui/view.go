package ui

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/writ-dev/writ/apply/converge"
	"github.com/writ-dev/writ/cluster/object"
)

// maxRows bounds a table.
const maxRows = 250

type page struct {
	Title string
	// Key is zero for a list.
	Key      object.Key
	Sections []section
}

type section struct {
	// Class may have "half" for half the width, and "slow" for rare refreshes.
	ID, Title, Class string
	read             func(context.Context, request) (view, error)
}

type request struct {
	object.Key
	query url.Values
}

// view is the content of a section.
type view struct {
	Error string
	Notes []string
	// Empty is shown if there are no rows.
	Empty string
	Head  []string
	Rows  [][]cell
	// Graph is JSON for page.js.
	Graph  string
	Charts []chart
	// Metrics are the choices for Metric.
	Metrics []string
	Metric  string
}

type cell struct {
	Text, Detail string
	// Link is a path below the root.
	Link string
	// URL is a link to the application.
	URL string
	// Class is a tone, "code" or "dim".
	Class string
}

// The tones, in order of urgency. Each has a symbol as well as a color.
const (
	toneBad     = "bad"
	toneWarning = "warning"
	toneUnknown = "unknown"
	toneGood    = "good"
)

func (v *view) addRow(cells ...cell) { v.Rows = append(v.Rows, cells) }

func (v *view) addNote(format string, args ...any) {
	v.Notes = append(v.Notes, fmt.Sprintf(format, args...))
}

// limitRows keeps the first n rows, and says so.
func (v view) limitRows(n int) view {
	if len(v.Rows) > n {
		v.addNote("The first %d of %d are listed.", n, len(v.Rows))
		v.Rows = v.Rows[:n]
	}
	return v
}

func chooseTone(state converge.State) string {
	switch {
	case state.Trouble():
		return toneBad
	case state == converge.Moving:
		return toneWarning
	case state == converge.Done:
		return toneGood
	}
	return toneUnknown
}

func formatAge(t time.Time) cell {
	if t.IsZero() {
		return cell{}
	}
	return cell{Text: duration.ShortHumanDuration(max(time.Since(t), 0)) + " ago", Class: "dim"}
}

func encodeJSON[T any](v T) string {
	text, _ := json.Marshal(v) // strings and finite numbers
	return string(text)
}
