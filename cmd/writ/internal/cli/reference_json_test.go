package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

const internalDir = "cmd/writ/internal/"

// jsonResult describes what some commands print with -o json.
type jsonResult struct {
	// commands are separated by commas, and the first of them names the section.
	commands string
	text     string
	// record is the type whose fields follow the text, if there is one.
	record string
}

// jsonResults has a row for each form of output. Rows without commands continue a section.
var jsonResults = []jsonResult{
	{"plan", "The plan of one environment.", "apply.Plan"},
	{"apply, rollback, delete", "The result for one environment. For several environments, `writ plan` and `writ apply` print a list of such objects in the field `environments`. [`writ plan`](cli.md#writ-plan) explains each status.", internalDir + "deploy.outcome"},
	{"", "With `--copy` or `--expired`, `writ delete` prints:", internalDir + "dev/copies.removal"},
	{"diff", "The review.", "apply/review.Review"},
	{"check, lint", "The report.", "render/check.jsonReport"},
	{"test", "The report.", "render/test.Report"},
	{"history", "A list of revisions.", internalDir + "cli.entry"},
	{"status", "[Health codes](health-codes.md) explains each `code`. The report of Writ's cluster is:", internalDir + "view/status.Report"},
	{"", "The report of Kubernetes is:", internalDir + "view/status.KubernetesReport"},
	{"graph", "The graph.", internalDir + "view/graph.Graph"},
	{"get", "The objects as the API returns them, in the form that kubectl prints. `writ get refused` prints a list of connections:", internalDir + "view/undeclared.Attempt"},
	{"", "`writ get copies` prints a list of copies:", internalDir + "dev/copies.Mark"},
	{"", "`writ get alerts` prints a list of alerts:", "cluster/api.Alert"},
	{"", "`writ get usage` prints:", internalDir + "view/inspect.Usage"},
	{"", "`writ get access` prints a list of counts on Writ's cluster:", "cluster/api.AccessCount"},
	{"", "On Kubernetes, `writ get access` prints a list of observed connections:", internalDir + "view/inspect.ObservedAccess"},
	{"suggest", "A list of suggestions. The fields `file` and `error` need `--write`.", internalDir + "advise/suggest.outcome"},
	{"", "With `--narrow`, a list of declarations:", internalDir + "advise/suggest.narrowing"},
	{"recommend", "The report.", internalDir + "advise/recommend.Report"},
	{"why", "One answer, or a list of answers for several fields.", "render/why.Answer"},
	{"units", "A list of units.", internalDir + "cli.listedUnit"},
	{"refactor", "An object with the number of `documents`, and a list of `differences`:", internalDir + "cli.refactored"},
	{"import", "The result.", "render/importer.Result"},
	{"render", "The documents.", ""},
	{"eval, repl", "The value of the expression.", ""},
	{"docs", "A list of pages.", "lang.Page"},
	{"schema", "A JSON Schema.", ""},
	{"fmt", "An object with the list `files`, which names the files whose format differed.", ""},
	{"vendor", "An object with the list `changed`.", ""},
	{"cache stats", "An object with the number of cached Git `revisions`, and these fields:", "render/cache.Stats"},
	{"image pin", "The result.", internalDir + "base/imagepin.Result"},
	{"image build, image pull, image push, image load, image prune", "One image, or a list of images for `load` and `prune`.", "nodeagent/image.Result"},
	{"image ls", "A list of images.", "nodeagent/image.Listed"},
	{"sync add, sync status, sync now, sync approve, sync suspend, sync resume, sync remove, sync run", "A [Source](kinds.md#source), or a `List` of Sources. [Source reasons](source-reasons.md) explains its conditions.", ""},
	{"sync install, observer install", "The result of the apply, as for [`writ apply`](#writ-apply). With `--dry-run`, the manifests.", ""},
	{"run", "The run.", "cluster/api.WorkflowRun"},
	{"rotate", "The [Binding](kinds.md#binding).", ""},
	{"offer approve, offer revoke", "The [Offer](kinds.md#offer).", ""},
	{"dump, load", "The result.", internalDir + "deploy/transfer.Result"},
	{"backup", "The description of the backup.", "cluster/server.BackupInfo"},
	{"restore", "The result.", internalDir + "admin/backups.RestoreResult"},
	{"recover", "An object with the `revision` of the recovered store.", ""},
	{"drain, cordon, uncordon", "The result.", internalDir + "admin/drain.Result"},
	{"server remove", "An object with the `id` and the `address` of the removed server.", ""},
	{"key list", "An object with the list `keys`, and the key that encrypts new data in `sealing`.", ""},
	{"login create", "The new login.", internalDir + "admin/logins.Issued"},
	{"login list", "A list of logins.", internalDir + "admin/logins.Info"},
	{"login revoke, login rotate-admin", "An object whose `status` is `revoked`. `writ login revoke` adds the `name`.", ""},
	{"token create", "The new token.", internalDir + "admin/identity.Invitation"},
	{"token list", "A list of tokens.", "cluster/jointoken.Info"},
	{"token delete", "An object with the `id` of the token.", ""},
	{"version", "An object with the fields `version`, `go`, `os` and `arch`.", ""},
}

