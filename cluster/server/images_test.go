package server_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/client"
	"github.com/writ-dev/writ/cluster/internal/imagestore"
	"github.com/writ-dev/writ/cluster/server"
	"github.com/writ-dev/writ/internal/testenv"
	nodeimage "github.com/writ-dev/writ/nodeagent/image"
)

// newArchive returns the digest and the upload archive of an image that is larger
// than the body of any other request.
func newArchive(t *testing.T) (digest string, archive []byte) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "image.tar")
	img, err := random.Image(4<<20, 1)
	if err := errors.Join(err, tarball.WriteToFile(file, name.MustParseReference("shop/web:1"), img)); err != nil {
		t.Fatal(err)
	}
	images, err := nodeimage.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := images.Load(t.Context(), file)
	var out bytes.Buffer
	if err := errors.Join(err, images.Export(t.Context(), "shop/web:1", &out)); err != nil {
		t.Fatal(err)
	}
	return loaded[0].Digest, out.Bytes()
}

func uploadImage(t *testing.T, c *client.Client, namespace, digest string, archive []byte) (api.ImageStatus, error) {
	return c.UploadImage(t.Context(), namespace, digest, func(w io.Writer) error {
		_, err := w.Write(archive)
		return err
	})
}

func createImagePod(t *testing.T, c *client.Client, namespace, digest string) *corev1.Pod {
	t.Helper()
	pod, err := api.Decode[corev1.Pod](create(t, c, doc(t, `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"web","namespace":%q},
		"spec":{"nodeName":"n1","containers":[{"name":"web","image":"shop/web@%s"}]}}`, namespace, digest)))
	if err != nil {
		t.Fatal(err)
	}
	return pod
}

func actAsNode(c *client.Client, name string) *client.Client {
	return c.Impersonate("system:node:"+name, []string{"system:nodes"})
}

func fetchImage(t *testing.T, node *client.Client, pod *corev1.Pod, digest string) ([]byte, error) {
	archive, err := node.OpenPodImage(t.Context(), pod, digest)
	if err != nil {
		return nil, err
	}
	defer archive.Close()
	return io.ReadAll(archive)
}

func TestUploadedImagesStayInTheirNamespace(t *testing.T) {
	admin := start(t, t.TempDir()).admin(t)
	digest, archive := newArchive(t)
	users := map[string]*client.Client{}
	for namespace, role := range map[string]string{"shop": "edit", "tenant": "admin", "viewer": "view"} {
		create(t, admin, doc(t, `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":%q}}`, namespace))
		create(t, admin, doc(t, `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"RoleBinding","metadata":{"name":"team","namespace":%q},
			"roleRef":{"kind":"ClusterRole","name":%q},"subjects":[{"kind":"User","name":%[1]q}]}`, namespace, role))
		users[namespace] = admin.Impersonate(namespace, nil)
	}
	own, foreign := createImagePod(t, admin, "shop", digest), createImagePod(t, admin, "tenant", digest)
	n1 := actAsNode(admin, "n1")
	probe := func() string {
		var answers strings.Builder
		for _, namespace := range []string{"shop", "tenant"} {
			status, err := users["tenant"].ImageStatus(t.Context(), namespace, digest)
			fmt.Fprintln(&answers, status, err)
		}
		status, err := n1.PodImageStatus(t.Context(), foreign, digest)
		data, refusal := fetchImage(t, n1, foreign, digest)
		return answers.String() + fmt.Sprintln(status, err, len(data), refusal)
	}
	before := probe()

	corrupt := bytes.Clone(archive)
	corrupt[len(corrupt)/2]++
	for _, bad := range [][]byte{corrupt, archive[:len(archive)/2]} {
		_, err := uploadImage(t, users["shop"], "shop", digest, bad)
		expectMessage(t, err, "corrupt")
	}
	if status, err := users["shop"].ImageStatus(t.Context(), "shop", digest); err != nil || status.Present {
		t.Fatalf("after corrupt uploads: got %v, %v", status, err)
	}
	if _, err := uploadImage(t, users["shop"], "shop", digest, archive); err != nil {
		t.Fatal(err)
	}
	if got, err := fetchImage(t, n1, own, digest); err != nil || !bytes.Equal(got, archive) {
		t.Fatalf("the pod's node got %d bytes: %v", len(got), err)
	}
	if after := probe(); after != before {
		t.Errorf("another tenant sees the upload:\n%s\nbefore:\n%s", after, before)
	}

	refusals := map[string]error{}
	_, refusals["upload by another tenant"] = uploadImage(t, users["tenant"], "shop", digest, archive)
	_, refusals["upload by a viewer"] = uploadImage(t, users["viewer"], "viewer", digest, archive)
	_, refusals["upload by a node"] = uploadImage(t, n1, "shop", digest, archive)
	_, refusals["status for a node without a pod"] = n1.ImageStatus(t.Context(), "shop", digest)
	_, refusals["status of a pod for a user"] = users["tenant"].PodImageStatus(t.Context(), own, digest)
	_, refusals["fetch by a user"] = fetchImage(t, users["tenant"], own, digest)
	_, refusals["fetch by another node"] = fetchImage(t, actAsNode(admin, "n2"), own, digest)
	_, refusals["fetch of another digest"] = fetchImage(t, n1, own, fmt.Sprintf("sha256:%064d", 0))
	for what, err := range refusals {
		if !apierrors.IsForbidden(err) {
			t.Errorf("%s: got %v, want Forbidden", what, err)
		}
	}
}

func TestUploadedImagesOutliveTheLeader(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	members, options := startMembers(t, 2)
	follower := members[1].admin(t)
	digest, archive := newArchive(t)
	if status, err := uploadImage(t, follower, "default", digest, archive); err != nil || len(status.Warnings) > 0 {
		t.Fatalf("upload: %v, %v", status, err)
	}
	countFiles := func(o server.Options) int {
		files, _ := imagestore.New(o.Data, nil).List()
		return len(files)
	}
	if countFiles(options[1]) != 1 {
		t.Fatal("the upload was acknowledged before the follower had it")
	}
	pod := createImagePod(t, follower, "default", digest)
	late := options[1]
	late.Data = t.TempDir()
	third := startWith(t, late)
	for deadline := time.Now().Add(time.Minute); countFiles(late) == 0; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the server that joined later has no copy")
		}
	}
	members[0].stop(t)
	if got, err := fetchImage(t, actAsNode(third.admin(t), "n1"), pod, digest); err != nil || !bytes.Equal(got, archive) {
		t.Fatalf("without the first server, the node got %d bytes: %v", len(got), err)
	}
	if status, err := uploadImage(t, follower, "kube-system", digest, archive); err != nil || len(status.Warnings) != 1 {
		t.Fatalf("upload with a server down: got %v, %v, want one warning", status, err)
	}
}
