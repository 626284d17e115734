package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/consensus"
	"github.com/writ-dev/writ/cluster/internal/imagestore"
	"github.com/writ-dev/writ/internal/sleep"
)

// pathPeerImages lists a server's uploaded images. Below it, GET and PUT transfer one.
const pathPeerImages = pathPeer + "images/"

// imageSyncPeriod paces SyncImages. The first rounds after a start come sooner.
const imageSyncPeriod = 10 * time.Second

// imageList is what a server has.
type imageList struct {
	Files []string `json:"files"`
	// Revision is the cluster's current one, or 0 if the server is not the leader.
	Revision uint64 `json:"revision"`
}

// readLeaderRevision returns the current revision, or 0 if this server does not lead.
func (m *Member) readLeaderRevision(ctx context.Context) uint64 {
	if term := m.serving.Load(); term != nil && term.Confirm(ctx, time.Now()) == nil {
		return m.o.Store.View().Revision()
	}
	return 0
}

func (m *Member) servePeerImages(w http.ResponseWriter, r *http.Request, forwarded bool) error {
	if forwarded { // by the server that was meant, which does not know the route
		return newRefusal(http.StatusConflict, "its release of Writ stores no images")
	}
	if id, self := r.URL.Query().Get("id"), m.o.Node.Self().ID; id != "" && id != self {
		return newRefusal(http.StatusConflict, "another server, %s, has this address", self)
	}
	name := strings.TrimPrefix(r.URL.Path, pathPeerImages)
	if name == "" {
		files, err := m.o.Images.List()
		if err != nil {
			return err
		}
		list := imageList{Revision: m.readLeaderRevision(r.Context())}
		for _, f := range files {
			list.Files = append(list.Files, string(f))
		}
		return writeJSON(w, http.StatusOK, list)
	}
	f, err := imagestore.ParseFile(name)
	if err != nil {
		return newRefusal(http.StatusBadRequest, "%v", err)
	}
	if r.Method == http.MethodPut {
		if err := m.o.Images.Write(f, r.Body); err != nil {
			return newRefusal(http.StatusInternalServerError, "%v", err)
		}
		return writeJSON(w, http.StatusOK, struct{}{})
	}
	file, err := m.o.Images.Open(f)
	if err != nil {
		return err
	}
	defer file.Close()
	_, _ = io.Copy(w, file) // the receiver finds it truncated
	return nil
}

// callPeers calls all other servers at once, and returns them with their errors.
func (m *Member) callPeers(call func(consensus.Member) error) ([]consensus.Member, []error) {
	peers := slices.DeleteFunc(slices.Clone(m.o.Node.Members()), func(p consensus.Member) bool { return p.ID == m.o.Node.Self().ID })
	errs := make([]error, len(peers))
	var calls sync.WaitGroup
	for i, peer := range peers {
		calls.Go(func() { errs[i] = call(peer) })
	}
	calls.Wait()
	return peers, errs
}

// ReplicateImage sends a new upload to the other servers. It returns a warning for
// each that has not stored it.
func (m *Member) ReplicateImage(ctx context.Context, f imagestore.File) (warnings []string) {
	peers, errs := m.callPeers(func(peer consensus.Member) error {
		file, err := m.o.Images.Open(f)
		if err != nil {
			return err
		}
		defer file.Close()
		return m.transferImage(ctx, peer, f, file)
	})
	for i, err := range errs {
		if err != nil {
			warnings = append(warnings, fmt.Sprintf("server %s has no copy yet, and fetches one once it is reachable, upgraded and has space: %v", peers[i].Address, err))
		}
	}
	return warnings
}

// transferImage sends content to a server, or fetches the file from it if content is nil.
func (m *Member) transferImage(ctx context.Context, peer consensus.Member, f imagestore.File, content io.Reader) error {
	ctx, cancel := context.WithTimeout(ctx, api.ImageTransferTimeout)
	defer cancel()
	method := http.MethodPut
	if content == nil {
		method = http.MethodGet
	}
	request, err := http.NewRequestWithContext(ctx, method, "https://"+peer.Address+pathPeerImages+string(f)+"?id="+peer.ID, content)
	if err != nil {
		return err
	}
	response, err := m.o.Peers.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return readStatus(response)
	}
	if content == nil {
		return m.o.Images.Write(f, response.Body)
	}
	return nil
}

// SyncImages fetches the uploads that this server lacks and removes those that are
// no longer needed, until ctx ends.
func (m *Member) SyncImages(ctx context.Context) error {
	for pause := sleep.NewBackoff(100*time.Millisecond, imageSyncPeriod); pause.Wait(ctx); {
		if err := m.syncImagesOnce(ctx); err != nil && ctx.Err() == nil {
			m.o.Logger.Warn("synchronize the uploaded images", "error", err)
		}
	}
	return nil
}

func (m *Member) syncImagesOnce(ctx context.Context) error {
	own, err := m.o.Images.List()
	if err != nil {
		return err
	}
	var mu sync.Mutex // guards current and lists
	current, lists := m.readLeaderRevision(ctx), map[string][]string{}
	// A server that is down is reported by 'writ status'.
	peers, _ := m.callPeers(func(peer consensus.Member) error {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		list, err := fetchJSON[imageList](ctx, m.o.Peers, http.MethodGet, "https://"+peer.Address+pathPeerImages)
		mu.Lock()
		defer mu.Unlock()
		current, lists[peer.ID] = cmp.Or(current, list.Revision), list.Files
		return err
	})
	// In a state that lags, a namespace or a use may still be missing.
	if current > 0 && m.awaitRevision(ctx, current) {
		err = m.o.Images.Collect(ctx, own)
	}
	for _, peer := range peers {
		for _, name := range lists[peer.ID] {
			err = errors.Join(err, m.fetchIfNeeded(ctx, peer, name))
		}
	}
	return err
}

func (m *Member) awaitRevision(ctx context.Context, revision uint64) bool {
	for start := time.Now(); m.o.Store.View().Revision() < revision; {
		if time.Since(start) > m.o.ElectionTimeout || !sleep.For(ctx, pollInterval) {
			return false
		}
	}
	return true
}

func (m *Member) fetchIfNeeded(ctx context.Context, peer consensus.Member, name string) error {
	f, err := imagestore.ParseFile(name)
	needed := false
	if err == nil {
		needed, err = m.o.Images.Needs(ctx, f)
	}
	if needed {
		err = m.transferImage(ctx, peer, f, nil)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("fetch %s from %s: %w", name, peer.Address, err)
	}
	return nil
}
