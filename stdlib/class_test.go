package stdlib_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"testing"
	"testing/fstest"

	"github.com/writ-dev/writ/render/frontend"

	corev1 "k8s.io/api/core/v1"

	"github.com/writ-dev/writ/cluster/structural"
	"github.com/writ-dev/writ/render"
)

// renderClass renders a class from an expression in the language of file.
func renderClass(t *testing.T, file, expression string) *render.Bundle {
	t.Helper()
	prefix := map[string]string{
		"main.cue":     "import \"writ.dev/blueprint\"\n\nclass: blueprint.",
		"main.jsonnet": "(import 'writ.libsonnet').blueprint.",
	}[file]
	bundle, err := frontend.Render(t.Context(), render.Options{FS: fstest.MapFS{file: {Data: []byte(prefix + expression)}}, Entry: file})
	must(t, err)
	return bundle
}

// paramPrefix and a parameter's name stand for the parameter in the variables of renderClassPod.
const paramPrefix = "param:"

var textPlaceholder = regexp.MustCompile(`\{"\$text":"(\w+)"\}`)

// renderClassPod renders a class from an expression and returns its server's pod.
func renderClassPod(t *testing.T, file, expression string) corev1.PodSpec {
	t.Helper()
	for _, d := range renderClass(t, file, expression).Documents {
		var blueprint struct {
			Spec struct {
				Objects []struct {
					Kind string
					Spec struct {
						Template struct {
							// Other fields of the pod contain placeholders.
							Spec struct {
								SecurityContext *corev1.PodSecurityContext
								Containers      []struct {
									Command []string
									Env     []corev1.EnvVar
								}
							}
						}
					}
				}
			}
		}
		text := textPlaceholder.ReplaceAll(d.Object.JSON(), []byte(`"`+paramPrefix+`$1"`))
		must(t, json.Unmarshal(text, &blueprint))
		for _, o := range blueprint.Spec.Objects {
			if pod := o.Spec.Template.Spec; o.Kind == "StatefulSet" {
				container := corev1.Container{Command: pod.Containers[0].Command, Env: pod.Containers[0].Env}
				return corev1.PodSpec{SecurityContext: pod.SecurityContext, Containers: []corev1.Container{container}}
			}
		}
	}
	t.Fatalf("%s has no StatefulSet", expression)
	return corev1.PodSpec{}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestClassUserIDs(t *testing.T) {
	const digest = "@sha256:2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881"
	for _, c := range []struct{ cue, jsonnet, want string }{
		{`#Postgres`, `postgres()`, "999:999:999"},
		{`#Postgres & {image: "postgres:17-alpine"}`, `postgres('postgres:17-alpine')`, "70:70:70"},
		{`#Postgres & {image: "r.example:5000/postgres:alpine3.22` + digest + `"}`, `postgres('r.example:5000/postgres:alpine3.22` + digest + `')`, "70:70:70"},
		{`#Postgres & {image: "r.example:5000/alpine/postgres:17"}`, `postgres('r.example:5000/alpine/postgres:17')`, "999:999:999"},
		{`#Postgres & {image: "postgres` + digest + `", uid: 70}`, `postgres('postgres` + digest + `', uid=70)`, "70:70:70"},
		{`#Redis`, `redis()`, "999:999:999"},
		{`#Redis & {image: "redis:7-alpine"}`, `redis('redis:7-alpine')`, "999:1000:1000"},
		{`#MySQL`, `mysql()`, "999:999:999"},
		{`#MySQL & {image: "r.example/mariadb:alpine"}`, `mysql('r.example/mariadb:alpine')`, "999:999:999"},
		{`#AMQP`, `amqp()`, "999:999:999"},
		{`#AMQP & {image: "rabbitmq:4.2-alpine"}`, `amqp('rabbitmq:4.2-alpine')`, "100:101:101"},
		{`#S3`, `s3()`, "1000:1000:1000"},
	} {
		for file, expression := range map[string]string{"main.cue": c.cue, "main.jsonnet": c.jsonnet} {
			s := renderClassPod(t, file, expression).SecurityContext
			if got := fmt.Sprintf("%d:%d:%d", *s.RunAsUser, *s.RunAsGroup, *s.FSGroup); got != c.want {
				t.Errorf("%s: user, group and fsGroup are %s, want %s", expression, got, c.want)
			}
		}
	}
}

func TestClassPostgresValidatesParams(t *testing.T) {
	var class struct {
		Spec struct{ Params map[string]any }
	}
	for _, d := range renderClass(t, "main.cue", "#Postgres").Documents {
		must(t, json.Unmarshal(d.Object.JSON(), &class))
	}
	schema, problems := structural.Parse(class.Spec.Params, "", nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}

	for text, isValid := range map[string]bool{
		`{}`: true,
		`{"extensions": ["vector", "uuid-ossp"]}`: true,
		`{"extensions": "vector"}`:                false,
		`{"extensions": [""]}`:                    false,
		`{"extensions": ["vector,cube"]}`:         false,
		`{"extensions": ["$(HOME)"]}`:             false,
		`{"createDatabases": true}`:               true,
		`{"createDatabases": "yes"}`:              false,
	} {
		var params map[string]any
		must(t, json.Unmarshal([]byte(text), &params))

		if problems := schema.Validate("params", schema.WithDefaults(params)); (len(problems) == 0) != isValid {
			t.Errorf("%s has the problems %v, want it to be valid: %v", text, problems, isValid)
		}
	}
}
