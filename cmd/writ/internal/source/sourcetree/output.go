package sourcetree

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
	"github.com/writ-dev/writ/render/provenance"
	"github.com/writ-dev/writ/render/why"
)

// The values of --provenance.
const ProvenanceFields, ProvenanceChains = "fields", "chains"

// WriteRendered writes documents to out, in a subdirectory per environment if there are
// several.
func WriteRendered(ctx context.Context, ui *terminal.Printer, result *project.Result, out, origins string) error {
	p := result.Project
	every := slices.Contains(p.Environments, "all") && len(p.File.Environments) > 0
	several := len(p.Environments) > 1 || every
	for _, r := range result.Environments {
		dir := out
		if several && r.Spec.Name != "" {
			dir = filepath.Join(out, r.Spec.Name)
		}
		w, err := render.WriteDir(dir, render.Output{Project: p.Dir, Environment: r.Spec.Name}, r.Documents)
		if err != nil {
			return err
		}
		if err := writeProvenance(ctx, r, dir, origins, p); err != nil {
			return err
		}
		ui.Step("rendered", "%s: %d files, %d changed, %d removed  %.19s", dir, w.Files, w.Changed, w.Removed, r.Digest)
		if w.Secrets > 0 {
			ui.Step("note", "Git ignores the rendered Secrets in %s; to commit them, encrypt their sources with SOPS", dir)
		}
	}
	if every {
		return removeStaleDirs(ui, out, p)
	}
	return nil
}

// removeStaleDirs removes earlier output of environments that no longer exist.
func removeStaleDirs(ui *terminal.Printer, out string, p *project.Project) error {
	for _, dir := range render.StaleDirs(out, p.Dir, p.File.EnvironmentNames()) {
		if err := provenance.Remove(dir); err != nil {
			return err
		}
		w, err := render.RemoveDir(dir)
		if err != nil {
			return err
		}
		ui.Step("removed", "%s: %d files from an earlier run", dir, w.Removed)
	}
	return nil
}

// writeProvenance writes the requested record, or removes an outdated one.
func writeProvenance(ctx context.Context, r project.Environment, dir, what string, p *project.Project) error {
	if what == "" {
		return provenance.Remove(dir)
	}
	record, err := provenance.New(r.Digest, r.Programs)
	if err != nil {
		return err
	}
	if what == ProvenanceChains {
		if err := p.Explain(func(a why.Asker) error { return record.Explain(ctx, a, r.Programs, 0) }); err != nil {
			return err
		}
	}
	return record.Write(dir)
}
