package apply_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/writ-dev/writ/apply"
)

func TestStaleAfterUnfinishedApply(t *testing.T) {
	w := newWorld(t)
	late := strings.Replace(configMap("late", "k", "1"), `"name"`, `"annotations":{"argocd.argoproj.io/sync-wave":"1"},"name"`, 1)
	b := bundle(t, job("work", ""), late)
	first, second := w.plan(b), w.plan(b)
	if err := execute(t.Context(), w.user, first, apply.CommitOptions{Deadline: time.Now()}); findStatus(err) != apply.Pending {
		t.Fatal(err)
	}

	_, err := applyWithoutWait(t.Context(), w.user, second, apply.CommitOptions{})
	if text := fmt.Sprint(err); !strings.Contains(text, "an unfinished apply") || strings.Contains(text, "revision 0") {
		t.Errorf("got %v", err)
	}
}
