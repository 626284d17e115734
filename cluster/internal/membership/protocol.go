package membership

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/store"
	"github.com/writ-dev/writ/internal/sleep"
)

// The leader records the servers' levels at the first interval while any server lags
// behind it, and otherwise at the second, which only notices a downgrade.
const upgradeInterval, steadyInterval = time.Second, 30 * time.Second

// declarations has what each server declares of its protocol level, by its ID.
type declarations map[string][]string

// declarationRecord holds what the servers last reported, so that any leader knows it of a
// server that is down. The API does not serve its group.
type declarationRecord struct {
	metav1.TypeMeta
	Metadata metav1.ObjectMeta `json:"metadata"`
	Servers  declarations      `json:"servers"`
}

var declarationKey = object.Key{Group: signingKey.Group, Kind: "ServerFeatures", Name: "servers"}

// ListServers returns the levels of all servers by address. It asks them only during an upgrade, and a
// server that does not answer counts with its last report.
func (m *Member) ListServers(ctx context.Context) map[string]int {
	members := m.o.Node.Members()
	reports := m.readDeclarations()
	if m.isUpgrading() {
		reports = m.collectDeclarations(ctx)
	}

	servers := map[string]int{}
	for _, member := range members {
		servers[member.Address] = api.ReadProtocol(reports[member.ID])
	}
	return servers
}

// collectDeclarations asks the other servers. It does not wait for a server that Raft cannot
// reach, unless its answer could lift a refusal.
func (m *Member) collectDeclarations(ctx context.Context) declarations {
	self := m.o.Node.Self().ID
	recorded := m.readDeclarations()
	reports := declarations{self: api.DeclareProtocol()}

	var mu sync.Mutex // guards reports
	var all sync.WaitGroup
	for _, member := range m.o.Node.Members() {
		if member.ID == self {
			continue
		}

		all.Go(func() {
			names, isKnown := recorded[member.ID]
			if member.Reachable || !isCurrent(names) {
				if status := m.fetchStatus(ctx, member.Peer, false); status.Error == "" {
					names = api.SplitList(status.Features)
					isKnown = true
				}
			}

			mu.Lock()
			defer mu.Unlock()
			if isKnown {
				reports[member.ID] = names
			}
		})
	}

	all.Wait()
	return reports
}

func isCurrent(names []string) bool { return api.ReadProtocol(names) >= api.Protocol }

func (m *Member) readDeclarations() declarations {
	var record declarationRecord
	if o, ok := m.o.Store.View().Get(declarationKey); ok {
		_ = json.Unmarshal(o.JSON(), &record) // only recordDeclarations writes it
	}
	return record.Servers
}

// TrackProtocols keeps the record of the servers' levels current while this server
// leads others. It returns when ctx ends.
func (m *Member) TrackProtocols(ctx context.Context) error {
	var recorded time.Time
	for sleep.For(ctx, upgradeInterval) {
		if m.hasPeers() && (m.isUpgrading() || time.Since(recorded) > steadyInterval) {
			m.recordDeclarations(ctx)
			recorded = time.Now()
		}
	}
	return nil
}

func (m *Member) isUpgrading() bool {
	recorded := m.readDeclarations()
	for _, member := range m.o.Node.Members() {
		if !isCurrent(recorded[member.ID]) {
			return true
		}
	}
	return false
}

// recordDeclarations does nothing on a follower. TrackProtocols repeats it after a failure.
func (m *Member) recordDeclarations(ctx context.Context) {
	term := m.serving.Load()
	if term == nil || term.Ended() {
		return
	}
	ctx, cancel := term.Bind(ctx)
	defer cancel()

	reports := m.collectDeclarations(ctx)
	if maps.EqualFunc(reports, m.readDeclarations(), slices.Equal) {
		return
	}

	kind := api.Kind{Group: declarationKey.Group, Version: "v1", Kind: declarationKey.Kind}
	record, err := api.Encode(kind, declarationRecord{Metadata: metav1.ObjectMeta{Name: declarationKey.Name}, Servers: reports})
	if err == nil {
		_, err = m.o.Node.Propose(ctx, store.Command{Mutations: []store.Mutation{{Key: declarationKey, Object: record.JSON()}}})
	}
	if err != nil && ctx.Err() == nil {
		m.o.Logger.Warn("record the servers' levels", "error", err)
	}
}
