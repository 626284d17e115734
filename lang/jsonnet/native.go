package jsonnet

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/google/go-jsonnet"
	"github.com/google/go-jsonnet/ast"
	goyaml "go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/lang/diag"
	"github.com/writ-dev/writ/lang/yaml"
)

// textFunctions are the native functions of text. With their names and parameters,
// Tanka, kubecfg and qbec have them too; see toolParameters for those that run
// other programs.
var textFunctions = map[string]func(a []string) (any, error){
	"parseJson(json)": func(a []string) (any, error) {
		v, err := lang.ParseJSON("", []byte(a[0]))
		return plainData(v), inText(err)
	},
	"parseYaml(yaml)": func(a []string) (any, error) {
		documents, err := yaml.Parse("", []byte(a[0]))
		return plainData(lang.Value{Kind: lang.List, Items: documents}), inText(err)
	},
	"manifestYamlFromJson(json)": convertJSONToYAML,
	"escapeStringRegex(str)":     func(a []string) (any, error) { return regexp.QuoteMeta(a[0]), nil },
	"regexMatch(regex,string)":   func(a []string) (any, error) { return regexp.MatchString(a[0], a[1]) },
	"regexSubst(regex,src,repl)": regexSubst,
	"sha256(str)":                func(a []string) (any, error) { return fmt.Sprintf("%x", sha256.Sum256([]byte(a[0]))), nil },
}

// convertJSONToYAML writes the same bytes as Tanka, because programs hash them. Every number
// is a float64, so a million is 1e+06.
func convertJSONToYAML(a []string) (any, error) {
	text := []byte(a[0])

	var data any
	if err := json.Unmarshal(text, &data); err != nil {
		_, withLine := lang.ParseJSON("", text)
		return nil, cmp.Or(inText(withLine), err)
	}

	out, err := goyaml.Marshal(data)
	return string(out), err
}

func regexSubst(a []string) (any, error) {
	r, err := regexp.Compile(a[0])
	if err != nil {
		return nil, err
	}
	return r.ReplaceAllString(a[1], a[2]), nil
}

// nativeFunctions are what std.native knows, by name.
var nativeFunctions = func() map[string]*jsonnet.NativeFunction {
	all := map[string]*jsonnet.NativeFunction{
		"manifestJsonFromJson": {Name: "manifestJsonFromJson", Params: ast.Identifiers{"json", "indent"}, Func: indentJSON},
	}
	for signature, f := range textFunctions {
		name, list, _ := strings.Cut(strings.TrimSuffix(signature, ")"), "(")
		n := &jsonnet.NativeFunction{Name: name}
		for p := range strings.SplitSeq(list, ",") {
			n.Params = append(n.Params, ast.Identifier(p))
		}
		n.Func = func(args []any) (any, error) {
			texts := make([]string, len(args))
			for i, a := range args {
				var ok bool
				if texts[i], ok = a.(string); !ok {
					return nil, fmt.Errorf("%s: %s must be a string", name, n.Params[i])
				}
			}
			return f(texts)
		}
		all[name] = n
	}
	return all
}()

func indentJSON(args []any) (any, error) {
	text, isText := args[0].(string)
	indent, isNumber := args[1].(float64)
	if !isText || !isNumber || indent < 0 || indent > 100 {
		return nil, fmt.Errorf("manifestJsonFromJson: json must be a string, and indent a number up to 100")
	}
	var out bytes.Buffer
	if err := json.Indent(&out, []byte(strings.TrimSpace(text)), "", strings.Repeat(" ", int(indent))); err != nil {
		return nil, err
	}
	return out.String() + "\n", nil
}

// noNative says of a call of null which native function there is not, or may not be.
func (e *evaluation) noNative(d *diag.Diagnostic) {
	if len(e.natives) == 0 || d.Message != "Unexpected type null, expected function" {
		return
	}
	if i := slices.IndexFunc(e.natives, func(n diag.Note) bool { return n.Pos == d.Pos }); i >= 0 {
		d.Message = e.natives[i].Text
	} else {
		d.Notes = slices.Concat(e.natives[:min(len(e.natives), maxTrace)], d.Notes)
	}
	d.Hint = "programs can read only files and inputs: save the function's result in a file and import it, or pass it as an input"
}

// inText is what is wrong with a text that is in no file.
func inText(err error) error {
	if err == nil {
		return nil
	}
	d := diag.From(err)[0]
	return fmt.Errorf("line %d of the text: %s", max(d.Pos.Line, 1), d.Message)
}

// plainData is a value as Go has it. A number that no whole one of Go is may be rounded,
// as Jsonnet does.
func plainData(v lang.Value) any {
	switch v.Kind {
	case lang.Bool:
		return v.Text == "true"
	case lang.Number:
		if i, err := strconv.ParseInt(v.Text, 10, 64); err == nil {
			return i
		}
		f, _ := strconv.ParseFloat(v.Text, 64) // an infinity is refused by who takes it
		return f
	case lang.String:
		return v.Text
	case lang.List:
		items := make([]any, len(v.Items))
		for i, item := range v.Items {
			items[i] = plainData(item)
		}
		return items
	case lang.Object:
		fields := make(map[string]any, len(v.Fields))
		for _, f := range v.Fields {
			fields[f.Name] = plainData(f.Value)
		}
		return fields
	}
	return nil
}
