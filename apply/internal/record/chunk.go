package record

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply/internal/request"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

// The packed documents of a large release are split into chunks: ConfigMaps in
// the release's namespace, which revisions with equal documents share.
const (
	chunkSize = 900 << 10
	// The labels of a chunk are digests of its release's name and of the documents.
	labelChunkRelease = "app.kubernetes.io/instance"
	labelChunkDigest  = "app.kubernetes.io/version"
	labelComponent    = "app.kubernetes.io/component"
	chunkComponent    = "release-documents"
)

// chunkIndex stands in a record in place of the packed documents. A reader that
// does not know it fails, rather than seeing a release without documents.
type chunkIndex struct {
	Chunks int    `json:"chunks"`
	Digest string `json:"digest"`
}

func parseChunkIndex(stored []byte) (index chunkIndex, ok bool) {
	err := json.Unmarshal(stored, &index)
	return index, err == nil
}

// ShortDigest returns a digest that fits in a name or a label.
func ShortDigest(b []byte) string {
	digest := sha256.Sum256(b)
	return hex.EncodeToString(digest[:12])
}

func (x chunkIndex) formatName(release string, i int) string {
	return fmt.Sprintf("%s%s-%s-%d", ChunkPrefix, ShortDigest([]byte(release)), x.Digest, i)
}

// SplitDocuments returns what a release's record stores for its packed documents,
// and the chunks that go with it.
func SplitDocuments(r *api.Release, inlineLimit int) (stored []byte, chunks []object.Object, err error) {
	if len(r.Spec.Documents) <= inlineLimit {
		return r.Spec.Documents, nil, nil
	}
	index := chunkIndex{Digest: ShortDigest(r.Spec.Documents)}
	for part := range slices.Chunk(r.Spec.Documents, chunkSize) {
		chunk, err := api.Encode(api.ConfigMap, &corev1.ConfigMap{
			Namespace: r.Namespace, Name: index.formatName(r.Name, index.Chunks), Labels: map[string]string{
				"app.kubernetes.io/managed-by": api.ManagerApply, labelComponent: chunkComponent,
				labelChunkRelease: ShortDigest([]byte(r.Name)), labelChunkDigest: index.Digest,
			},
			Data: map[string]string{"release": r.Name}, BinaryData: map[string][]byte{"documents": part},
		})
		if err != nil {
			return nil, nil, err
		}
		chunks, index.Chunks = append(chunks, chunk), index.Chunks+1
	}
	stored, err = json.Marshal(index)
	return stored, chunks, err
}

// ErrNoDocuments means that the documents of a revision cannot be read.
var ErrNoDocuments = errors.New("its documents are missing")

// LoadDocuments reads the documents that a record of a release stores. The error
// wraps ErrNoDocuments if they were never stored or are damaged.
func LoadDocuments(ctx context.Context, c api.Client, namespace, release string, stored []byte) ([]object.Object, error) {
	packed, err := loadPacked(ctx, c, namespace, release, stored)
	if err != nil {
		return nil, err
	}
	return Unpack(packed)
}

func loadPacked(ctx context.Context, c api.Client, namespace, release string, stored []byte) ([]byte, error) {
	if len(stored) == 0 {
		return nil, fmt.Errorf("%w: they were not recorded", ErrNoDocuments)
	}
	index, split := parseChunkIndex(stored)
	if !split {
		return stored, nil
	}
	var packed []byte
	for i := 0; i < index.Chunks && len(packed) <= maxDocuments; i++ {
		key := api.ConfigMap.Key(namespace, index.formatName(release, i))
		o, err := request.Get(ctx, c, key)
		if err != nil {
			return nil, err
		}
		if o.IsZero() {
			return nil, fmt.Errorf("%w: %s was deleted", ErrNoDocuments, key)
		}
		chunk, err := api.Decode[corev1.ConfigMap](o)
		if err != nil {
			return nil, err
		}
		packed = append(packed, chunk.BinaryData["documents"]...)
	}
	if ShortDigest(packed) != index.Digest {
		return nil, fmt.Errorf("%w: a ConfigMap with the label %s=%s was edited", ErrNoDocuments, labelChunkDigest, index.Digest)
	}
	return packed, nil
}

// DeleteUnusedChunks returns the deletions of a release's chunks that none of
// the kept records refers to, including those that a failed apply left.
func DeleteUnusedChunks(ctx context.Context, c api.Client, namespace, release string, kept [][]byte) ([]api.Operation, error) {
	selector := []string{labelComponent + "=" + chunkComponent, labelChunkRelease + "=" + ShortDigest([]byte(release))}
	for _, stored := range kept {
		if index, ok := parseChunkIndex(stored); ok {
			selector = append(selector, labelChunkDigest+"!="+index.Digest)
		}
	}
	list, err := c.List(ctx, api.ConfigMap, api.ListOptions{Namespace: namespace, LabelSelector: strings.Join(selector, ",")})
	if apierrors.IsForbidden(err) {
		return nil, nil // a small release needs no rights for ConfigMaps
	}
	if err != nil {
		return nil, fmt.Errorf("read the history of release %s/%s: %w", namespace, release, err)
	}
	var ops []api.Operation
	for _, o := range list.Items {
		ops = append(ops, api.Operation{Action: api.ActionDelete, Object: request.Identify(o), UID: o.Meta().UID})
	}
	return ops, nil
}
