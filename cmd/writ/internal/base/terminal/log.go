package terminal

import (
	"context"
	"log/slog"
	"slices"
	"strings"
)

// NewLogger returns a logger that prints warnings and errors as steps, and nothing else.
func (ui *Printer) NewLogger() *slog.Logger { return slog.New(stepHandler{ui: ui}) }

type stepHandler struct {
	ui    *Printer
	attrs []slog.Attr
}

func (h stepHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}

func (h stepHandler) WithGroup(string) slog.Handler { return h }

func (h stepHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return stepHandler{ui: h.ui, attrs: slices.Concat(h.attrs, attrs)}
}

func (h stepHandler) Handle(_ context.Context, r slog.Record) error {
	var details []string
	for _, a := range slices.AppendSeq(slices.Clone(h.attrs), r.Attrs) {
		details = append(details, a.Key+": "+a.Value.Resolve().String())
	}

	text := r.Message
	if len(details) > 0 {
		text += " (" + strings.Join(details, ", ") + ")"
	}
	h.ui.Step("warning", "%s", Sanitize(strings.ReplaceAll(text, "\n", "; ")))
	return nil
}
