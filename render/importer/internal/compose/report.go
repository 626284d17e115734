package compose

import (
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
)

// convertedKeys are the keys that the conversion handles or reports itself, with all below
// them. A * is any name or list item. Every other key is reported, also one that a later
// version of Compose adds.
var convertedKeys = strings.Fields(`
	name
	services.*.build.context services.*.build.dockerfile services.*.build.dockerfile_inline
	services.*.build.target services.*.build.args
	services.*.image services.*.profiles services.*.command services.*.entrypoint
	services.*.environment services.*.env_file services.*.working_dir services.*.user services.*.tty
	services.*.stdin_open services.*.read_only services.*.privileged services.*.cap_add services.*.cap_drop
	services.*.stop_grace_period services.*.restart services.*.scale services.*.pull_policy
	services.*.cpus services.*.mem_limit services.*.mem_reservation services.*.hostname
	services.*.container_name services.*.links services.*.expose services.*.tmpfs services.*.labels services.*.label_file
	services.*.networks.*.aliases services.*.network_mode
	services.*.depends_on.*.condition services.*.depends_on.*.required
	services.*.ports.*.target services.*.ports.*.published services.*.ports.*.protocol services.*.ports.*.host_ip
	services.*.ports.*.mode services.*.ports.*.name services.*.ports.*.app_protocol
	services.*.healthcheck.test services.*.healthcheck.interval services.*.healthcheck.timeout
	services.*.healthcheck.retries services.*.healthcheck.disable
	services.*.deploy.replicas
	services.*.deploy.resources.*.cpus services.*.deploy.resources.*.memory
	services.*.volumes.*.type services.*.volumes.*.source services.*.volumes.*.target services.*.volumes.*.read_only
	services.*.volumes.*.bind services.*.volumes.*.volume.subpath services.*.volumes.*.volume.nocopy services.*.volumes.*.tmpfs.size
	services.*.configs.*.source services.*.configs.*.target services.*.secrets.*.source services.*.secrets.*.target
	networks.*.name networks.*.internal networks.*.external volumes.*.name volumes.*.external
	configs.*.name configs.*.file configs.*.content configs.*.environment configs.*.external
	secrets.*.name secrets.*.file secrets.*.content secrets.*.environment secrets.*.external
`)

// harmlessKey matches the keys without which a service still behaves the same. The loss
// of any other one makes the project incomplete.
var harmlessKey = regexp.MustCompile(`^services\..+\.(` +
	`logging|develop|attach|annotations|init|cpu_shares|oom_score_adj|memswap_limit|mem_swappiness|` +
	`healthcheck\.start_(period|interval)|depends_on\..+\.restart|volumes\.\d+\.consistency|` +
	`deploy\.(labels|update_config|rollback_config|restart_policy)|` +
	`build\.(tags|labels|cache_from|cache_to|no_cache|pull|provenance|sbom))$|` +
	`^networks\.|^(volumes|configs|secrets)\..+\.labels$|^volumes\..+\.driver$`)

// reportUnconverted notes every key of the project that is not in convertedKeys.
func (c *converter) reportUnconverted() error {
	data, err := json.Marshal(c.project)
	if err != nil {
		return err
	}
	v, err := lang.ParseJSON(c.files[0], data)
	if err == nil {
		c.reportValue(v, nil, convertedKeys)
	}
	return err
}

// reportValue takes the patterns that are left below path.
func (c *converter) reportValue(v lang.Value, path, patterns []string) {
	children := v.Fields
	for i, item := range v.Items {
		children = append(children, lang.Field{Name: fmt.Sprint(i), Value: item})
	}
	for _, f := range children {
		var below []string
		for _, p := range patterns {
			if first, rest, _ := strings.Cut(p, "."); first == "*" || first == f.Name {
				below = append(below, rest)
			}
		}
		switch at := append(slices.Clip(path), f.Name); {
		case slices.Contains(below, "") || isEmpty(f.Value) || strings.HasPrefix(f.Name, "x-") && len(below) == 0:
		case len(below) == 0 && c.isImpliedByLink(at):
		case len(below) == 0 && harmlessKey.MatchString(strings.Join(at, ".")):
			c.addNote(at, "has no equivalent")
		case len(below) == 0:
			c.addMissing(at, "has no equivalent")
		default:
			c.reportValue(f.Value, at, below)
		}
	}
}

