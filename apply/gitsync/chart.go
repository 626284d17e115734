package gitsync

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/writ-dev/writ/apply/internal/notify"
)

// ValidateChartHosts checks the entries of a list for [CheckChartRepository].
func ValidateChartHosts(entries ...string) error {
	_, err := notify.ParseHostsOf("chart", entries)
	return err
}

// CheckChartRepository keeps a Git repository from choosing whom the controller calls. It returns
// what an administrator must do, unless the hosts include that of a chart repository.
func CheckChartRepository(hosts []string, repository string) error {
	allowed, err := notify.ParseHostsOf("chart", hosts)
	u, urlErr := url.Parse(strings.Replace(repository, "oci://", "https://", 1))
	if err := cmp.Or(err, urlErr); err != nil || allowed.Allows(u) {
		return err
	}

	entry := strings.TrimPrefix(u.Scheme+"://"+u.Host, "https://")
	return fmt.Errorf("an administrator passes '--chart-host %s' to 'writ sync install' or 'writ sync run', or '--sync-chart-host' to 'writ server'; or commit .writ/charts", entry)
}
