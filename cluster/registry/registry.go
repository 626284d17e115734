// Package registry is the one door to the store: every verb, for whoever it
// is done, goes through here, in process and over HTTP alike.
//
// A write is worked out against an immutable snapshot: defaults, strict
// decoding, validation, identity and allocation of addresses, then proposed as
// one command in which every object carries the precondition "still as it was
// in that snapshot". When that fails the write is worked out anew; so the
// store decides, and two registries at once are slow but never wrong. Nothing is
// locked over consensus, but that writes which were overtaken again and again go on
// one after another. Clock, UIDs and names come from Options:
// what is proposed is data only.
//
// The registry answers with the error values of apimachinery. It authorizes
// nothing but what depends on a write's outcome or what no permission may
// allow: handing out more by a role than one holds, storing what others would act
// on with rights that the writer lacks, taking another namespace's host, writing
// kinds that only the cluster writes, and forging the ownership by which pods get
// their identity.
package registry

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/custom"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/policy"
	"github.com/writ-dev/writ/cluster/rbac"
	"github.com/writ-dev/writ/cluster/store"
)

// User is who asks.
type User struct {
	Name   string
	Groups []string
	// UID and Extra are for policies to see.
	UID   string
	Extra map[string][]string
	// Manager is the program by which, for managedFields; without it, what is
	// written becomes nobody's.
	Manager string
	// Annotate, where set, is told what policies say to the audit log. It may be
	// told the same again.
	Annotate func(key, value string)
	// Remote says that roles limit the user's verbs, as on the API server. What they
	// store then cannot make others use rights that they lack.
	Remote bool
	// unjudged says that no policy is asked: the server can always start.
	unjudged bool
}

// System is the control plane itself: reconcilers and scheduler, in process.
// No credential maps to it.
var System = User{Name: "system:writ"}

func (u User) system() bool { return u.Name == System.Name }

// isAdmin reports whether the user has every right, whatever the roles say.
func (u User) isAdmin() bool { return u.system() || slices.Contains(u.Groups, masters) }

func (u User) isRestricted() bool { return u.Remote && !u.isAdmin() }

// Options configure a Registry. Store and Proposer are required.
type Options struct {
	Store    *store.Store
	Proposer store.Proposer
	// Now is the clock; time.Now when nil.
	Now func() time.Time
	// NewUID makes object UIDs; random ones (RFC 9562 version 4) when nil.
	NewUID func() string
	// NewSuffix makes the 5 letters after a generateName; random when nil.
	NewSuffix func() string
	// MaxEvents bounds the Events kept in one namespace; 1000 when 0. The
	// longest unchanged go first, and all that EventTTL (1 hour when 0) is over.
	MaxEvents int
	EventTTL  time.Duration
	// ProposeNodePort, if set, returns the node port to try first for a port of a Service, or 0.
	// It is also called for dry runs.
	ProposeNodePort func(service object.Key, port int32) int32
	// BalancerSeed, if set, makes the cluster IP of a LoadBalancer Service depend only on the seed
	// and the Service's name. A node on loopback derives the Service's address from that IP.
	BalancerSeed string
	// ListServers returns the protocol level of each server, by its address. It may be nil.
	ListServers func() map[string]int
	// ValidateMonitor is alerting.ValidateMonitor, which links PromQL. Without it, any alert is accepted.
	ValidateMonitor func(o, old object.Object) []api.Problem
	// Logger may be nil.
	Logger *slog.Logger
}

// Registry serves the kinds of api.Kinds. It is safe for concurrent use and
// keeps nothing but the snapshots of lists read in parts and what it compiled
// of the newest roles, definitions and policies.
type Registry struct {
	o       Options
	pages   pages
	moments moments
	roles   derived[*rbac.Index]
	logins  atomic.Pointer[loginRoles]
	customs derived[*custom.Set]
	rules   derived[*policy.Set]
	// turn is held by the one write that was overtaken too often.
	turn chan struct{}
}

// New makes a registry.
func New(o Options) (*Registry, error) {
	if o.Store == nil || o.Proposer == nil {
		return nil, errors.New("registry: Store and Proposer are required")
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.NewUID == nil {
		o.NewUID = newUID
	}
	if o.NewSuffix == nil {
		o.NewSuffix = newSuffix
	}
	if o.MaxEvents == 0 {
		o.MaxEvents = 1000
	}
	if o.EventTTL == 0 {
		o.EventTTL = time.Hour
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return &Registry{o: o, turn: make(chan struct{}, 1)}, nil
}

// As returns the registry as seen by u; it satisfies api.Client.
func (r *Registry) As(u User) *Client { return &Client{r: r, u: u} }

// Revision returns the revision of the newest state.
func (r *Registry) Revision() uint64 { return r.o.Store.View().Revision() }

// Client does verbs for one user.
type Client struct {
	r *Registry
	u User
}

var _ api.Client = (*Client)(nil)

func newUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails, see crypto/rand
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	text := make([]byte, 0, 36)
	for i, part := range [][]byte{b[:4], b[4:6], b[6:8], b[8:10], b[10:]} {
		if i > 0 {
			text = append(text, '-')
		}
		text = hex.AppendEncode(text, part)
	}
	return string(text)
}

// newSuffix leaves out vowels, and digits and letters that look alike, as
// Kubernetes does.
func newSuffix() string {
	const letters = "bcdfghjklmnpqrstvwxz2456789"
	b := make([]byte, 5)
	_, _ = rand.Read(b)
	for i := range b {
		b[i] = letters[int(b[i])%len(letters)]
	}
	return string(b)
}
