package project

import (
	"maps"
	"path"
	"slices"

	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
)

// listProviders returns an environment's providers, with positions like those of documents.
func (p *Project) listProviders(environment string) []render.Provider {
	i := slices.IndexFunc(p.File.Environments, func(e render.Environment) bool { return e.Name == environment })
	if i < 0 {
		return nil
	}

	locate := func(pos diag.Position) diag.Position {
		pos.File = path.Join(p.subdir, pos.File)
		return pos
	}
	providers := slices.Clone(p.File.Environments[i].Providers)
	for i := range providers {
		provider := &providers[i]
		provider.Pos = locate(provider.Pos)
		provider.FieldPos = maps.Clone(provider.FieldPos)
		for name, pos := range provider.FieldPos {
			provider.FieldPos[name] = locate(pos)
		}
	}
	return providers
}

// checkProviders reports the unused providers of environments that were rendered whole.
func (l *loader) checkProviders(targets []render.Target, bundles []*render.Bundle) error {
	byEnvironment := map[string][]*render.Bundle{}
	for i, t := range targets {
		byEnvironment[t.Environment] = append(byEnvironment[t.Environment], bundles[i])
	}

	for _, name := range slices.Sorted(maps.Keys(byEnvironment)) {
		err := render.CheckProviders(l.listProviders(name), byEnvironment[name])
		if err := l.handleError(name, l.Locate(err)); err != nil {
			return err
		}
	}
	return nil
}
