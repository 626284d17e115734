package appset

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/Masterminds/sprig/v3"
	"sigs.k8s.io/yaml"
)

// unsupportedFunctions use the clock, the time zone or random numbers, or are slow by design.
var unsupportedFunctions = []string{
	"ago", "date", "dateInZone", "date_in_zone", "durationRound", "htmlDate", "htmlDateInZone", "mustToDate", "now", "toDate",
	"randAlpha", "randAlphaNum", "randAscii", "randBytes", "randInt", "randNumeric", "shuffle", "uuidv4",
	"bcrypt", "derivePassword", "encryptAES", "htpasswd", "genCA", "genCAWithKey", "genPrivateKey",
	"genSelfSignedCert", "genSelfSignedCertWithKey", "genSignedCert", "genSignedCertWithKey",
}

// listFunctions returns the functions of Argo CD's Go templates.
func listFunctions() template.FuncMap {
	functions := sprig.TxtFuncMap()
	for _, name := range []string{"env", "expandenv", "getHostByName"} { // Argo CD lacks them too
		delete(functions, name)
	}
	for _, name := range unsupportedFunctions {
		functions[name] = func(...any) (string, error) {
			return "", unsupportedError("its template calls " + name + ", and time, random and key functions are not evaluated")
		}
	}

	maps.Copy(functions, template.FuncMap{
		"normalize": normalizeName, "slugify": slugifyName,
		"toYaml": encodeYAML, "fromYaml": decodeYAMLObject, "fromYamlArray": decodeYAMLList,

		// Sprig's own depend on the order of maps, or on the operating system.
		"keys": sortKeys, "values": listValues,
		"osBase": functions["base"], "osClean": functions["clean"], "osDir": functions["dir"],
		"osExt": functions["ext"], "osIsAbs": functions["isAbs"],

		// These are built in. They are listed so that the budget covers them.
		"print": fmt.Sprint, "printf": fmt.Sprintf, "println": fmt.Sprintln,
		"html": template.HTMLEscaper, "js": template.JSEscaper, "urlquery": template.URLQueryEscaper,
	})
	return functions
}

const (
	maxNameLength     = 253
	defaultSlugLength = 50
)

var notInName = regexp.MustCompile(`[^a-z0-9.-]`)

// normalizeName keeps the characters of a DNS name, and replaces the others.
func normalizeName(name string) string {
	name = notInName.ReplaceAllString(strings.ToLower(name), "-")
	return strings.Trim(name[:min(len(name), maxNameLength)], "-.")
}

// slugifyName takes [LENGTH [KEEP_WORDS]] NAME. Argo CD's library for this is configured
// through global variables, and a normalized name needs none of its Unicode tables.
func slugifyName(args ...any) (string, error) {
	if len(args) == 0 {
		return "", nil
	}
	length := defaultSlugLength
	keepsWords := true
	name, ok := args[len(args)-1].(string)
	if ok && len(args) > 1 {
		length, ok = args[0].(int)
	}
	if ok && len(args) > 2 {
		keepsWords, ok = args[1].(bool)
	}
	if !ok || length < 0 {
		return "", errors.New("want an optional length, an optional boolean and a string")
	}

	name = normalizeName(name)
	if !keepsWords {
		name = name[:min(len(name), length)]
	}
	name = strings.Join(strings.FieldsFunc(name, func(r rune) bool { return r == '-' || r == '.' }), "-")
	if length == 0 || len(name) <= length {
		return name, nil
	}

	if end := strings.LastIndex(name[:length+1], "-"); end >= 0 {
		return name[:end], nil
	}
	return name[:length], nil
}

func encodeYAML(value any) (string, error) {
	data, err := yaml.Marshal(value)
	return strings.TrimSuffix(string(data), "\n"), err
}

func decodeYAMLObject(text string) (map[string]any, error) {
	object := map[string]any{}
	err := yaml.Unmarshal([]byte(text), &object)
	return object, err
}

func decodeYAMLList(text string) (list []any, err error) {
	err = yaml.Unmarshal([]byte(text), &list)
	return list, err
}

func sortKeys(objects ...map[string]any) []string {
	keys := []string{}
	for _, object := range objects {
		keys = append(keys, slices.Sorted(maps.Keys(object))...)
	}
	return keys
}

func listValues(object map[string]any) []any {
	values := []any{}
	for _, key := range sortKeys(object) {
		values = append(values, object[key])
	}
	return values
}
