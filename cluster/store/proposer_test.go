package store_test

import (
	"testing"

	"github.com/writ-dev/writ/cluster/internal/proposertest"
	"github.com/writ-dev/writ/cluster/store"
)

func TestLocal(t *testing.T) {
	proposertest.Run(t, func(*testing.T) (store.Proposer, *store.Store) {
		s := store.New(store.Options{})
		return store.Local(s), s
	})
}
