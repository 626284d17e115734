package render

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
)

// whole checks what concerns several parts of a project file.
func (r *projectReader) whole() {
	for _, image := range r.p.Images {
		if _, isGiven := r.p.Inputs[image.Input()]; isGiven {
			r.fail(image.Pos, ".images."+image.Name, "input "+image.Input()+" is given under inputs as well", "remove one of the two")
		}
	}
	r.checkUnitEnvironments()
	if len(r.p.Units) > 0 && r.p.Entry != "." {
		r.fail(r.p.Units[0].Pos, ".units", "cannot be combined with a top-level entry", "move the entry to a unit of its own")
	}
}

// checkUnitEnvironments reports the values and patches for environments that do not exist.
func (r *projectReader) checkUnitEnvironments() {
	known := r.p.EnvironmentNames()
	for _, key := range r.environmentKeys {
		if !slices.Contains(known, key.name) {
			d := diag.From(unknown("environment", key.name, known))[0]
			r.fail(key.pos, key.at, d.Message, d.Hint)
		}
	}
}

// environmentKey is the name of an environment as a key inside a unit.
type environmentKey struct {
	name, at string
	pos      diag.Position
}

// readByEnvironment is fields for a mapping whose keys must name environments.
func (r *projectReader) readByEnvironment(n *yaml.Node, at string, each func(name string, v *yaml.Node)) {
	r.fields(n, at, nil, func(name string, v *yaml.Node) {
		pairs := resolved(n).Content
		key := pairs[slices.Index(pairs, v)-1]
		r.environmentKeys = append(r.environmentKeys, environmentKey{name: name, at: at + "." + name, pos: nodePos(key)})
		each(name, v)
	})
}

func (r *projectReader) unit(name string, n *yaml.Node) {
	at := ".units." + name
	u := Unit{Name: name, Pos: nodePos(n)}
	if !projectName.MatchString(name) {
		r.fail(nodePos(n), at, "a unit name must consist of lower-case letters, digits and '-'", "")
		return
	}
	if resolved(n).Kind == yaml.ScalarNode {
		u.Entry = r.path(n, at)
		r.p.Units = append(r.p.Units, u)
		return
	}

	var chart lang.RemoteChart
	r.fields(n, at, []string{"entry", "chart", "namespace", "inputs", "helm", "patches", "environments"}, func(key string, v *yaml.Node) {
		switch key {
		case "chart":
			chart = r.readRemoteChart(v, at+".chart")
		case "patches":
			u.Patches = r.readPatches(v, at+".patches", []string{"units", name, "patches"})
		case "environments":
			r.readUnitEnvironments(&u, v, at+".environments")
		case "helm":
			r.readHelm(&u, v, at+".helm")
		case "entry":
			u.Entry = r.path(v, at+".entry")
		case "namespace":
			u.Namespace = r.name(v, at+".namespace")
		case "inputs":
			u.Inputs, u.InputPos, u.Code = r.inputs(v, at+".inputs")
		}
	})

	if chart != (lang.RemoteChart{}) {
		r.useRemoteChart(&u, chart, at)
	}
	if u.Entry == "" && len(r.errs) == 0 {
		r.fail(nodePos(n), at, "entry is required", "add entry: with a file or directory, or chart: with a chart in a repository")
	}
	if _, err := path.Match(u.Entry, ""); err != nil {
		r.fail(nodePos(n), at+".entry", fmt.Sprintf("invalid pattern %q", u.Entry), "patterns support *, ? and [a-z]")
	}
	r.p.Units = append(r.p.Units, u)
}

func (r *projectReader) environment(name string, n *yaml.Node) {
	at := ".environments." + name
	e := Environment{Name: name, Pos: nodePos(n)}
	if !projectName.MatchString(name) || name == allEnvironments {
		r.fail(nodePos(n), at, "an environment name must consist of lower-case letters, digits and '-', and must not be \"all\"", "")
		return
	}
	if resolved(n).Tag != "!!null" {
		r.fields(n, at, []string{"namespace", "inputs", "units", "target", "context", "server", "registry", "platform", "kubernetes", "kubeVersion", "providers", "protectData", "protectAvailability", "copies"}, func(key string, v *yaml.Node) {
			switch key {
			case "kubeVersion":
				e.KubeVersion = r.readKubeVersion(v, at+".kubeVersion")
			case "providers":
				e.Providers = r.readProviders(v, at+".providers")
			case "protectData":
				e.Protection.Data = new(r.readBool(v, at+".protectData"))
			case "protectAvailability":
				e.Protection.Availability = new(r.readBool(v, at+".protectAvailability"))
			case "copies":
				e.Copies = r.readCopies(v, at+".copies")
			case "target":
				e.Target = r.readTarget(v, at+".target")
			case "context":
				e.Context = r.readNonEmpty(v, at+".context")
			case "kubernetes":
				e.Kubernetes = r.readKubernetes(v, at+".kubernetes")
			case "registry":
				e.Registry = r.readRegistry(v, at+".registry")
			case "platform":
				e.Platform = r.readPlatform(v, at+".platform")
			case "server":
				e.Server = r.readServer(v, at+".server")
			case "namespace":
				e.Namespace = r.name(v, at+".namespace")
			case "inputs":
				e.Inputs, e.InputPos, e.Code = r.inputs(v, at+".inputs")
			case "units":
				for i, item := range r.items(v, at+".units") {
					e.Units = append(e.Units, r.text(item, fmt.Sprintf("%s.units[%d]", at, i)))
				}
			}
		})
	}
	r.p.Environments = append(r.p.Environments, e)
}

