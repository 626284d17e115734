package compose

import (
	"bytes"
	"encoding/base64"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/writ-dev/writ/render/importer/internal/source"
)

const executableMode = 0o755

var (
	// credentialFile is the part of secretFile that matches no source code.
	credentialFile = regexp.MustCompile(`(?i)(^|/)(\.env(\..*)?|\.netrc|\.npmrc|\.pgpass|\.?htpasswd|id_(rsa|dsa|ecdsa|ed25519)|kubeconfig)$|` +
		`\.(key|p12|pfx|jks|keystore|keytab|env)$`)
	secretFile = regexp.MustCompile(credentialFile.String() + `|(^|[-_./])(secrets?|credentials?|passwords?|passwd|tokens?)($|[-_./])`)
	// secretContent matches private keys, URLs with a password, and settings that give a
	// credential a literal value.
	secretContent = regexp.MustCompile(`(?im)PRIVATE KEY-----|://[^/\s:]*:[^/\s$]+@|` +
		`(password|passwd|secret|token|(api|secret|access)_?key)["']?[ \t]*[:=][ \t]*["']?[^\s"'$<{]|` +
		`^[ \t]*(requirepass|masterauth)[ \t]|(password|identified by)[ \t]+'`)
	invalidInKey = regexp.MustCompile(`[^-._a-zA-Z0-9]+|\.\.+`)
)

// fileObject is a ConfigMap or Secret with files of a bind mount.
type fileObject struct {
	// field is configMap or secret.
	field, name string
	// keys has the key of each of files.
	keys  []string
	files []hostFile
}

// mountFiles mounts the files of a bind mount under the volume name given.
func (c *converter) mountFiles(s *service, v types.ServiceVolumeConfig, name string) {
	b := s.binds[v.Target]
	objects := c.storeFiles(s, b)

	var subPath *source.Node
	if b.isFile {
		subPath = source.NewString(objects[0].files[0].path)
	}
	if len(objects) == 1 && !objects[0].needsItems() {
		mount := source.NewStruct().Set(source.NewString(v.Target), "path")
		mount.Set(source.NewString(objects[0].name), objects[0].field)
		s.spec.Set(mount.Set(subPath, "subPath"), "mounts", name)
		return
	}

	// The library's mounts have no option for paths and modes.
	volume := source.NewStruct().Set(source.NewString(name), "name")
	for _, o := range objects {
		projection := source.NewStruct().Set(source.NewString(o.name), "name").Set(o.listItems(), "items")
		volume.Append(source.NewStruct().Set(projection, o.field), "projected", "sources")
	}
	s.spec.Append(volume, "pod", "volumes")

	mount := source.NewStruct().Set(source.NewString(name), "name").Set(source.NewString(v.Target), "mountPath")
	mount.Set(subPath, "subPath").Set(source.NewBool(true), "readOnly")
	s.spec.Append(mount, "container", "volumeMounts")
}

// storeFiles returns the objects with the files of b. Mounts of one path share them.
func (c *converter) storeFiles(s *service, b bind) []fileObject {
	if objects, isStored := c.stored[b.source]; isStored {
		return objects
	}

	config := fileObject{field: "configMap"}
	secret := fileObject{field: "secret"}
	for _, f := range b.files {
		if secretFile.MatchString(path.Join(filepath.Base(b.source), f.path)) || secretContent.Match(f.data) {
			secret.add(f)
		} else {
			config.add(f)
		}
	}

	name := s.app + "-" + filepath.Base(b.source)
	if len(config.files) > 0 {
		config.name = c.reserveName("configs", name)
		text, binary := config.encode()
		spec := source.NewStruct().Set(source.NewString(config.name), "name").Set(text, "data")
		spec.Set(binary, "documents", "configMap", "binaryData")
		c.data = append(c.data, &source.Unit{Definition: "#Config", Spec: spec, Owner: s.unit})
		c.stored[b.source] = append(c.stored[b.source], config)
	}
	if len(secret.files) > 0 {
		secret.name = c.reserveName("secrets", name)
		text, binary := secret.encode()
		c.addDocument("Secret", secret.name, "stringData", text).Set(binary, "data")
		c.stored[b.source] = append(c.stored[b.source], secret)
	}
	return c.stored[b.source]
}

func (o *fileObject) add(f hostFile) {
	taken := source.Names{}
	for _, key := range o.keys {
		taken[key] = true
	}

	key := invalidInKey.ReplaceAllString(f.path, "_")
	o.keys = append(o.keys, taken.Reserve(key[:min(len(key), 240)]))
	o.files = append(o.files, f)
}

// encode returns the text files by key, and the others in base64. Either may be nil.
func (o *fileObject) encode() (text, binary *source.Node) {
	all := source.NewStruct()
	for i, f := range o.files {
		if isText(f.data) {
			all.Set(source.NewString(string(f.data)), "text", o.keys[i])
		} else {
			all.Set(source.NewString(base64.StdEncoding.EncodeToString(f.data)), "binary", o.keys[i])
		}
	}
	return all.Get("text"), all.Get("binary")
}

func isText(data []byte) bool {
	return utf8.Valid(data) && !bytes.ContainsAny(data, "\x00\ufeff")
}

// needsItems reports whether the keys alone would give other paths or modes.
func (o *fileObject) needsItems() bool {
	for i, f := range o.files {
		if f.isExecutable || f.path != o.keys[i] {
			return true
		}
	}
	return false
}

func (o *fileObject) listItems() *source.Node {
	holder := source.NewStruct()
	for i, f := range o.files {
		item := source.NewStruct().Set(source.NewString(o.keys[i]), "key").Set(source.NewString(f.path), "path")
		if f.isExecutable {
			item.Set(source.NewExpression(source.NewInt(executableMode), "0o755"), "mode")
		}
		holder.Append(item, "items")
	}
	return holder.Get("items")
}

// claimDirectory returns the name of the claim for a data directory. Mounts of one path share it.
func (c *converter) claimDirectory(s *service, v types.ServiceVolumeConfig) string {
	dir := s.binds[v.Target].source
	if name := c.objects["binds."+dir]; name != "" {
		return name
	}

	name := c.reserveName("volumes", s.app+"-"+filepath.Base(dir))
	c.objects["binds."+dir] = name
	c.addClaim(s, name)
	c.addMountNote(s, v, "%s becomes the empty claim %s of %s", c.describePath(v.Source), name, claimSize)
	return name
}

// listMountedLines returns the lines of a service's mounted text files, without comments.
func (s *service) listMountedLines() (lines []string) {
	for _, v := range s.Volumes {
		for _, f := range s.binds[v.Target].files {
			if isText(f.data) {
				lines = slices.AppendSeq(lines, strings.Lines(commentLine.ReplaceAllString(string(f.data), "")))
			}
		}
	}
	return lines
}
