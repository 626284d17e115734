package compose

import (
	"cmp"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/writ-dev/writ/render/importer/internal/source"
)

// The constructors return nil, which sets nothing, for a zero value.

func newOptionalString(s string) *source.Node {
	if s == "" {
		return nil
	}
	return source.NewString(s)
}

func newOptionalInt(n int) *source.Node {
	if n == 0 {
		return nil
	}
	return source.NewInt(n)
}

func newFlag(b bool) *source.Node {
	if !b {
		return nil
	}
	return source.NewBool(true)
}

func newBytes(n types.UnitBytes) *source.Node {
	if n <= 0 {
		return nil
	}
	return source.NewString(resource.NewQuantity(int64(n), resource.BinarySI).String())
}

func newCPUs(n float32) *source.Node {
	if n <= 0 {
		return nil
	}
	return source.NewString(resource.NewMilliQuantity(int64(math.Round(float64(n)*1000)), resource.DecimalSI).String())
}

func newSeconds(d *types.Duration) *source.Node {
	if d == nil {
		return nil
	}
	return source.NewInt(int(math.Ceil(time.Duration(*d).Seconds())))
}

func (c *converter) convertService(s *service) error {
	c.convertImage(s)
	s.unit.Definition = "#App"
	if s.isJob {
		s.unit.Definition = "#Job"
		c.convertHook(s)
		if len(s.ports) > 0 || s.HealthCheck != nil || s.GetScale() != 1 {
			c.addNote(s.key(), "is a Job, which has no ports, healthcheck or replicas")
		}
	}
	if !s.isJob && s.GetScale() != 1 {
		s.spec.Set(source.NewInt(s.GetScale()), "replicas")
	}
	s.spec.Set(newArguments(s.Entrypoint), "command").Set(newArguments(s.Command), "args")
	if s.Entrypoint != nil && len(s.Entrypoint) == 0 { // the command is the whole program
		if s.spec.Set(s.spec.Take("args"), "command"); len(s.Command) == 0 {
			c.addMissing(s.key("entrypoint"), "an empty one has no equivalent without a command")
		}
	}
	if !s.isJob {
		c.convertPorts(s)
	}
	c.convertEnvironment(s)
	if err := c.convertMounts(s); err != nil {
		return err
	}
	convertResources(s)
	if !s.isJob {
		convertHealthcheck(s)
	}
	c.convertDependencies(s)
	c.checkJobOrder(s)
	c.convertProcess(s)
	s.spec.Order("name", "image", "replicas", "command", "args", "aliases", "allPorts", "ports", "env", "mounts", "resources", "probes", "dependencies", "securityContext")
	return nil
}

func (c *converter) convertImage(s *service) {
	if s.build != nil {
		s.spec.Set(source.NewExpression(source.NewString(s.build.name), s.build.formatInput()), "image")
		return
	}

	image := c.nameImage(s)
	s.spec.Set(source.NewString(image), "image")
	policy := map[string]string{types.PullPolicyAlways: "Always", types.PullPolicyNever: "Never"}[s.PullPolicy]
	if s.Build != nil { // convertBuilds has reported it
		policy = cmp.Or(policy, "IfNotPresent")
	} else if s.Image == "" {
		c.addMissing(s.key(), "has no image; replace %s", image)
	}
	if policy == "" && !slices.Contains([]string{"", types.PullPolicyMissing, types.PullPolicyIfNotPresent}, s.PullPolicy) {
		c.addNote(s.key("pull_policy"), "%s has no equivalent", s.PullPolicy)
	}
	s.spec.Set(newOptionalString(policy), "container", "imagePullPolicy")
}

// escapeReferences keeps Kubernetes from expanding $(NAME) and $$.
func escapeReferences(text string) string {
	if strings.Contains(text, "$(") || strings.Contains(text, "$$") {
		return strings.ReplaceAll(text, "$", "$$")
	}
	return text
}

