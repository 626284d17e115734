package access

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/internal/blueprint"
	"github.com/writ-dev/writ/cluster/object"
)

// imageChoice selects the image of one instance, and checks it against the instance's data.
type imageChoice struct {
	declared *Declaration
	versions api.ClassVersions

	// field is nil until the Blueprint asks for the image.
	field  *blueprint.ImageField
	chosen string
}

// choose is blueprint.Values.Image.
func (c *imageChoice) choose(field blueprint.ImageField) string {
	c.field = &field

	switch spec := c.declared.Spec; {
	case spec.Image != "":
		c.chosen = spec.Image
	case spec.Version == "" || hasVersionTag(field.Default, spec.Version) || c.findFormat(field.Default) == spec.Version:
		c.chosen = field.Default
	default:
		c.chosen = c.formatVersionImage()
	}
	return c.chosen
}

func hasVersionTag(image, version string) bool {
	return regexp.MustCompile(`^[^@]*:` + regexp.QuoteMeta(version) + `([-.@][^/]*)?$`).MatchString(image)
}

func (c *imageChoice) formatVersionImage() string {
	return strings.ReplaceAll(c.versions.Image, "${version}", c.declared.Spec.Version)
}

// findFormat returns the version of an image's data format, or "" if it is unknown.
func (c *imageChoice) findFormat(image string) string {
	for _, text := range c.versions.Patterns {
		pattern, err := regexp.Compile(text)
		if err != nil {
			continue // admission reports it
		}
		if match := pattern.FindStringSubmatch(image); len(match) > 1 {
			return match[1]
		}
	}
	return ""
}

// validate reports a version or an image that would have no effect.
func (c *imageChoice) validate() []api.Problem {
	reject := func(field, hint, format string, args ...any) []api.Problem {
		return []api.Problem{{Code: api.CodeInstance, Path: ".spec." + field, Hint: hint, Message: fmt.Sprintf(format, args...)}}
	}

	spec := c.declared.Spec
	ofImage, ofVersion := c.findFormat(spec.Image), c.findFormat(c.formatVersionImage())
	switch {
	case spec.Version != "" && (c.field == nil || c.versions.Image == ""):
		return reject("version", "remove it", "class %s has no versions", spec.Class)
	case spec.Image != "" && c.field == nil:
		return reject("image", "remove it", "class %s does not let an instance choose its image", spec.Class)
	case ofImage != "" && ofVersion != "" && ofImage != ofVersion:
		return reject("version", "correct one of the two", "is %s, but the image %s has version %s", spec.Version, spec.Image, ofImage)
	}
	return nil
}

// guardData refuses an image that cannot open the data on the claims among objects, and
// records on each claim the format with which it began.
func (c *imageChoice) guardData(objects []object.Object, getLive GetterFunc) []api.Problem {
	if c.field == nil || len(c.versions.Patterns) == 0 {
		return nil
	}

	wanted := cmp.Or(c.findFormat(c.chosen), c.findFormat(c.formatVersionImage()))

	// Only a server that has become ready shows that the data has its format.
	running := ""
	if c.field.Live != "" && IsRolledOut(c.field.LiveObject) {
		running = c.findFormat(c.field.Live)
	}

	for i, claim := range objects {
		if !api.PersistentVolumeClaim.Is(claim) {
			continue
		}

		first := wanted
		if live, exists := getLive(claim.Key()); exists {
			first = cmp.Or(live.Meta().Annotations[api.AnnotationDataVersion], running)
		}
		if stored := cmp.Or(running, first); !c.canOpen(wanted, stored) {
			return c.rejectImage(wanted, stored)
		}

		if first == "" {
			continue
		}
		marked, err := addAnnotations(claim, map[string]string{api.AnnotationDataVersion: first})
		if err != nil {
			return rejectClass(api.CodeClosure, "", "%s: %v", claim.Key(), err)
		}
		objects[i] = marked
	}
	return nil
}

func (c *imageChoice) canOpen(server, data string) bool {
	if server == "" || data == "" || server == data {
		return true
	}
	return c.versions.OpensOlder && slices.CompareFunc(strings.Split(server, "."), strings.Split(data, "."), compareNumbers) > 0
}

func compareNumbers(a, b string) int {
	x, _ := strconv.Atoi(a) // other text counts as zero
	y, _ := strconv.Atoi(b)
	return cmp.Compare(x, y)
}

func (c *imageChoice) rejectImage(wanted, stored string) []api.Problem {
	hint := fmt.Sprintf(`keep this instance at version %s, and copy its data to a second instance with version %s; `+
		`for a database, follow "Upgrade to a new major version" in docs/databases.md`, stored, wanted)
	problems := rejectClass(api.CodeDataVersion, hint, "the instance %s has data of version %s, which the image %s cannot open", c.declared.Name, stored, c.chosen)

	if c.declared.Spec.Image != "" {
		problems[0].Path = ".spec.image"
	} else if c.declared.Spec.Version != "" {
		problems[0].Path = ".spec.version"
	}
	return problems
}

// IsRolledOut reports whether a Deployment or StatefulSet has a ready pod, and only pods of its current template.
func IsRolledOut(workload object.Object) bool {
	var status appsv1.StatefulSetStatus // a Deployment has the same counts
	if err := object.Decode(workload.MemberJSON("status"), &status); err != nil {
		return false
	}
	return status.ObservedGeneration >= workload.Meta().Generation && status.ReadyReplicas > 0 && status.UpdatedReplicas == status.Replicas
}

func addAnnotations(o object.Object, annotations map[string]string) (object.Object, error) {
	tree := o.Tree()
	for name, value := range annotations {
		if err := unstructured.SetNestedField(tree, value, "metadata", "annotations", name); err != nil {
			return o, err
		}
	}
	return object.FromTree(tree)
}
