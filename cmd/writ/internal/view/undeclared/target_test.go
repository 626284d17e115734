package undeclared

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"github.com/writ-dev/writ/cluster/api"
)

var fixes = map[string]string{
	"shop/store:6379":    `dependencies: store: service: "store:6379"`,
	"no/null:80":         `dependencies: "null": service: "no/null:80"`,
	"api.example:443":    `dependencies: "api-example": service: "api.example:443"`,
	"api.example":        `service: "api.example:PORT"`,
	"nas:445":            `service: "nas.:445"`,
	"192.0.2.7:123/UDP":  `dependencies: "ip-192-0-2-7": service: "192.0.2.7:123/UDP"`,
	"192.0.2.7":          "only TCP and UDP",
	"169.254.169.254:80": "reserved for link-local",
	"10.64.0.9:22":       "not a port of a Service",
	"stroe":              "neither a Service",
	`a"}.example:443`:    "cannot be declared",
}

func TestFixes(t *testing.T) {
	for target, want := range fixes {
		a := Attempt{Namespace: "shop", Consumer: "Deployment/web", Target: target, Origin: "app.cue:1:1"}
		if got := a.describeFix(); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", target, got, want)
		}
	}
}

// Whatever a pod connects to, the suggested document declares exactly that.
func FuzzParseTarget(f *testing.F) {
	for target := range fixes {
		f.Add(target)
	}
	f.Fuzz(func(t *testing.T, text string) {
		parsed, err := parseTarget(text)
		if err != nil || parsed.port == 0 {
			return
		}
		s := Suggestion{Namespace: "shop", Consumer: "Deployment/web", target: parsed, name: parsed.proposeName()}
		source := Format([]Suggestion{s}, YAML)
		var d api.Dependency
		if err := yaml.UnmarshalStrict([]byte(source), &d); err != nil || len(validation.IsDNS1123Label(s.name)) > 0 {
			t.Fatalf("%v in\n%s", err, source)
		}
		var g api.GrantSpec
		if service := d.Spec.Target.Service; service != nil {
			g = api.GrantSpec{ServiceNamespace: service.Namespace, ServiceName: service.Name, Ports: []api.GrantPort{{Port: parsed.port}}}
		} else {
			g.External = []api.ExternalTarget{*d.Spec.Target.External}
		}
		if _, ok := parsed.findIn(&g); !ok {
			t.Fatalf("%q is not declared by\n%s", text, source)
		}
	})
}
