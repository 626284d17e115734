package published

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestFormatVariables(t *testing.T) {
	db := Address{Name: "db", URL: "127.0.0.1:1"}
	web := Address{Name: "web", URL: "http://127.0.0.1:2/"}
	public := Address{Name: "web-public", URL: "https://127.0.0.1:3"}

	for _, test := range []struct {
		addresses []Address
		want      string
	}{
		{[]Address{db}, "WRIT_URL=127.0.0.1:1 WRIT_URL_DB=127.0.0.1:1"},
		{[]Address{db, web}, "WRIT_URL=http://127.0.0.1:2 WRIT_URL_DB=127.0.0.1:1 WRIT_URL_WEB=http://127.0.0.1:2"},
		{[]Address{public}, "WRIT_URL=https://127.0.0.1:3 WRIT_URL_WEB=https://127.0.0.1:3 WRIT_URL_WEB_PUBLIC=https://127.0.0.1:3"},
		{[]Address{public, web}, "WRIT_URL_WEB=http://127.0.0.1:2 WRIT_URL_WEB_PUBLIC=https://127.0.0.1:3"},
	} {
		if got := strings.Join(FormatVariables(test.addresses), " "); got != test.want {
			t.Errorf("got %s, want %s", got, test.want)
		}
	}
}

func TestGuessScheme(t *testing.T) {
	for _, test := range []struct {
		port corev1.ServicePort
		want string
	}{
		{corev1.ServicePort{Name: "main", Port: 80}, "http://"},
		{corev1.ServicePort{Name: "main", Port: 3000}, ""},
		{corev1.ServicePort{Name: "main", Port: 3000, AppProtocol: new("http")}, "http://"},
		{corev1.ServicePort{Name: "main", Port: 8080, AppProtocol: new("https")}, "https://"},
	} {
		if got := GuessScheme(test.port); got != test.want {
			t.Errorf("%v: got %q, want %q", test.port, got, test.want)
		}
	}
}