// isImpliedByLink reports whether compose-go added a key for an entry of links.
func (c *converter) isImpliedByLink(key []string) bool {
	return len(key) == 5 && key[2] == "depends_on" && key[4] == "restart" &&
		slices.ContainsFunc(c.project.Services[key[1]].Links, func(link string) bool { return strings.HasPrefix(link+":", key[3]+":") })
}

func isEmpty(v lang.Value) bool {
	return v.Kind == lang.Null || v.Kind >= lang.List && len(v.Items) == 0 && !slices.ContainsFunc(v.Fields, func(f lang.Field) bool { return !isEmpty(f.Value) })
}

// addNote reports a key with its file and line.
func (c *converter) addNote(key []string, format string, args ...any) {
	c.Notes = append(c.Notes, fmt.Sprintf("%s: %s: %s", c.locateKey(key), strings.Join(key, "."), fmt.Sprintf(format, args...)))
}

// addMissing is addNote for something that a service needs.
func (c *converter) addMissing(key []string, format string, args ...any) {
	c.addNote(key, format, args...)
	c.Missing = append(c.Missing, c.Notes[len(c.Notes)-1])
}

// addMountNote reports an entry of a service's volumes with its file and line.
func (c *converter) addMountNote(s *service, v types.ServiceVolumeConfig, format string, args ...any) {
	position := c.locateKey(s.key("volumes", v.Target))
	c.Notes = append(c.Notes, fmt.Sprintf("%s: services.%s.volumes: the mount at %s: %s", position, s.Name, v.Target, fmt.Sprintf(format, args...)))
}

func (c *converter) addMountMissing(s *service, v types.ServiceVolumeConfig, format string, args ...any) {
	c.addMountNote(s, v, format, args...)
	c.Missing = append(c.Missing, c.Notes[len(c.Notes)-1])
}

// findMount returns the entry of a list of volumes that has a target, as a field.
func findMount(list lang.Value, target string) []lang.Field {
	for _, item := range list.Items {
		parts := strings.Split(item.Text, ":")
		candidates := append(parts[min(1, len(parts)-1):], item.Get("target").Text)
		if slices.ContainsFunc(candidates, func(name string) bool { return path.Clean(name) == path.Clean(target) }) {
			return []lang.Field{{Name: target, Pos: item.Pos}}
		}
	}
	return nil
}

func (c *converter) newError(key []string, message, hint string) error {
	return diag.List{{Code: code, Pos: c.locateKey(key), Message: strings.Join(key, ".") + ": " + message, Hint: hint}}
}

// locateKey finds the last file that has the most of a key's path.
func (c *converter) locateKey(key []string) diag.Position {
	if c.parsed == nil {
		for _, name := range c.files {
			data, _ := readFile(name)
			// Compose's own tags would be errors. Without a value, positions are less exact.
			values, _ := yaml.Parse(name, []byte(strings.NewReplacer("!reset", "      ", "!override", "         ").Replace(string(data))))
			c.parsed = append(c.parsed, values...)
		}
	}
	best, depth := diag.Position{File: c.files[0]}, 1
	for _, v := range c.parsed {
		for i, name := range key {
			if v.Kind == lang.List {
				v.Fields = findMount(v, name)
			}
			j := slices.IndexFunc(v.Fields, func(f lang.Field) bool { return f.Name == name })
			if j < 0 {
				break
			}
			if i+1 >= depth {
				best, depth = v.Fields[j].Pos, i+1
			}
			v = v.Fields[j].Value
		}
	}
	return best
}

func (c *converter) locateVariable(name string) diag.Position {
	name = regexp.QuoteMeta(name)
	return c.locateText(`(^|[^$])\$(` + name + `\b|\{` + name + `\})`)
}

// locateText finds the first line of the project's files that matches a pattern.
func (c *converter) locateText(pattern string) diag.Position {
	names, re := slices.Concat(c.files, c.envFiles), regexp.MustCompile(pattern)
	if c.project != nil {
		for _, service := range c.project.ServiceNames() {
			for _, f := range c.project.Services[service].EnvFiles {
				names = append(names, f.Path)
			}
		}
	}
	for _, name := range names {
		data, _ := readFile(name) // an optional file may be absent
		for i, line := range strings.Split(string(data), "\n") {
			if at := re.FindStringIndex(line); at != nil && !strings.HasPrefix(strings.TrimSpace(line), "#") {
				return diag.Position{File: name, Line: i + 1, Column: at[0] + 1}
			}
		}
	}
	return diag.Position{File: c.files[0]}
}
