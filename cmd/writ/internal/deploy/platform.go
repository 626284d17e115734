package deploy

import (
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/apply"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cmd/writ/internal/base/destination"
	"github.com/writ-dev/writ/cmd/writ/internal/base/host"
	"github.com/writ-dev/writ/cmd/writ/internal/base/terminal"
	"github.com/writ-dev/writ/internal/locate"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/render"
	"github.com/writ-dev/writ/render/project"
)

// nodeListTimeout bounds the request for a cluster's architectures.
const nodeListTimeout = 15 * time.Second

// nodeSurvey is what is known of the architectures of a cluster's Linux nodes.
type nodeSurvey struct {
	server string
	// archs are sorted and distinct.
	archs []string
	// isForbidden says that the user may not list nodes.
	isForbidden bool
}

// surveyNodes ignores a cluster that cannot be reached, because the plan reports that.
func surveyNodes(ctx context.Context, c api.Client, server string) nodeSurvey {
	ctx, cancel := context.WithTimeout(ctx, nodeListTimeout)
	defer cancel()
	list, err := c.List(ctx, api.Node, api.ListOptions{})
	if err != nil {
		return nodeSurvey{server: server, isForbidden: apierrors.IsForbidden(err)}
	}

	archs := map[string]bool{}
	for _, o := range list.Items {
		node, err := api.Decode[corev1.Node](o)
		if err != nil {
			continue
		}
		if info := node.Status.NodeInfo; info.Architecture != "" && info.OperatingSystem != "windows" {
			archs[info.Architecture] = true
		}
	}
	return nodeSurvey{server: server, archs: slices.Sorted(maps.Keys(archs))}
}

// imagePlatform is the architecture that an environment's images were built for.
type imagePlatform struct {
	// arch is empty if nothing was built.
	arch string
	// isSet says that the project file chose it.
	isSet bool
	// isPinned says that an earlier command has built the images.
	isPinned bool
	nodes    nodeSurvey
	pos      diag.Position
}

// buildImages sets p.Images. It builds for the platform of the project file, or else for
// the one that all nodes have, or else for this machine's.
func (f Connector) buildImages(ctx context.Context, p *project.Project, request destination.Request, saved *apply.Plan) (imagePlatform, error) {
	e, err := p.Environment()
	if err != nil || f.skipsBuilds {
		return imagePlatform{}, err
	}

	p.RequirePins = true
	images, planned := separatePlannedImages(p, e, saved)
	if len(images) == 0 {
		p.Images = planned
		return imagePlatform{}, nil
	}

	platform := imagePlatform{arch: p.File.ImageArch(e), pos: locate.From(p.Dir)(images[0].Pos)}
	platform.isSet = platform.arch != ""
	if !platform.isSet {
		if likely, _, err := destination.Connect(request); err == nil {
			platform.nodes = surveyNodes(ctx, likely.Client, likely.Server)
			likely.Client.Close()
		}
		platform.arch = runtime.GOARCH
		if len(platform.nodes.archs) == 1 {
			platform.arch = platform.nodes.archs[0]
		}
	}

	p.Images, err = host.BuildImages(ctx, f.UI, p, images, host.ImageBuild{Arch: platform.arch})
	if err != nil {
		return imagePlatform{}, err
	}
	maps.Copy(p.Images, planned)
	return platform, nil
}

// separatePlannedImages returns the images to build, and by input the references of those
// that a saved plan has from Dockerfiles. Another build would not give the same digests.
func separatePlannedImages(p *project.Project, e render.Environment, saved *apply.Plan) ([]render.Image, map[string]string) {
	planned := map[string]string{}
	images := slices.DeleteFunc(host.ListImagesToBuild(p, e), func(i render.Image) bool {
		if saved == nil || i.Dockerfile == nil {
			return false
		}
		for _, candidate := range saved.Images {
			_, digest, _ := strings.Cut(candidate.Ref, "@")
			ref := p.File.Name + "/" + i.Name + "@" + digest
			if p.File.PlaceImage(e.Name, i, ref) == candidate.Ref {
				planned[i.Input()] = ref
				return true
			}
		}
		return false
	})
	return images, planned
}

// check warns if some nodes cannot run the images. It fails if none can, unless the project
// file chose the platform: the nodes for it may be added on demand.
func (p imagePlatform) check(ctx context.Context, ui *terminal.Printer, c *Cluster) error {
	if p.arch == "" {
		return nil
	}
	nodes := p.nodes
	if nodes.server != c.server { // not surveyed yet, or a program has named another cluster
		nodes = surveyNodes(ctx, c.Direct, c.server)
	}

	built := "the images are built for linux/" + p.arch
	actual := "linux/" + strings.Join(nodes.archs, " and linux/")
	canRun := slices.Contains(nodes.archs, p.arch)
	switch {
	case nodes.isForbidden && !p.isSet:
		ui.Step("note", "%s, and you may not list the nodes to compare; set 'platform' in %s to theirs", built, render.ProjectFile)
	case len(nodes.archs) == 0, canRun && len(nodes.archs) == 1:
	case canRun:
		ui.Step("warning", "%s, but the nodes are %s; give their pods the nodeSelector %s: %s, or change 'platform' in %s", built, actual, corev1.LabelArchStable, p.arch, render.ProjectFile)
	case p.isSet:
		ui.Step("warning", "%s, which no node can run: the nodes are %s; check 'platform' in %s", built, actual, render.ProjectFile)
	default:
		hint := fmt.Sprintf("choose one in %s, as in 'platform: linux/%s'", render.ProjectFile, nodes.archs[0])
		if p.isPinned {
			hint += ", and run 'writ image pin' again"
		}
		return diag.List{{Code: "IMAGE", Pos: p.pos, Message: fmt.Sprintf("%s, but the nodes are %s; nothing was applied", built, actual), Hint: hint}}
	}
	return nil
}
