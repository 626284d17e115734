package desired

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/order"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// minSeed is the least length of a seed for credentials, in bytes.
const minSeed = 32

// ExportForKubernetes compiles a release's Dependencies with the settings in
// b.Kubernetes, and returns documents that any tool can apply to Kubernetes.
//
// It does not contact a cluster, so generated credentials are derived from seed. If
// there are any, seed must be at least 32 bytes long, secret, and the same in every
// call. The seed also keys the digests by which pods restart for new Secret values.
func ExportForKubernetes(b *render.Bundle, release, seed string) (_ *render.Bundle, warnings []string, err error) {
	if b, err = b.WithDefaults(); err != nil {
		return nil, nil, err
	}

	b, untracked, err := exportSecretVersions(b, seed)
	if err != nil {
		return nil, nil, err
	}

	documents, warnings, err := compileDocuments(b, lower.Options{Release: release, Exported: true})
	if err != nil {
		return nil, nil, err
	}
	if i := slices.IndexFunc(documents, func(d render.Document) bool { return lower.NeedsSeed(d.Object) }); i >= 0 && len(seed) < minSeed {
		return nil, nil, diag.List{{
			Code: "DEP010", Pos: documents[i].Origin.Pos, Object: documents[i].Object.Key().String(),
			Message: "generated credentials need a seed of at least 32 bytes, to be the same in every render",
			Hint:    "run 'openssl rand -hex 32 > FILE' once, keep FILE secret, and pass --seed-file FILE",
		}}
	}
	documents, err = lower.FillSecrets(documents, nil, seed+release)
	return b.WithDocuments(documents), append(warnings, untracked...), err
}

func compileDocuments(b *render.Bundle, o lower.Options) ([]render.Document, []string, error) {
	return lower.Compile(b.Documents, AddSettings(o, b))
}

// AddSettings returns o with the settings of b for Kubernetes.
func AddSettings(o lower.Options, b *render.Bundle) lower.Options {
	if b.Kubernetes != nil {
		o.Settings = *b.Kubernetes
	}
	return o
}

// ciphertextPrefix starts a value that SOPS has encrypted. It is not valid base64.
const ciphertextPrefix = "ENC["

// exportSecretVersions makes exported pod templates change with the Secret values that
// they read. An export has no live Secret to compare with, so a version is the value's
// ciphertext, or else a digest that is keyed with the seed. Without a seed, a value in
// clear has no version, and its Secret gets a warning.
func exportSecretVersions(b *render.Bundle, seed string) (_ *render.Bundle, warnings []string, err error) {
	values, err := indexSecretValues(b)
	if err != nil {
		return nil, nil, err
	}

	documents := slices.Clone(b.Documents)
	for i, d := range documents {
		if !manifest.RestartsForValues(d.Object) {
			continue
		}

		digest, untracked := values.digestReads(d.Object, seed)
		documents[i].Object, err = SetTemplateVersions(d.Object, digest)
		if err != nil {
			return nil, nil, err
		}

		for _, k := range untracked {
			warnings = append(warnings, fmt.Sprintf(
				"a change of %s will not restart its readers; encrypt it, or pass --seed-file with a secret of at least %d bytes", k, minSeed))
		}
	}

	slices.Sort(warnings)
	return b.WithDocuments(documents), slices.Compact(warnings), nil
}

// secretValues has the values of each Secret by key, in base64 or as ciphertext.
type secretValues map[object.Key]map[string]string

func indexSecretValues(b *render.Bundle) (secretValues, error) {
	exported, err := b.ExportCiphertext()
	if err != nil {
		return nil, err
	}

	values := secretValues{}
	for doc := range manifest.All(exported) {
		if !secret.Is(doc.Key()) {
			continue
		}

		folded, err := object.FromTree(secret.Fold(doc.Tree()))
		if err != nil {
			return nil, err
		}
		values[doc.Key()] = order.ReadData(folded)
	}
	return values, nil
}

