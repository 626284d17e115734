package compose

import (
	"cmp"
	"encoding/base64"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render/importer/internal/source"
)

const (
	// claimSize is requested for each named volume. Compose's have no size.
	claimSize = "1Gi"
	// fileKey is the only key of the object for a config or secret.
	fileKey = "content"
)

func (c *converter) convertMounts(s *service) error {
	names := source.Names{"config": true}
	add := func(name, target string) *source.Node {
		mount := source.NewStruct().Set(source.NewString(target), "path")
		s.spec.Set(mount, "mounts", names.Reserve(toName(name)))
		return mount
	}
	for _, v := range s.Volumes {
		var mount *source.Node
		switch b := s.binds[v.Target]; {
		case b.isData:
			mount = add(v.Target, v.Target).Set(source.NewString(c.claimDirectory(s, v)), "claim")
			s.stopBeforeUpdate()
		case len(b.files) > 0:
			c.mountFiles(s, v, names.Reserve(toName(v.Target)))
			continue
		case isBindMount(v), c.skipShieldingVolume(s, v): // both are reported
			continue
		case v.Type == types.VolumeTypeVolume && v.Source != "":
			mount = add(v.Source, v.Target).Set(source.NewString(c.convertVolume(s, v.Source)), "claim")
			c.populateMount(s, v, mount)
			s.stopBeforeUpdate()
		case v.Type == types.VolumeTypeVolume && !s.needsMountAt(v):
			c.addMountNote(s, v, "dropped, so the image's files stay visible; what is written there ends with the container, unless you name the volume")
			continue
		case v.Type == types.VolumeTypeVolume:
			mount = add(v.Target, v.Target).Set(source.NewStruct(), "emptyDir")
			c.populateMount(s, v, mount)
			c.addNote(s.key("volumes"), "the anonymous volume %s is deleted with its pod; name it to keep the data", v.Target)
		case v.Type == types.VolumeTypeTmpfs:
			mount = add(v.Target, v.Target).Set(source.NewString("Memory"), "emptyDir", "medium")
			if v.Tmpfs != nil {
				mount.Set(newBytes(v.Tmpfs.Size), "emptyDir", "sizeLimit")
			}
		default:
			c.addMountMissing(s, v, "the type %s has no equivalent; use configs for files, or a named volume for data", v.Type)
			continue
		}
		if mount.Set(newFlag(v.ReadOnly), "readOnly"); v.Volume != nil {
			mount.Set(newOptionalString(v.Volume.Subpath), "subPath")
		}
	}
	for _, text := range s.Tmpfs {
		target, options, _ := strings.Cut(text, ":")
		if add(target, target).Set(source.NewString("Memory"), "emptyDir", "medium"); options != "" {
			c.addNote(s.key("tmpfs"), "the options %s have no equivalent", options)
		}
	}
	addFile := func(section, field, dir string, ref types.FileReferenceConfig, file types.FileObjectConfig) error {
		name, err := c.convertFile(s, section, ref.Source, file)
		target := cmp.Or(ref.Target, ref.Source)
		if !path.IsAbs(target) {
			target = path.Join(dir, target)
		}
		add(ref.Source, target).Set(source.NewString(name), field).Set(source.NewString(fileKey), "subPath")
		return err
	}
	for _, ref := range s.Configs {
		if err := addFile("configs", "configMap", "/", types.FileReferenceConfig(ref), types.FileObjectConfig(c.project.Configs[ref.Source])); err != nil {
			return err
		}
	}
	for _, ref := range s.Secrets {
		if err := addFile("secrets", "secret", "/run/secrets", types.FileReferenceConfig(ref), types.FileObjectConfig(c.project.Secrets[ref.Source])); err != nil {
			return err
		}
	}
	return nil
}

func isCopyDisabled(v types.ServiceVolumeConfig) bool { return v.Volume != nil && v.Volume.NoCopy }

// populateMount makes a volume start with the image's files, as in Docker.
func (c *converter) populateMount(s *service, v types.ServiceVolumeConfig, mount *source.Node) {
	if !isCopyDisabled(v) {
		mount.Set(source.NewBool(true), "populate")
		c.addMountNote(s, v, "starts with the image's files; if the image has no sh and cp, its init container fails, and you must remove populate")
	}
}

