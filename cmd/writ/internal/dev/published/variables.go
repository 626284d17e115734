package published

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

var notInVariable = regexp.MustCompile(`[^A-Z0-9]`)

// FormatVariables returns WRIT_URL_NAME with the first URL of each Ingress and Service, and
// WRIT_URL if there is only one URL. The values do not end with a slash.
func FormatVariables(addresses []Address) (variables []string) {
	values := map[string]string{}
	var urls []string
	for _, a := range addresses {
		url := strings.TrimSuffix(a.URL, "/")
		if url == "" {
			continue
		}
		urls = append(urls, url)

		name := "WRIT_URL_" + notInVariable.ReplaceAllString(strings.ToUpper(a.Name), "_")
		if values[name] == "" {
			values[name] = url
		}
	}
	if len(slices.Compact(urls)) == 1 {
		values["WRIT_URL"] = urls[0]
	}

	for _, name := range slices.Sorted(maps.Keys(values)) {
		variables = append(variables, name+"="+values[name])
	}
	return variables
}
