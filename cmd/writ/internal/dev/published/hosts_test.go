package published

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// The test follows no URL that is not on loopback.
func TestServeHosts(t *testing.T) {
	secure := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.SetCookie(w, &http.Cookie{Name: "session", Value: "1", Domain: "shop.example.com", Secure: true})
		fmt.Fprintln(w, r.TLS.ServerName, r.Host, r.URL, r.Header.Get("Origin"))
	}))
	defer secure.Close()
	plain := httptest.NewServer(http.RedirectHandler("https://shop.example.com/login?next=1", http.StatusFound))
	defer plain.Close()
	insisting := httptest.NewServer(http.RedirectHandler("https://blog.example.com/", http.StatusFound))
	defer insisting.Close()

	secureURL := strings.Replace(secure.URL, "127.0.0.1", "shop.example.com", 1)
	addresses, stop, err := ServeHosts([]Address{
		{URL: strings.Replace(plain.URL, "127.0.0.1", "shop.example.com", 1) + "/cart", IP: "127.0.0.1"},
		{URL: secureURL + "/cart", IP: "127.0.0.1"},
		{URL: "127.0.0.1:5432"},
		{URL: strings.Replace(insisting.URL, "127.0.0.1", "blog.example.com", 1), IP: "127.0.0.1"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	if addresses[2].URL != "127.0.0.1:5432" {
		t.Errorf("the address of a Service has become %s", addresses[2].URL)
	}

	send := func(url string) *http.Response {
		if !strings.HasPrefix(url, "http://127.0.0.1:") {
			t.Fatalf("%s is not on loopback", url)
		}
		request := httptest.NewRequest(http.MethodGet, url, nil)
		request.Header.Set("Origin", "http://"+request.Host)
		response, err := new(http.Transport).RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { response.Body.Close() })
		return response
	}
	response := send(send(addresses[0].URL).Header.Get("Location"))

	body, _ := io.ReadAll(response.Body)
	want := fmt.Sprintln("shop.example.com", strings.TrimPrefix(secureURL, "https://"), "/login?next=1", secureURL)
	if string(body) != want {
		t.Errorf("the application got %q, want %q", body, want)
	}
	if cookie := response.Header.Get("Set-Cookie"); cookie != "session=1" {
		t.Errorf("a client would not return the cookie %q to a loopback port", cookie)
	}
	if location := send(addresses[3].URL).Header.Get("Location"); location != addresses[3].URL {
		t.Errorf("a host without HTTPS redirects to %s", location)
	}
}
