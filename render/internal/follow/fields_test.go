package follow

import (
	"testing"

	"github.com/writ-dev/writ/cluster/structural"
	"github.com/writ-dev/writ/render/internal/gitopskind"
)

func TestEverySpecFieldIsListed(t *testing.T) {
	for k, table := range specFields {
		var specs []*structural.Schema
		for _, s := range gitopskind.ListSchemas(k.group, k.name) {
			specs = append(specs, s.Property("spec"))
		}
		checkTable(t, k.name+".spec", table, specs)
	}
}

// checkTable compares a table with the schemas of a field in all API versions.
func checkTable(t *testing.T, path string, table fieldTable, schemas []*structural.Schema) {
	properties := listProperties(schemas)
	for name := range table {
		if properties[name] == nil {
			t.Errorf("%s.%s is listed, but no schema has it", path, name)
		}
	}

	for name, versions := range properties {
		switch rule := table[name].(type) {
		case nil:
			t.Errorf("%s.%s is not listed: follow it, report it, or list it as noEffect", path, name)
		case fieldTable:
			checkTable(t, path+"."+name, rule, versions)
		case treatment:
			if rule == followed && len(listProperties(versions)) > 0 {
				t.Errorf("%s.%s has fields: list each of them", path, name)
			}
		}
	}
}

func listProperties(schemas []*structural.Schema) map[string][]*structural.Schema {
	properties := map[string][]*structural.Schema{}
	for _, s := range schemas {
		if s.Items != nil {
			s = s.Items
		}
		for name, property := range s.Properties {
			properties[name] = append(properties[name], property)
		}
	}
	return properties
}
