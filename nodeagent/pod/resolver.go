package pod

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

func hostname(p *corev1.Pod) string {
	name := cmp.Or(p.Spec.Hostname, p.Name)
	return name[:min(len(name), 63)]
}

// formatHosts returns the pod's /etc/hosts.
func formatHosts(p *corev1.Pod, domain string) string {
	names := hostname(p)
	if p.Spec.Subdomain != "" {
		names = names + "." + p.Spec.Subdomain + "." + domain + "\t" + names
	}
	var text strings.Builder
	text.WriteString(fmt.Sprintf("127.0.0.1\tlocalhost\n::1\tlocalhost\n%s\t%s\n", p.Status.PodIP, names))
	for _, alias := range p.Spec.HostAliases {
		text.WriteString(alias.IP + "\t" + strings.Join(alias.Hostnames, "\t") + "\n")
	}
	return text.String()
}

// formatResolvConf applies dnsPolicy and dnsConfig to the cluster's resolv.conf.
func formatResolvConf(p *corev1.Pod, cluster string) string {
	base := map[string][]string{}
	for line := range strings.Lines(cluster) {
		if words := strings.Fields(line); len(words) > 1 {
			base[words[0]] = append(base[words[0]], words[1:]...)
		}
	}
	servers, searches, options := base["nameserver"], base["search"], base["options"]
	switch p.Spec.DNSPolicy {
	case corev1.DNSNone:
		servers, searches, options = nil, nil, nil
	case corev1.DNSDefault: // pods reach the node's resolver only through the cluster's
		searches, options = nil, nil
	}
	config := valueOf(p.Spec.DNSConfig)
	for _, option := range config.Options {
		options = slices.DeleteFunc(options, func(o string) bool { return strings.HasPrefix(o+":", option.Name+":") })
		options = append(options, strings.TrimSuffix(option.Name+":"+valueOf(option.Value), ":"))
	}
	var text strings.Builder
	for _, server := range appendUnique(servers, config.Nameservers) {
		fmt.Fprintln(&text, "nameserver", server)
	}
	if searches = appendUnique(searches, config.Searches); len(searches) > 0 {
		fmt.Fprintln(&text, "search", strings.Join(searches, " "))
	}
	if len(options) > 0 {
		fmt.Fprintln(&text, "options", strings.Join(options, " "))
	}
	return text.String()
}

func appendUnique(list, more []string) []string {
	for _, s := range more {
		if !slices.Contains(list, s) {
			list = append(list, s)
		}
	}
	return list
}