// needsMountAt reports whether the container's own file system cannot stand in for an anonymous volume.
func (s *service) needsMountAt(v types.ServiceVolumeConfig) bool {
	isCovered := slices.ContainsFunc(s.Volumes, func(outer types.ServiceVolumeConfig) bool {
		b := s.binds[outer.Target]
		isMounted := b.isData || len(b.files) > 0 || (!isBindMount(outer) && outer.Source != "")
		return isMounted && isBelow(v, outer)
	})
	return s.ReadOnly || isCopyDisabled(v) || isCovered
}

// isBelow reports whether the target of a mount is inside the target of another mount.
func isBelow(v, outer types.ServiceVolumeConfig) bool {
	_, isInside := cutDir(v.Target, outer.Target)
	return isInside && v.Target != outer.Target
}

// sharesVolume reports whether two services mount the same named volume.
func (s *service) sharesVolume(other *service) bool {
	return slices.ContainsFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool {
		isSame := func(o types.ServiceVolumeConfig) bool { return o.Type == v.Type && o.Source == v.Source }
		return v.Type == types.VolumeTypeVolume && v.Source != "" && slices.ContainsFunc(other.Volumes, isSame)
	})
}

// stopBeforeUpdate keeps two versions of a server from sharing its files.
func (s *service) stopBeforeUpdate() {
	if !s.isJob {
		s.spec.Set(source.NewString("Recreate"), "documents", "deployment", "spec", "strategy", "type")
	}
}

func (c *converter) addClaim(s *service, name string) {
	spec := source.NewStruct().Set(source.NewString(name), "name").Set(source.NewString(claimSize), "size")
	c.data = append(c.data, &source.Unit{Definition: "#Claim", Spec: spec, Owner: s.unit})
}

// nameObject returns the name of the object for a volume, config or secret.
func (c *converter) nameObject(section, key string) (name string, isNew bool) {
	if name = c.objects[section+"."+key]; name == "" {
		name, isNew = c.reserveName(section, key), true
		c.objects[section+"."+key] = name
	}
	return name, isNew
}

// convertVolume returns the name of a volume's claim, which goes to its first user's file.
func (c *converter) convertVolume(s *service, key string) string {
	name, isNew := c.nameObject("volumes", key)
	if isNew {
		c.addClaim(s, name)
		report := c.addNote
		if c.project.Volumes[key].External {
			report = c.addMissing
		}
		report([]string{"volumes", key}, "becomes a new claim of %s; its data is not copied", claimSize)
	}
	return name
}

// convertFile returns the name of the ConfigMap or Secret for a config or secret.
func (c *converter) convertFile(s *service, section, key string, file types.FileObjectConfig) (name string, _ error) {
	name, isNew := c.nameObject(section, key)
	kind, at, content := map[string]string{"configs": "ConfigMap", "secrets": "Secret"}[section], []string{section, key}, file.Content
	switch {
	case !isNew:
		return name, nil
	case bool(file.External):
		c.addMissing(at, "is external: create the %s %s with the key %s", kind, name, fileKey)
		return name, nil
	case file.File != "":
		if _, err := c.tree.resolve(file.File); err != nil {
			c.addMissing(at, "%s %v: create the %s %s with the key %s", c.describePath(file.File), err, kind, name, fileKey)
			return name, nil
		}
		data, err := lang.ReadSourceFile(file.File)
		if err != nil {
			return "", c.newError(at, "cannot read "+file.File+": "+err.Error(), "create the file, or correct its name")
		}
		content = string(data)
	case file.Environment != "":
		var ok bool
		if content, ok = c.project.Environment[file.Environment]; !ok {
			return "", c.newError(at, "the variable "+file.Environment+" is not defined", "set it in .env or with --var "+file.Environment+"=VALUE")
		}
	}
	data := source.NewStruct().Set(source.NewString(content), fileKey)
	switch {
	case !utf8.ValidString(content):
		data.Set(source.NewString(base64.StdEncoding.EncodeToString([]byte(content))), fileKey)
		c.addDocument(kind, name, map[string]string{"ConfigMap": "binaryData", "Secret": "data"}[kind], data)
	case kind == "Secret":
		c.addDocument(kind, name, "stringData", data)
	default:
		spec := source.NewStruct().Set(source.NewString(name), "name").Set(data, "data")
		c.data = append(c.data, &source.Unit{Definition: "#Config", Spec: spec, Owner: s.unit})
	}
	return name, nil
}
