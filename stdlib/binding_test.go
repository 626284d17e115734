package stdlib_test

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/binding"
)

// listEntries returns the entries of a binding to a class at db:1. The parts that
// come from the login are in angle brackets.
func listEntries(t *testing.T, expression string) map[string]string {
	t.Helper()
	var class api.ServiceClass
	for _, d := range renderClass(t, "main.jsonnet", expression).Documents {
		if d.Object.Key().Kind == "ServiceClass" {
			must(t, json.Unmarshal(d.Object.JSON(), &class))
		}
	}

	entries, problem := binding.ForInstance(&class, binding.Address{Host: "db", Port: "1", Provider: "writ"})
	if problem != nil {
		t.Fatal(problem.Message)
	}

	texts := map[string]string{}
	for name, value := range entries.List() {
		for _, part := range value {
			texts[name] += part.Text
			if part.Key != "" {
				texts[name] += "<" + part.Key + ">"
			}
		}
	}
	return texts
}

func TestClassEntries(t *testing.T) {
	for expression, want := range map[string]map[string]string{
		"redis()": {
			"type": "redis",
			"uri":  "redis://<username>:<password>@db:1",
			"url":  "redis://<username>:<password>@db:1",
		},
		"amqp()": {
			"type":         "rabbitmq",
			"uri":          "amqp://<username>:<password>@db:1/app",
			"virtual-host": "app",
		},
		"s3()": {
			"type":              "s3",
			"uri":               "s3://<username>:<password>@db:1/app",
			"bucket":            "app",
			"region":            "us-east-1",
			"endpoint":          "http://db:1",
			"access-key-id":     "<username>",
			"secret-access-key": "<password>",
		},
	} {
		got := listEntries(t, expression)
		for _, common := range []string{"provider", "host", "port", "username", "password"} {
			delete(got, common)
		}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("%s (-want +got):\n%s", expression, d)
		}
	}
}
