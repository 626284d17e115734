package content

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"
	"go.yaml.in/yaml/v3"

	"github.com/writ-dev/writ/lang"
)

// format is a language of embedded text.
type format struct {
	name string
	// parse returns nil if the text is valid.
	parse func(text string) *syntaxError
}

type syntaxError struct {
	// line is 0 if it is not known.
	line int
	// reason may quote the text.
	reason string
}

var (
	jsonFormat       = format{"JSON", parseRelaxedJSON}
	strictJSONFormat = format{"JSON", parseJSON}
	yamlFormat       = format{"YAML", parseYAML}
	tomlFormat       = format{"TOML", parseTOML}
)

var formatsByExtension = map[string]format{".json": jsonFormat, ".yaml": yamlFormat, ".yml": yamlFormat, ".toml": tomlFormat}

var formatsByAnnotation = map[string]format{
	"alb.ingress.kubernetes.io/listen-ports": strictJSONFormat,
	"cloud.google.com/backend-config":        strictJSONFormat,
	"cloud.google.com/neg":                   strictJSONFormat,
	"gatus.home-operations.com/endpoint":     yamlFormat,
	"proxy.istio.io/config":                  yamlFormat,
}

// argoKeys are the keys of argocd-cm that hold YAML.
var argoKeys = []string{"dex.config", "oidc.config", "repositories", "resource.customizations", "resource.exclusions", "resource.inclusions"}

func (w *walker) findFormat(name, text string) (format, bool) {
	if f, ok := formatsByExtension[path.Ext(name)]; ok {
		// Elsewhere than in data, a single line may be a path, a URL or a checksum.
		isContent := w.steps[0].name == "data" || w.steps[0].name == "stringData" || strings.Contains(text, "\n") || strings.HasPrefix(text, "{")
		return f, isContent && !w.isBelow("encryptedData", "binaryData")
	}

	switch {
	case name == "values" && w.isBelow("helm") && !w.isBelow("valuesObject", "matchExpressions"), name == "valuesContent":
		return yamlFormat, true
	case w.key.Name == "argocd-cm" && slices.Contains(argoKeys, name):
		return yamlFormat, true
	case name == "json" && w.key.Kind == "GrafanaDashboard", name == "config" && w.key.Kind == "NetworkAttachmentDefinition":
		return strictJSONFormat, true
	case name == "k8s.v1.cni.cncf.io/networks":
		return strictJSONFormat, strings.ContainsAny(text, "[{")
	case strings.HasPrefix(name, "alb.ingress.kubernetes.io/actions."), strings.HasPrefix(name, "ad.datadoghq.com/") && strings.ContainsAny(text, "[{"):
		return strictJSONFormat, true
	}
	f, ok := formatsByAnnotation[name]
	return f, ok
}

func (w *walker) checkEmbedded(name, text string) {
	f, ok := w.findFormat(name, text)
	if !ok {
		return
	}
	if w.key.Kind == "Secret" && w.steps[0].name == "data" {
		decoded, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return // the schema reports it
		}
		text = string(decoded)
	}

	if err := f.findError(text); err != nil {
		w.reportSyntax("is not valid "+f.name, err)
	} else if f.name == yamlFormat.name {
		for _, err := range findRuleErrors(text) {
			w.reportSyntax("has a rule that is not valid PromQL", &err)
		}
	}
}

func (w *walker) reportSyntax(message string, err *syntaxError) {
	if err.line > 0 {
		message += fmt.Sprintf(": line %d of the text", err.line)
	}
	if !w.isSecret {
		message += ": " + err.reason
	}
	w.warn(CodeSyntax, w.formatPath(), "correct the embedded text", "%s", message)
}

const placeholderPattern = `\{\{.*?\}\}|\$+\{[^}\n]*\}|\$\(\w+\)|\$\w+|<[\w:#/.|-]+>|%+\w+%+|@\w+@|__\w+__|` + lang.Unknown + `[\w-]*`

var (
	placeholder = regexp.MustCompile(placeholderPattern)
	// secretAddress is replaced with the text by a tool such as op inject or vals.
	secretAddress = regexp.MustCompile(`^[\w+]+://[^\n]+\n?$`)
	// control matches templates that decide the structure of a text, not only its values.
	control = regexp.MustCompile(`(?m)\{%|<%|\{\{-|\{\{ *["\x60]|\{\{ *(if|range|with|end|define|/\*|#)|indent \d|^\s*(` + placeholderPattern + `)\s*$`)
)

// findError returns an error only if no value for the placeholders in text would avoid it.
func (f format) findError(text string) *syntaxError {
	if strings.TrimSpace(text) == "" || strings.HasPrefix(text, "ENC[") || !utf8.ValidString(text) {
		return nil
	}
	if f.parse(text) == nil || control.MatchString(text) || secretAddress.MatchString(text) {
		return nil
	}

	// A number is valid as a value, inside a string and, except in JSON, as a key.
	count := 0
	return f.parse(placeholder.ReplaceAllStringFunc(text, func(string) string {
		count++
		return strconv.Itoa(count)
	}))
}

// parseJSON accepts a sequence of values too.
func parseJSON(text string) *syntaxError {
	if json.Valid([]byte(text)) {
		return nil
	}

	decoder := json.NewDecoder(strings.NewReader(text))
	for {
		start := int(decoder.InputOffset())
		err := decoder.Decode(new(json.RawMessage))
		if err == io.EOF {
			return nil
		}
		if err == nil {
			continue
		}

		end := len(text)
		if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal([]byte(text[start:]), new(json.RawMessage))); ok {
			end = min(end, start+int(syntax.Offset))
		}
		return &syntaxError{1 + strings.Count(text[:max(end-1, 0)], "\n"), err.Error()}
	}
}

var stringOrComment = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"|(?:^|\s)(?://|/\*|#)`)

// parseRelaxedJSON accepts any text with comments, which is in some dialect.
func parseRelaxedJSON(text string) *syntaxError {
	err := parseJSON(strings.TrimPrefix(text, "\ufeff"))
	isComment := func(match string) bool { return match[0] != '"' }
	if err == nil || slices.ContainsFunc(stringOrComment.FindAllString(text, -1), isComment) {
		return nil
	}
	return err
}

var yamlPosition = regexp.MustCompile(`^(?:yaml: )?(?:line (\d+): )?`)

// parseYAML reads nodes, so it accepts any tag and expands no alias.
func parseYAML(text string) *syntaxError {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for {
		var root yaml.Node
		err := decoder.Decode(&root)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			match := yamlPosition.FindStringSubmatch(err.Error())
			line, _ := strconv.Atoi(match[1]) // 0 if there is none
			return &syntaxError{line, err.Error()[len(match[0]):]}
		}
		if key := findRepeatedKey(&root); key != nil {
			return &syntaxError{key.Line, fmt.Sprintf("the key %q is repeated", key.Value)}
		}
	}
}

func findRepeatedKey(n *yaml.Node) *yaml.Node {
	seen := map[string]bool{}
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && child.Tag == "!!str" {
			if seen[child.Value] {
				return child
			}
			seen[child.Value] = true
		}
		if key := findRepeatedKey(child); key != nil {
			return key
		}
	}
	return nil
}

func parseTOML(text string) *syntaxError {
	err := toml.Unmarshal([]byte(text), new(map[string]any))
	if err == nil {
		return nil
	}

	found := &syntaxError{reason: strings.TrimPrefix(err.Error(), "toml: ")}
	if syntax, ok := errors.AsType[*toml.DecodeError](err); ok {
		found.line, _ = syntax.Position()
	}
	return found
}
