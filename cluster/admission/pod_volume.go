package admission

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/writ-dev/writ/cluster/api"
)

// validateVolume checks one volume and adds its name to the pod's.
func (p *podRules) validateVolume(at string, v *corev1.Volume) {
	p.requireName(at+".name", v.Name, validation.IsDNS1123Label)
	p.volumes = append(p.volumes, v.Name)
	s := &v.VolumeSource
	sources := members(s)
	if set(sources) > 1 { // none means emptyDir
		p.requireOne(at, sources)
	}
	p.warnRemovedVolume(at, sources)
	if c := s.ConfigMap; c != nil {
		p.requireReference(at+".configMap.name", c.Name, validation.IsDNS1123Subdomain)
		p.validateMode(at+".configMap.defaultMode", c.DefaultMode)
		p.validateItems(at+".configMap.items", c.Items)
	}
	if c := s.Secret; c != nil {
		p.requireReference(at+".secret.secretName", c.SecretName, validation.IsDNS1123Subdomain)
		p.validateMode(at+".secret.defaultMode", c.DefaultMode)
		p.validateItems(at+".secret.items", c.Items)
	}
	if c := s.PersistentVolumeClaim; c != nil {
		p.requireReference(at+".persistentVolumeClaim.claimName", c.ClaimName, validation.IsDNS1123Subdomain)
	}
	if c := s.NFS; c != nil {
		p.validateNFS(at+".nfs", c)
	}
	if c := s.HostPath; c != nil {
		p.validateHostPath(at+".hostPath.path", c.Path)
	}
	if c := s.EmptyDir; c != nil && c.SizeLimit != nil && c.SizeLimit.Sign() < 0 {
		p.invalid(at+".emptyDir.sizeLimit", "must not be negative")
	}
	if c := s.Ephemeral; c != nil {
		if c.VolumeClaimTemplate == nil {
			p.required(at+".ephemeral.volumeClaimTemplate", "")
		} else {
			p.validateClaimSpec(at+".ephemeral.volumeClaimTemplate.spec", &c.VolumeClaimTemplate.Spec)
		}
	}
	if c := s.Projected; c != nil {
		p.validateProjected(at+".projected", c)
	}
	if c := s.DownwardAPI; c != nil {
		p.validateMode(at+".downwardAPI.defaultMode", c.DefaultMode)
		p.validateDownwardFiles(at+".downwardAPI.items", c.Items)
	}
}

func (p *podRules) validateMode(at string, mode *int32) {
	if mode != nil && (*mode < 0 || *mode > 0o777) {
		hint := "use 0 to 511, that is 0000 to 0777 in octal"
		// Decimal 644 and 755 are octal modes read as decimal numbers.
		var octal int32
		if n, err := fmt.Sscanf(fmt.Sprint(*mode), "%o", &octal); n == 1 && err == nil && octal <= 0o777 {
			hint = fmt.Sprintf("write 0%d, or %d", *mode, octal)
		}
		p.add(api.CodeInvalid, at, hint, "%d is not a file mode", *mode)
	}
}

func (p *podRules) validateItems(at string, items []corev1.KeyToPath) {
	paths := map[string]bool{}
	for i, item := range items {
		path := api.IndexPath(at, i)
		p.requireReference(path+".key", item.Key, validation.IsConfigMapKey)
		p.validateMode(path+".mode", item.Mode)
		p.validateFilePath(path+".path", item.Path)
		if paths[item.Path] {
			p.warn(api.CodeDuplicate, path+".path", "", "duplicate value %q", item.Path)
		}
		paths[item.Path] = true
	}
}

// inside reports whether a relative path cannot lead out of its root.
func inside(p string) bool {
	return !strings.HasPrefix(p, "/") && !strings.Contains(p, "\x00") && !slices.Contains(strings.Split(p, "/"), "..")
}

func (p *problems) validateNFS(at string, n *corev1.NFSVolumeSource) {
	p.requireValue(at+".server", n.Server)
	if !strings.HasPrefix(n.Path, "/") {
		p.add(api.CodeInvalid, at+".path", "begin it with /", "%q is not an absolute path", n.Path)
	}
}

