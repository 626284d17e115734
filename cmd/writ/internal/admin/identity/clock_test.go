package identity

import (
	"context"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/writ-dev/writ/cluster/auth"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/internal/sleep"
)

// A server whose clock was ahead has issued the node's certificate, and now rejects it.
func TestCertificateFromTheFutureIsRenewed(t *testing.T) {
	c := startCluster(t, server.Options{})
	id := register(t, c.invite(time.Hour))
	ahead := must(auth.OpenAuthority(filepath.Join(c.data, "pki"), func() time.Time { return time.Now().AddDate(0, 0, 1) }))
	id.stored.Certificate = string(must(ahead.SignNode("n1", must(id.stored.createCSR(id.Address)))))
	id.current.Store(must(id.stored.keyPair()))
	id.Client.Close()

	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { check(id.Maintain(ctx)) })
	for id.current.Load().Leaf.NotBefore.After(time.Now()) {
		if !sleep.For(ctx, id.interval) {
			t.Fatal("the certificate was not renewed")
		}
	}
}
