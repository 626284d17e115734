package project

import (
	"context"
	"io/fs"
	"path"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// Decrypt returns b, which must be one of the project's bundles, with its
// SOPS-encrypted Secrets in plaintext, ready to be planned. If nothing is encrypted, it
// returns b itself. For ageKeys, see [render.DecryptOptions].
func (p *Project) Decrypt(ctx context.Context, b *render.Bundle, ageKeys []string) (*render.Bundle, error) {
	if b.CheckDecrypted() == nil {
		return b, nil
	}
	root, err := p.openRoot()
	if err != nil {
		return nil, err
	}
	defer root.Close()
	b, err = b.Decrypt(ctx, p.newDecryptOptions(root.FS(), ageKeys))
	return b, p.Locate(err)
}

func (p *Project) newDecryptOptions(root fs.FS, ageKeys []string) render.DecryptOptions {
	o := render.DecryptOptions{FS: root, AgeKeys: ageKeys}
	if p.stdin != nil {
		o.Overlay = map[string][]byte{path.Join(p.subdir, p.Entry): p.stdin}
	}
	return o
}

// ListEncrypted returns a warning for each Secret that still contains SOPS ciphertext.
func (r *Result) ListEncrypted() diag.List {
	var warnings diag.List
	for _, e := range r.Environments {
		if e.Bundle == nil {
			continue
		}
		for _, d := range e.Documents {
			if d.IsEncrypted() {
				warnings = append(warnings, diag.Diagnostic{
					Code: "SOPS005", Pos: d.Origin.Pos, Object: d.Object.Key().String(),
					Message: "is rendered with SOPS ciphertext, so do not apply this output: 'writ apply' and 'writ sync' decrypt the project",
				})
			}
		}
	}
	return diag.From(r.Project.Locate(r.Project.dropIgnored(warnings).Err()))
}
