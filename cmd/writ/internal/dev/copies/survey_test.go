package copies

import (
	"testing"

	"github.com/writ-dev/writ/cluster/object"
)

func TestIssuedCertificateGoesWithItsCopy(t *testing.T) {
	for labels, want := range map[string]bool{`{"writ.dev/issued":"true"}`: true, `{}`: false} {
		o, err := object.Parse([]byte(`{"apiVersion":"v1","kind":"Secret","metadata":{"namespace":"a","name":"web-tls","labels":` + labels + `}}`))
		if err != nil {
			t.Fatal(err)
		}

		if got := isGenerated(o); got != want {
			t.Errorf("a Secret with the labels %s is generated: %v, want %v", labels, got, want)
		}
	}
}

func TestOperatorsObjectGoesWithItsCopy(t *testing.T) {
	for managers, want := range map[string]bool{
		`{"manager":"manager"}`:                            true,
		`{"manager":"postgres-operator"}`:                  true,
		`{"manager":"manager"},{"manager":"kubectl-edit"}`: false,
		`{"manager":"kubectl-create"}`:                     false,
		`{"manager":"release-manager"}`:                    false,
		`{"manager":"kustomize-controller"}`:               false,
	} {
		for _, kind := range []string{"ConfigMap", "Secret"} {
			metadata := `{"namespace":"a","name":"cnpg-default-monitoring","managedFields":[` + managers + `]}`
			o, err := object.Parse([]byte(`{"apiVersion":"v1","kind":"` + kind + `","metadata":` + metadata + `}`))
			if err != nil {
				t.Fatal(err)
			}

			if got := isDerived(o, nil); got != want {
				t.Errorf("a %s with the managers %s is derived: %v, want %v", kind, managers, got, want)
			}
		}
	}
}