// opaqueTypes have a JSON form of their own.
var opaqueTypes = map[string]string{
	"time.Time":                "time",
	"time.Duration":            "nanoseconds",
	"encoding/json.RawMessage": "JSON",
	"cluster/object.Object":    "Kubernetes object",
	"net/netip.Prefix":         "string",
	"lang.Value":               "object",

	"k8s.io/apimachinery/pkg/apis/meta/v1.Time":     "time",
	"k8s.io/apimachinery/pkg/api/resource.Quantity": "quantity",
	"k8s.io/apimachinery/pkg/types.UID":             "string",
}

func TestJSONReferenceIsCurrent(t *testing.T) {
	w := &jsonWriter{sourceIndex: newSourceIndex(t), seen: map[string]string{}, section: "Errors"}
	w.page.WriteString(`<!-- Generated from the result types and their comments by 'make docs'. Do not edit. -->
# JSON output

` + "```sh\nwrit plan --env prod -o json | jq -r '.objects[] | \"\\(.action) \\(.key.kind)/\\(.key.name)\"'\n```" + `

With ` + "`-o json`" + `, a command prints its result on standard output, and its progress on standard error. Most fields are omitted when they are empty. Later versions may add fields and values, so ignore what you do not know.

## Errors

A command that fails adds these fields to its result, or prints them alone. Match on the [error codes](errors.md), because messages may change.
`)
	w.writeTable(internalDir + "cli.failure")

	var documented []string
	for _, r := range jsonResults {
		if r.commands != "" {
			names := strings.Split(r.commands, ", ")
			documented = append(documented, names...)
			w.writeHeading(names)
		}

		fmt.Fprintf(&w.page, "\n%s\n", r.text)
		if r.record != "" {
			w.writeTable(r.record)
		}
	}

	slices.Sort(documented)
	if want := listJSONCommands(new(app).root()); !slices.Equal(documented, want) {
		t.Errorf("jsonResults describes\n%q, but the commands with -o json are\n%q", documented, want)
	}
	compareGenerated(t, "docs/json-output.md", w.page.Bytes())
}

func listJSONCommands(cmd *cobra.Command) (names []string) {
	if flag := cmd.Flags().Lookup("output"); flag != nil && strings.Contains(flag.Usage, "json") && !cmd.Hidden {
		names = append(names, strings.TrimPrefix(cmd.CommandPath(), "writ "))
	}
	for _, sub := range cmd.Commands() {
		names = append(names, listJSONCommands(sub)...)
	}

	slices.Sort(names)
	return names
}

// jsonWriter prints the JSON fields of Go types.
type jsonWriter struct {
	*sourceIndex
	page    bytes.Buffer
	section string
	// seen says where the fields of each struct are listed.
	seen map[string]string
}

func (w *jsonWriter) writeHeading(commands []string) {
	w.section = "writ " + commands[0]
	fmt.Fprintf(&w.page, "\n## %s\n", w.section)

	if len(commands) > 1 {
		fmt.Fprintf(&w.page, "\nThis section also applies to `writ %s`.\n", strings.Join(commands[1:], "`, `writ "))
	}
}

func (w *jsonWriter) writeTable(record string) {
	definition, isFound := w.findType(record)
	if !isFound {
		w.t.Fatalf("there is no type %s", record)
	}

	w.page.WriteString("\n| Field | Type | Description |\n|---|---|---|\n")
	w.seen[record] = w.linkSection(w.section)
	w.writeFields(definition, "")
}

func (w *jsonWriter) linkSection(text string) string {
	return fmt.Sprintf("[%s](#%s)", text, strings.ToLower(strings.ReplaceAll(w.section, " ", "-")))
}

// jsonField is a field of a struct that encoding/json prints.
type jsonField struct {
	goName, name, comment string
	fieldType             sourceType
}

