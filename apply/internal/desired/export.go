package desired

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/apply/internal/manifest"
	"github.com/writ-dev/writ/apply/internal/plan"
	"github.com/writ-dev/writ/apply/internal/record"
	"github.com/writ-dev/writ/apply/internal/state"
	"github.com/writ-dev/writ/apply/secret"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/cluster/reference"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/chartaccess"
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
	if err := b.CheckCharts(); err != nil {
		return nil, nil, err
	}
	if b, err = addDefaults(b); err != nil {
		return nil, nil, err
	}

	b, untracked, err := StampValues(b, seed)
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

// StampValues makes pod templates change with the values that they read, for a tool that has no
// cluster to compare with. A Secret's value counts by its ciphertext, or else by a digest that is
// keyed with the seed. Without a seed, a value in clear does not count, and its Secret gets a warning.
func StampValues(b *render.Bundle, seed string) (_ *render.Bundle, warnings []string, err error) {
	exported, err := b.ExportCiphertext()
	if err != nil {
		return nil, nil, err
	}

	sources := map[object.Key]object.Object{}
	for doc := range manifest.All(exported) {
		sources[doc.Key()] = doc
	}

	documents := slices.Clone(b.Documents)
	for i, d := range documents {
		if !render.RestartsForValues(d.Object) {
			continue
		}

		var entries []string
		for k, references := range manifest.ListValueReferences(d.Object, func(k object.Key) object.Object { return sources[k] }) {
			for key, value := range manifest.ReadValues(sources[k]).Select(references) {
				if secret.Is(k) && !strings.HasPrefix(value, ciphertextPrefix) {
					if value = signValue(k.String()+" "+key.Key+" "+value, seed); value == "" {
						warnings = append(warnings, fmt.Sprintf(
							"a change of %s will not restart its readers; encrypt it, or pass --seed-file with a secret of at least %d bytes", k, minSeed))
					}
				}
				entries = append(entries, fmt.Sprintf("%s %q %q %q", k.Kind, k.Name, key.Key, value))
			}
		}
		if documents[i].Object, err = stampTemplate(d.Object, entries); err != nil {
			return nil, nil, err
		}
	}

	slices.Sort(warnings)
	return b.WithDocuments(documents), slices.Compact(warnings), nil
}

// signValue returns "" if the seed is too short.
func signValue(text, seed string) string {
	if len(seed) < minSeed {
		return ""
	}

	mac := hmac.New(sha256.New, []byte(seed))
	mac.Write([]byte(text))
	return fmt.Sprintf("%x", mac.Sum(nil))
}

func stampTemplate(workload object.Object, entries []string) (object.Object, error) {
	if len(entries) == 0 {
		return workload, nil
	}

	slices.Sort(entries)
	digest := fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(entries, "\n"))))

	tree := workload.Tree()
	reference.Node{Value: tree}.Get("spec.template").EnsureMap("metadata").EnsureMap("annotations").SetText(api.AnnotationValuesDigest, digest)
	return object.FromTree(tree)
}

// Precompiled is an offline prediction of the documents that a plan for Kubernetes
// would contain. They are for analysis and must not be applied: they have no
// credentials, and no rules for Services that are known only to the cluster.
type Precompiled struct {
	// Documents holds the compiled documents, without those that failed to compile.
	Documents []render.Document
	// Errors lists the problems that would make the plan fail on any cluster.
	Errors diag.List
	// Settings are those that the documents were compiled with.
	Settings render.Kubernetes
}

// Precompile compiles a release for Kubernetes with the settings in b.Kubernetes,
// without contacting a cluster. A nil b yields the zero Precompiled.
func Precompile(b *render.Bundle, release string) (p Precompiled) {
	if b == nil {
		return p
	}
	o := AddSettings(lower.Options{Release: release}, b)
	declares := slices.ContainsFunc(b.Documents, func(d render.Document) bool { return lower.IsDeclaration(d.Object) })
	if !b.DescribesRelease && !declares {
		o.Settings.Dependencies = cmp.Or(o.Settings.Dependencies, render.DependenciesSkip)
	} else {
		b, _ = chartaccess.Add(b) // a plan reports its error
	}

	p.Settings = o.Settings
	p.Documents, p.Errors = lower.Predict(b.Documents, o)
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

// ListKeys returns the set of objects that the release would contain after applying b,
// including those generated for o.Target.
func ListKeys(ctx context.Context, c api.Client, b *render.Bundle, o plan.Ref) (map[object.Key]bool, error) {
	b, _ = chartaccess.Add(b) // its own plan reports errors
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
