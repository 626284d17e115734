package membership

import (
	"bytes"
	"context"
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/store"
)

// signingRecord holds the leader's service-account.keys. The API does not serve its group.
type signingRecord struct {
	metav1.TypeMeta
	Metadata metav1.ObjectMeta `json:"metadata"`
	File     []byte            `json:"file"`
}

var signingKey = object.Key{Group: "internal.writ.dev", Kind: "SigningKeys", Name: "service-account"}

func (m *Member) readSigningRecord() []byte {
	var record signingRecord
	if o, ok := m.o.Store.View().Get(signingKey); ok {
		_ = json.Unmarshal(o.JSON(), &record) // only syncSigningKeys writes it
	}
	return record.File
}

func (m *Member) loadSigningKeys() error {
	if file := m.readSigningRecord(); file != nil {
		return m.o.Credentials.SetSigningKeys(file)
	}
	return nil
}

// syncSigningKeys copies the leader's file to the store, and the store to a follower's file.
func (m *Member) syncSigningKeys(ctx context.Context) error {
	term := m.serving.Load()
	if !m.hasPeers() {
		return nil
	} else if term == nil || term.Ended() {
		return m.loadSigningKeys()
	}
	shared, err := m.o.Credentials.Shared()
	if err == nil && bytes.Equal(shared.SigningKeys, m.readSigningRecord()) {
		return nil
	}
	// An operator may have edited or removed the file.
	if err := m.o.Credentials.ReloadSigningKeys(); err != nil {
		return err
	}
	if shared, err = m.o.Credentials.Shared(); err != nil {
		return err
	}
	record, err := api.Encode(api.Kind{Group: signingKey.Group, Version: "v1", Kind: signingKey.Kind},
		signingRecord{Metadata: metav1.ObjectMeta{Name: signingKey.Name}, File: shared.SigningKeys})
	if err != nil {
		return err
	}
	ctx, cancel := term.Bind(ctx)
	defer cancel()
	_, err = m.o.Node.Propose(ctx, store.Command{Mutations: []store.Mutation{{Key: signingKey, Object: record.JSON()}}})
	return err
}