// listFields includes the fields of embedded structs.
func (w *jsonWriter) listFields(record sourceType) (fields []jsonField) {
	for _, f := range record.expr.(*ast.StructType).Fields.List {
		var tag string
		if f.Tag != nil {
			tag, _ = strconv.Unquote(f.Tag.Value) // the parser has checked it
		}
		name, _, _ := strings.Cut(reflect.StructTag(tag).Get("json"), ",")
		fieldType := record.with(f.Type)
		comment := cmp.Or(f.Doc.Text(), f.Comment.Text())

		switch {
		case name == "-":
		case len(f.Names) == 0 && name == "":
			fields = append(fields, w.listFields(w.describeType(fieldType).record)...)
		case len(f.Names) == 0:
			fields = append(fields, jsonField{"", name, comment, fieldType})
		default:
			for _, goName := range f.Names {
				if goName.IsExported() {
					fields = append(fields, jsonField{goName.Name, cmp.Or(name, goName.Name), comment, fieldType})
				}
			}
		}
	}
	return fields
}

// capitalizedWord includes an article or a qualifier, after which the word does not name a sibling field.
var capitalizedWord = regexp.MustCompile(`(?:\b(?:the|an?|s) |\.|\b)[A-Z]\w+\b`)

func (w *jsonWriter) writeFields(record sourceType, prefix string) {
	fields := w.listFields(record)
	useJSONName := func(word string) string {
		if i := slices.IndexFunc(fields, func(f jsonField) bool { return f.goName == word }); i >= 0 {
			return "`" + fields[i].name + "`"
		}
		return word
	}

	for _, f := range fields {
		shape := w.describeType(f.fieldType)
		description := capitalizedWord.ReplaceAllStringFunc(rewordComment(f.goName, findFieldComment(fields, f)), useJSONName)
		if len(shape.values) > 0 {
			description += " The values are `" + strings.Join(shape.values, "`, `") + "`."
		}

		place, isListed := w.seen[shape.name]
		if isListed {
			shape.text += ", like " + place
		}
		fmt.Fprintf(&w.page, "| `%s` | %s | %s |\n", prefix+f.name, shape.text, strings.TrimSpace(description))

		if shape.record.expr != nil && !isListed {
			path := prefix + f.name + shape.suffix
			if shape.name != "" {
				w.seen[shape.name] = w.linkSection("`" + path + "`")
			}
			w.writeFields(shape.record, path+".")
		}
	}
}

// findFieldComment also finds a comment that describes several fields at once.
func findFieldComment(fields []jsonField, f jsonField) string {
	comment := f.comment
	for _, other := range fields {
		if other.goName == f.goName || f.comment != "" {
			break
		}
		if slices.Contains(capitalizedWord.FindAllString(other.comment, -1), f.goName) {
			comment = other.comment
		}
	}
	return comment
}

// jsonShape describes the JSON form of a type.
type jsonShape struct {
	text   string
	values []string
	// record is the struct within the type, name its name, and suffix the path to it.
	record       sourceType
	name, suffix string
}

func (w *jsonWriter) describeType(t sourceType) jsonShape {
	wrap := func(element ast.Expr, text, suffix string) jsonShape {
		shape := w.describeType(t.with(element))
		shape.text = text + shape.text
		shape.suffix = suffix + shape.suffix
		return shape
	}

	switch e := t.expr.(type) {
	case *ast.StarExpr:
		return wrap(e.X, "", "")
	case *ast.ArrayType:
		if element, isNamed := e.Elt.(*ast.Ident); isNamed && element.Name == "byte" {
			return jsonShape{text: "base64"}
		}
		return wrap(e.Elt, "list of ", "[]")
	case *ast.MapType:
		return wrap(e.Value, "map of ", ".KEY")
	case *ast.StructType:
		return jsonShape{text: "object", record: t}
	}
	return w.describeNamedType(t.findName())
}

func (w *jsonWriter) describeNamedType(qualified string) jsonShape {
	if text := opaqueTypes[qualified]; text != "" {
		return jsonShape{text: text}
	}

	dir, name := splitTypeName(qualified)
	definition, isOwn := w.findType(qualified)
	switch {
	case isOwn && w.isMarshaledAsText(qualified):
		return jsonShape{text: "string"}
	case isOwn:
		shape := w.describeType(definition)
		if shape.record.expr != nil {
			shape.name = cmp.Or(shape.name, qualified)
		}
		for _, c := range listConstants(w.parsePackage(dir)...) {
			if c.typeName == name {
				shape.values = append(shape.values, cmp.Or(c.value, `""`))
			}
		}
		return shape
	case strings.HasPrefix(dir, "k8s.io/"):
		return jsonShape{text: name}
	case strings.HasPrefix(name, "int"), strings.HasPrefix(name, "uint"):
		return jsonShape{text: "integer"}
	}

	text := map[string]string{"string": "string", "bool": "boolean", "float64": "number", "any": "JSON"}[name]
	if text == "" {
		w.t.Errorf("add the JSON form of %s to opaqueTypes", qualified)
	}
	return jsonShape{text: text}
}