func (p *podRules) validateMounts(at string, mounts []corev1.VolumeMount) {
	for i, m := range mounts {
		here := api.IndexPath(at, i)
		p.requireVolume(here+".name", m.Name)
		if m.MountPath == "" {
			p.required(here+".mountPath", "")
		}
		if m.SubPath != "" && !inside(m.SubPath) {
			p.invalid(here+".subPath", "%q must stay inside the volume", m.SubPath)
		}
		if !inside(m.SubPathExpr) {
			p.invalid(here+".subPathExpr", "%q must stay inside the volume", m.SubPathExpr)
		}
		if m.SubPath != "" && m.SubPathExpr != "" {
			p.add(api.CodeInvalid, here+".subPathExpr", "keep one", "cannot be combined with subPath")
		}
	}
}

// requireVolume checks that the pod has a volume.
func (p *podRules) requireVolume(at, volume string) {
	if volume == "" {
		p.required(at, "")
		return
	}
	if slices.Contains(p.volumes, volume) {
		return
	}
	hint := "add it to the pod's volumes"
	if near := api.Nearest(volume, slices.DeleteFunc(slices.Clone(p.volumes), func(n string) bool { return n == "" })); near != "" {
		hint = api.DidYouMean(near)
	}
	p.add(api.CodeNotFound, at, hint, "the pod has no volume named %q", volume)
}

func (p *problems) validateHostPath(at, name string) {
	p.requireValue(at, name)
	if slices.Contains(strings.Split(name, "/"), "..") {
		p.invalid(at, `must not contain ".."`)
	}
}

// validateFilePath validates the path of a file that the node writes into a volume.
func (p *problems) validateFilePath(at, name string) {
	p.requireValue(at, name)
	if !inside(name) || strings.HasPrefix(name, "..") {
		p.invalid(at, "%q must stay inside the volume", name)
	}
}

// volumeFieldPaths are the pod fields that a downward API file can hold.
var volumeFieldPaths = []string{"metadata.name", "metadata.namespace", "metadata.uid", "metadata.labels", "metadata.annotations"}

func (p *podRules) validateDownwardFiles(at string, files []corev1.DownwardAPIVolumeFile) {
	for i, f := range files {
		here := api.IndexPath(at, i)
		p.validateFilePath(here+".path", f.Path)
		p.validateMode(here+".mode", f.Mode)
		p.requireOne(here, map[string]bool{"fieldRef": f.FieldRef != nil, "resourceFieldRef": f.ResourceFieldRef != nil})
		if f.FieldRef != nil {
			p.validateFieldRef(here+".fieldRef", f.FieldRef, volumeFieldPaths, "a volume")
		}
		if r := f.ResourceFieldRef; r != nil {
			p.requireValue(here+".resourceFieldRef.containerName", r.ContainerName)
			p.validateResourceFieldRef(here+".resourceFieldRef", r)
		}
	}
}

// Bounds on the lifetime of a projected token, in seconds.
const minTokenLifetime, maxTokenLifetime int64 = 600, 1 << 32

func (p *podRules) validateProjected(at string, v *corev1.ProjectedVolumeSource) {
	p.validateMode(at+".defaultMode", v.DefaultMode)
	seen := map[string]bool{}
	claimPath := func(at, name string) {
		if seen[name] {
			p.invalid(at, "the file %q is projected twice", name)
		}
		seen[name] = true
	}
	validateKeys := func(at, name string, items []corev1.KeyToPath) {
		p.requireReference(at+".name", name, validation.IsDNS1123Subdomain)
		p.validateItems(at+".items", items)
		for _, item := range items {
			claimPath(at, item.Path)
		}
	}
	for i, s := range v.Sources {
		here := api.IndexPath(at+".sources", i)
		if sources := members(&s); set(sources) > 1 {
			p.requireOne(here, sources)
		}
		if c := s.ConfigMap; c != nil {
			validateKeys(here+".configMap", c.Name, c.Items)
		}
		if c := s.Secret; c != nil {
			validateKeys(here+".secret", c.Name, c.Items)
		}
		if d := s.DownwardAPI; d != nil {
			p.validateDownwardFiles(here+".downwardAPI.items", d.Items)
			for _, item := range d.Items {
				claimPath(here+".downwardAPI", item.Path)
			}
		}
		if t := s.ServiceAccountToken; t != nil {
			p.validateFilePath(here+".serviceAccountToken.path", t.Path)
			if n := deref(t.ExpirationSeconds); n < minTokenLifetime || n > maxTokenLifetime {
				p.invalid(here+".serviceAccountToken.expirationSeconds", "must be between %d and %d, got %d", minTokenLifetime, maxTokenLifetime, n)
			}
		}
	}
}