func newArguments(arguments []string) *source.Node {
	var escaped []string
	for _, text := range arguments {
		escaped = append(escaped, escapeReferences(text))
	}
	return source.NewStrings(escaped)
}

var (
	secretName  = regexp.MustCompile(`(?i)(PASSWORD|PASSWD|PASSPHRASE|SECRET|TOKEN|CREDENTIALS?|(^|_)(PASS|PWD?|KEY|APIKEY))($|_)`)
	authName    = regexp.MustCompile(`(?i)(^|_)AUTH(ORIZATION)?$`)
	authMode    = regexp.MustCompile(`(?i)^(true|false|yes|no|on|off|0|1|none|plain|login|basic|(en|dis)abled)$`)
	secretValue = regexp.MustCompile(`(?i)://[^/\s]*:[^/\s]+@|\w:[^/\s]+@(tcp|unix)\(|\b(password|pwd)=`)
	// passwordOption matches the options of common programs that give a literal password.
	passwordOption = regexp.MustCompile(`(--(requirepass|pass|password)[ =]|(PASSWORD|_PWD|_AUTH)=|\b(mysql|mariadb)\S* (.* )?-p|` +
		`\b(redis|valkey)-cli (.* )?-a |\bmongo(sh)? (.* )?-p |\bcurl (.* )?(-u|--user) \S+:|Authorization: \w+ )["']?[^\s"'$]`)
	validKey = regexp.MustCompile(`^[-._a-zA-Z0-9]+$`)
)

func isSecretVariable(name, value string) bool {
	if value == "" {
		return false
	}
	if authName.MatchString(name) && !authMode.MatchString(value) {
		return true
	}
	return secretValue.MatchString(value) || secretName.MatchString(name) && !strings.HasSuffix(name, "_FILE")
}

// convertEnvironment moves the variables that look like credentials to a Secret.
func (c *converter) convertEnvironment(s *service) {
	secret, data := "", source.NewStruct()
	for _, name := range slices.Sorted(maps.Keys(s.Environment)) {
		switch value := s.Environment[name]; {
		case value == nil:
			c.addNote(s.key("environment", name), "left unset, because the environment is not read; pass --var %s=VALUE", name)
		case validKey.MatchString(name) && isSecretVariable(name, *value):
			if secret == "" {
				secret = c.reserveName("secrets", s.app+"-env")
			}
			data.Set(source.NewString(*value), name)
			s.spec.Set(source.NewStruct().Set(source.NewString(secret), "name").Set(source.NewString(name), "key"), "env", name, "secret")
		default:
			s.spec.Set(source.NewString(escapeReferences(*value)), "env", name)
		}
	}
	if secret != "" {
		c.addDocument("Secret", secret, "stringData", data)
	}

	c.reportPassword(s, "command", slices.Concat(s.Entrypoint, s.Command))
	if h := s.HealthCheck; h != nil && !h.Disable {
		c.reportPassword(s, "healthcheck", h.Test)
	}
}

// reportPassword adds a note if the command under a key of a service seems to have a password.
func (c *converter) reportPassword(s *service, key string, command []string) {
	line := strings.Join(command, " ")
	if secretValue.MatchString(line) || passwordOption.MatchString(line) {
		c.addNote(s.key(key), "has a password, which stays in the app's file; move it to a Secret")
	}
}

func (c *converter) addDocument(kind, name, field string, data *source.Node) *source.Node {
	d := source.NewStruct().Set(source.NewString("v1"), "apiVersion").Set(source.NewString(kind), "kind")
	c.Project.Documents = append(c.Project.Documents, d.Set(source.NewString(name), "metadata", "name").Set(data, field))
	return d
}

