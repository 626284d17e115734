package nodeagent

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/atomicfile"
)

const ledgerFormat = "writ.dev/traffic/v1"

// ledgerFile is the stored form of a ledger.
type ledgerFile struct {
	Format   string                 `json:"format"`
	Since    time.Time              `json:"since"`
	Accounts map[string]api.Traffic `json:"accounts"`
}

// load continues the counts of an earlier run. After an error they start at zero.
func (l *ledger) load() error {
	b, err := os.ReadFile(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var stored ledgerFile
	if err == nil {
		err = json.Unmarshal(b, &stored)
	}
	if err == nil && (stored.Format != ledgerFormat || stored.Since.IsZero() || stored.Accounts == nil) {
		err = errors.New("unknown format")
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", l.path, err)
	}
	l.since, l.accounts, l.saved = stored.Since, stored.Accounts, maps.Clone(stored.Accounts)
	return nil
}

// save stores changed counts before they are reported, so that none goes back after
// a crash. l.collecting is held.
func (l *ledger) save() error {
	if l.path == "" || l.saved != nil && maps.Equal(l.saved, l.accounts) {
		return nil
	}
	b, err := json.Marshal(ledgerFile{ledgerFormat, l.since, l.accounts})
	if err == nil {
		err = atomicfile.WriteFile(l.path, b, atomicfile.Options{Mode: 0o600})
	}
	if err == nil {
		l.saved = maps.Clone(l.accounts)
	}
	return err
}