func (r *projectReader) limits(n *yaml.Node) {
	r.fields(n, ".limits", []string{"time", "memory", "stack"}, func(key string, v *yaml.Node) {
		text := r.text(v, ".limits."+key)
		var err error
		switch key {
		case "time":
			r.p.Limits.Time, err = ParseTime(text)
		case "memory":
			r.p.Limits.Memory, err = ParseSize(text)
		case "stack":
			r.p.Limits.Stack, err = ParseStack(text)
		}
		if err != nil {
			r.fail(nodePos(v), ".limits."+key, err.Error(), "such as time: 30s, memory: 1GiB, stack: 1000")
		}
	})
}

// ParseTime reads a time such as 30s.
func ParseTime(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err == nil && d <= 0 {
		err = fmt.Errorf("%q is not positive", text)
	}
	return d, err
}

// maxStack bounds what a stack limit may be: more would not fit into memory.
const maxStack = 100_000

// ParseStack reads a number of calls.
func ParseStack(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > maxStack {
		return 0, fmt.Errorf("invalid stack depth %q: must be between 1 and %d", text, maxStack)
	}
	return n, nil
}

// ParseSize reads a number of bytes such as 512MiB, 2GiB or 1000000.
func ParseSize(text string) (int64, error) {
	digits, shift := text, 0
	for unit, bits := range map[string]int{"KiB": 10, "MiB": 20, "GiB": 30} {
		if d, ok := strings.CutSuffix(text, unit); ok {
			digits, shift = d, bits
		}
	}
	n, err := strconv.ParseInt(strings.TrimSpace(digits), 10, 64)
	if err != nil || n <= 0 || n > 1<<40>>shift {
		return 0, fmt.Errorf("invalid size %q: must be a whole number of bytes, KiB, MiB or GiB", text)
	}
	return n << shift, nil
}

// inputs reads inputs by name: text, or {code: EXPRESSION} of Jsonnet.
func (r *projectReader) inputs(n *yaml.Node, at string) (inputs map[string]string, pos map[string]diag.Position, code []string) {
	inputs, pos = map[string]string{}, map[string]diag.Position{}
	r.fields(n, at, nil, func(key string, v *yaml.Node) {
		at := at + "." + key
		pos[key] = nodePos(v)
		if resolved(v).Kind != yaml.MappingNode {
			inputs[key] = r.text(v, at)
			return
		}
		r.fields(v, at, []string{"code"}, func(_ string, v *yaml.Node) {
			inputs[key], code = r.text(v, at+".code"), append(code, key)
		})
		if _, ok := inputs[key]; !ok {
			r.fail(nodePos(v), at, "has no value", "use a string, or code: with a Jsonnet expression")
		}
	})
	return inputs, pos, code
}

func (r *projectReader) items(n *yaml.Node, at string) []*yaml.Node {
	n = resolved(n)
	if n.Kind != yaml.SequenceNode {
		r.fail(nodePos(n), at, "must be a list", "")
		return nil
	}
	return n.Content
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// isProgram reports whether a match of a unit's pattern is a unit: a directory
// or a file in one of the languages. Files of tests, and directories of what
// they compare with, are none.
func isProgram(name string, isDir bool) bool {
	if strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") {
		return false
	}
	if isDir {
		return !strings.HasSuffix(name, lang.SnapshotsSuffix) && name != "testdata"
	}
	base := strings.TrimSuffix(name, path.Ext(name))
	if strings.HasSuffix(base, "_test") || name == ProjectFile {
		return false
	}
	_, err := detectFile(name)
	return err == nil
}