// digestReads returns a digest of the values that a workload reads, and the Secrets whose
// values it cannot cover.
func (v secretValues) digestReads(workload object.Object, seed string) (digest string, untracked []object.Key) {
	var entries []string
	for _, r := range reference.ListDataSources(workload) {
		for key, value := range v[r.Target] {
			entry := r.Target.String() + " " + key + " " + value

			switch {
			case !r.ReadsKey(key):
			case strings.HasPrefix(value, ciphertextPrefix):
				entries = append(entries, entry)
			case len(seed) >= minSeed:
				mac := hmac.New(sha256.New, []byte(seed))
				mac.Write([]byte(entry))
				entries = append(entries, fmt.Sprintf("%x", mac.Sum(nil)))
			default:
				untracked = append(untracked, r.Target)
			}
		}
	}
	return DigestLines(entries), untracked
}

// Precompiled is an offline prediction of the documents that a plan for Kubernetes
// would contain. They are for analysis and must not be applied: they have no
// credentials, and no rules for Services that are known only to the cluster.
type Precompiled struct {
	// Documents holds the compiled documents, without those that failed to compile.
	Documents []render.Document
	// Errors lists the problems that would make the plan fail on any cluster.
	Errors diag.List
}

// Precompile compiles a release for Kubernetes with the settings in b.Kubernetes,
// without contacting a cluster. A nil b yields the zero Precompiled.
func Precompile(b *render.Bundle, release string) (p Precompiled) {
	if b == nil {
		return p
	}
	p.Documents, p.Errors = lower.Predict(b.Documents, AddSettings(lower.Options{Release: release}, b))
	for _, d := range b.Documents {
		if k := d.Object.Key(); record.IsReserved(k) {
			p.Errors = append(p.Errors, diag.Diagnostic{Code: CodeRecord, Pos: d.Origin.Pos, Object: k.String(), Message: ReservedMessage, Hint: ReservedHint})
		}
	}
	return p
}

// The parts of the error for a document that is named like a release record.
const (
	CodeRecord      = "APPLY006"
	ReservedMessage = "has a name that is reserved for Writ's release records"
	ReservedHint    = "rename it"
)

// DigestLines returns a short digest of a set of lines, or "" if there are none.
func DigestLines(lines []string) string {
	if len(lines) == 0 {
		return ""
	}

	sorted := slices.Compact(slices.Sorted(slices.Values(lines)))
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(sorted, "\n"))))
}

// SetTemplateVersions makes the pods of a workload change with a digest of Secret versions.
func SetTemplateVersions(workload object.Object, text string) (object.Object, error) {
	return SetVersionsAnnotation(workload, text, "spec", "template", "metadata")
}

// SetVersionsAnnotation sets api.AnnotationSecretVersions in the metadata at a path,
// unless text is empty.
func SetVersionsAnnotation(o object.Object, text string, path ...string) (object.Object, error) {
	if text == "" {
		return o, nil
	}

	tree := o.Tree()
	if err := unstructured.SetNestedField(tree, text, append(path, "annotations", api.AnnotationSecretVersions)...); err != nil {
		return o, fmt.Errorf("annotate %s: %w", o.Key(), err)
	}
	return object.FromTree(tree)
}

// ListKeys returns the set of objects that the release would contain after applying b,
// including those generated for o.Target.
func ListKeys(ctx context.Context, c api.Client, b *render.Bundle, o plan.Ref) (map[object.Key]bool, error) {
	b, err := state.NewKinds(c, manifest.All(b)).Place(ctx, b, o.Namespace, o.Target)
	if err != nil {
		return nil, err
	}
	var generated []render.Document
	if !o.Target.ServesWritKinds() {
		generated, _, _ = compileDocuments(b, lower.Options{Release: o.Release}) // its own plan reports errors
	}

	keys := map[object.Key]bool{}
	for _, d := range slices.Concat(b.Documents, generated) {
		keys[d.Object.Key()] = true
	}
	return keys, nil
}
