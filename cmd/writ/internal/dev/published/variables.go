package published

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
)

var notInVariable = regexp.MustCompile(`[^A-Z0-9]`)

// publicSuffix ends the name of the second Service, with which the library publishes an app.
const publicSuffix = "-public"

// FormatVariables returns WRIT_URL_NAME with the first URL of each Ingress and Service, and
// WRIT_URL if there is only one HTTP(S) URL, or else only one address. NAME-public also counts as
// NAME, unless that is taken. The values do not end with a slash.
func FormatVariables(addresses []Address) (variables []string) {
	addresses = slices.DeleteFunc(slices.Clone(addresses), func(a Address) bool { return a.URL == "" })

	values := map[string]string{}
	setOnce := func(name string, a Address) {
		name = "WRIT_URL_" + notInVariable.ReplaceAllString(strings.ToUpper(name), "_")
		values[name] = cmp.Or(values[name], strings.TrimSuffix(a.URL, "/"))
	}
	for _, a := range addresses {
		setOnce(a.Name, a)
	}
	for _, a := range addresses {
		setOnce(strings.TrimSuffix(a.Name, publicSuffix), a)
	}
	if urls := listMainURLs(addresses); len(urls) == 1 {
		values["WRIT_URL"] = urls[0]
	}

	for _, name := range slices.Sorted(maps.Keys(values)) {
		variables = append(variables, name+"="+values[name])
	}
	return variables
}

// listMainURLs returns the distinct HTTP(S) URLs or, if there is none, the other addresses.
func listMainURLs(addresses []Address) []string {
	var web, others []string
	for _, a := range addresses {
		url := strings.TrimSuffix(a.URL, "/")
		if strings.HasPrefix(url, "http://") || strings.HasPrefix(url, "https://") {
			web = append(web, url)
		} else {
			others = append(others, url)
		}
	}

	if len(web) > 0 {
		return slices.Compact(web)
	}
	return slices.Compact(others)
}
