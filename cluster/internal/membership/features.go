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
	"github.com/writ-dev/writ/cluster/feature"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/sleep"
	"github.com/writ-dev/writ/cluster/store"
)

// The leader records the servers' features at the first interval while any server lags
// behind it, and otherwise at the second, which only notices a downgrade.
const upgradeInterval, steadyInterval = time.Second, 30 * time.Second

// serverFeatures has the names of each server's features, by its ID.
type serverFeatures map[string][]string

// featureRecord holds what the servers last reported, so that any leader knows it of a
// server that is down. The API does not serve its group.
type featureRecord struct {
	metav1.TypeMeta
	Metadata metav1.ObjectMeta `json:"metadata"`
	Servers  serverFeatures    `json:"servers"`
}

var featureKey = object.Key{Group: signingKey.Group, Kind: "ServerFeatures", Name: "servers"}

// ListServers returns the features of all servers. It asks them only during an upgrade, and a
// server that does not answer counts with its last report.
func (m *Member) ListServers(ctx context.Context) []feature.Server {
	members := m.o.Node.Members()
	reports := m.readFeatureRecord()
	if m.isUpgrading() {
		reports = m.collectFeatures(ctx)
	}

	servers := make([]feature.Server, len(members))
	for i, member := range members {
		names, isKnown := reports[member.ID]
		servers[i] = feature.Server{Address: member.Address, Features: names, IsUnknown: !isKnown}
	}
	return servers
}

// collectFeatures asks the other servers. It does not wait for a server that Raft cannot
// reach, unless its answer could lift a refusal.
func (m *Member) collectFeatures(ctx context.Context) serverFeatures {
	self := m.o.Node.Self().ID
	recorded := m.readFeatureRecord()
	reports := serverFeatures{self: feature.ListNames()}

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
					names = feature.ReadServer(status)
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

func isCurrent(names []string) bool { return slices.Equal(names, feature.ListNames()) }

func (m *Member) readFeatureRecord() serverFeatures {
	var record featureRecord
	if o, ok := m.o.Store.View().Get(featureKey); ok {
		_ = json.Unmarshal(o.JSON(), &record) // only recordFeatures writes it
	}
	return record.Servers
}

// TrackFeatures keeps the record of the servers' features current while this server
// leads others. It returns when ctx ends.
func (m *Member) TrackFeatures(ctx context.Context) error {
	var recorded time.Time
	for sleep.For(ctx, upgradeInterval) {
		if m.hasPeers() && (m.isUpgrading() || time.Since(recorded) > steadyInterval) {
			m.recordFeatures(ctx)
			recorded = time.Now()
		}
	}
	return nil
}

func (m *Member) isUpgrading() bool {
	recorded := m.readFeatureRecord()
	for _, member := range m.o.Node.Members() {
		if !isCurrent(recorded[member.ID]) {
			return true
		}
	}
	return false
}

// recordFeatures does nothing on a follower. TrackFeatures repeats it after a failure.
func (m *Member) recordFeatures(ctx context.Context) {
	term := m.serving.Load()
	if term == nil || term.Ended() {
		return
	}
	ctx, cancel := term.Bind(ctx)
	defer cancel()

	reports := m.collectFeatures(ctx)
	if maps.EqualFunc(reports, m.readFeatureRecord(), slices.Equal) {
		return
	}

	kind := api.Kind{Group: featureKey.Group, Version: "v1", Kind: featureKey.Kind}
	record, err := api.Encode(kind, featureRecord{Metadata: metav1.ObjectMeta{Name: featureKey.Name}, Servers: reports})
	if err == nil {
		_, err = m.o.Node.Propose(ctx, store.Command{Mutations: []store.Mutation{{Key: featureKey, Object: record.JSON()}}})
	}
	if err != nil && ctx.Err() == nil {
		m.o.Logger.Warn("record the servers' features", "error", err)
	}
}