func convertResources(s *service) {
	set := func(field string, r *types.Resource) {
		if r != nil {
			s.spec.Set(newCPUs(r.NanoCPUs.Value()), "resources", field, "cpu").Set(newBytes(r.MemoryBytes), "resources", field, "memory")
		}
	}
	set("requests", &types.Resource{MemoryBytes: s.MemReservation})
	set("limits", &types.Resource{NanoCPUs: types.NanoCPUs(s.CPUS), MemoryBytes: s.MemLimit})
	if s.Deploy != nil {
		set("requests", s.Deploy.Resources.Reservations)
		set("limits", s.Deploy.Resources.Limits)
	}
}

// convertHealthcheck makes a readiness probe: Compose does not restart unhealthy containers.
func convertHealthcheck(s *service) {
	h := s.HealthCheck
	if h == nil || h.Disable || len(h.Test) < 2 {
		return
	}
	command := h.Test[1:]
	if h.Test[0] == "CMD-SHELL" {
		command = []string{"/bin/sh", "-c", strings.Join(command, " ")}
	}
	probe := source.NewStruct().Set(source.NewStrings(command), "exec", "command").Set(newSeconds(h.Interval), "period")
	probe.Set(cmp.Or(newSeconds(h.Timeout), source.NewInt(30)), "timeout") // Compose's default
	if h.Retries != nil {
		probe.Set(newOptionalInt(int(min(*h.Retries, math.MaxInt32))), "failures")
	}
	s.spec.Set(probe, "probes")
}

// convertProcess maps the settings of the process and its container.
func (c *converter) convertProcess(s *service) {
	for i, id := range strings.SplitN(s.User, ":", 2) {
		if n, err := strconv.Atoi(strings.Replace(id, "root", "0", 1)); err == nil {
			s.spec.Set(source.NewInt(n), "securityContext", []string{"runAsUser", "runAsGroup"}[i])
		} else if id != "" {
			c.addMissing(s.key("user"), "the name %s has no equivalent; set its number in securityContext", id)
		}
	}
	s.spec.Set(newFlag(s.ReadOnly), "securityContext", "readOnlyRootFilesystem").Set(newFlag(s.Privileged), "securityContext", "privileged")
	s.spec.Set(newCapabilities(s.CapAdd), "securityContext", "capabilities", "add").Set(newCapabilities(s.CapDrop), "securityContext", "capabilities", "drop")
	s.spec.Set(cmp.Or(newSeconds(s.StopGracePeriod), source.NewInt(10)), "gracePeriod") // Compose's default
	s.spec.Set(newOptionalString(s.WorkingDir), "container", "workingDir")
	s.spec.Set(newFlag(s.Tty), "container", "tty").Set(newFlag(s.StdinOpen), "container", "stdin")
	// Kubernetes would set variables such as REDIS_PORT=tcp://..., which programs misread.
	s.spec.Set(source.NewBool(false), "pod", "enableServiceLinks")
	if !s.isJob && s.GetScale() == 1 { // the pod resolves its own name before it is ready
		s.spec.Set(source.NewString(s.app), "pod", "hostname")
	}
	if !s.isJob && !slices.Contains([]string{"", types.RestartPolicyAlways, types.RestartPolicyUnlessStopped}, s.Restart) {
		report := c.addNote
		if len(s.ports) == 0 && s.Restart == types.RestartPolicyNo { // likely a task, which would run again and again
			report = c.addMissing
		}
		report(s.key("restart"), "%s has no equivalent: an app always restarts; for a task, use app.#Job", s.Restart)
	}
	if h := s.HealthCheck; h != nil && !h.Disable && len(h.Test) == 0 {
		c.addNote(s.key("healthcheck"), "has no equivalent without a test: the image's own is not run")
	}
	if len(s.Labels) > 0 {
		c.addNote(s.key("labels"), "have no equivalent: %s", strings.Join(slices.Sorted(maps.Keys(s.Labels)), ", "))
	}
}

func newCapabilities(names []string) *source.Node {
	var short []string
	for _, name := range names {
		short = append(short, strings.TrimPrefix(strings.ToUpper(name), "CAP_"))
	}
	return source.NewStrings(short)
}
