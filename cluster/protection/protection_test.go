package protection

import (
	"strings"
	"testing"
)

// hashes are what htpasswd and openssl passwd make of "sesame".
var hashes = []string{
	"$2y$05$OPnJsa9N1eA1EczEPC041OR/viiatPsxYMofUUBbOqbtx9/BMOMYW",
	"$apr1$9s7fSXEO$RRdS40jMl9p3jOmvo4cSz1",
	"{SHA}CEo1Ae3vaEXy8eQZjsOiuBz1xrw=",
	"$5$QhiiaN9e.teIivpx$jgu8dkUHLdATy8VtgfXUm4qcMjwPKC9afMn6a/./A8B",
	"$6$rounds=2000$O6a33NeySEoPTY9Z$uty5DB82/tsFvdesgcDy3DJzZsBwSME1MZ1jw66gobRi4Bh7FA2NY6mLZhGR07/BuRBd2SL8ZpDr2TNsUaIfs0",
	"$1$23OqLMht$zl8LFYSrFj1zvTwbk3mce0",
	"{PLAIN}sesame",
}

// desHash is that of htpasswd -d.
const desHash = "F87QGdjiQOuzw"

func TestParseUsers(t *testing.T) {
	for _, hash := range hashes {
		for auth, data := range map[BasicAuth]map[string][]byte{
			{}:            {"auth": []byte("\ufeff# the team\r\n\r\nann:" + hash + ":a comment\r\n")},
			{IsMap: true}: {"ann": []byte(hash + "\n")},
		} {
			users, err := auth.ParseUsers(data)
			isWrong := users.Verify("ann", "other") || users.Verify("ann", hash) || users.Verify("bob", "sesame")
			if err != nil || !users.Verify("ann", "sesame") || isWrong {
				t.Errorf("%+v, %s: wrong verdicts, %v", auth, hash, err)
			}
		}
	}
}

func TestInvalidPasswordsAdmitNobody(t *testing.T) {
	tooSlow := strings.Replace(hashes[0], "$05$", "$31$", 1)
	for _, hash := range []string{"sesame", desHash, tooSlow, "$6$", ""} {
		users, err := BasicAuth{}.ParseUsers(map[string][]byte{"auth": []byte("bob:{PLAIN}x\nann:" + hash)})
		if err == nil || err.Error() != "line 2 of key auth has no supported password hash" {
			t.Errorf("%q: got %v", hash, err)
		}
		if users.Verify("ann", hash) || !users.Verify("bob", "x") {
			t.Errorf("%q: wrong verdicts", hash)
		}
	}
}

func FuzzParseUsers(f *testing.F) {
	for _, hash := range hashes {
		f.Add("ann:" + hash)
	}

	f.Fuzz(func(t *testing.T, file string) {
		users, err := BasicAuth{}.ParseUsers(map[string][]byte{"auth": []byte(file)})
		if len(users) == 0 && err == nil {
			t.Error("no user, and no error")
		}
		if users.Verify("ann", "\nnever a line") {
			t.Error("a wrong password is accepted")
		}
	})
}

func TestRead(t *testing.T) {
	// The values are the rejected keys.
	for annotations, want := range map[string]string{
		"auth-type=basic auth-secret=team/users auth-realm=Staff":          "",
		"allowlist-source-range=192.0.2.1,2001:db8::/32 satisfy=any":       "",
		"proxy-body-size=8m cors-allow-methods=GET use-regex=false":        "",
		"enable-modsecurity=false enable-global-auth=false":                "",
		"example.com/author=ann cert-manager.io/issuer=public":             "",
		"auth-url=http://a " + AnnotationIgnore + "=" + nginx + "auth-url": "",
		"traefik.ingress.kubernetes.io/router.entrypoints=web,websecure":   "",

		"auth-type=digest auth-secret=users":      "auth-type",
		"auth-type=basic":                         "auth-type",
		"auth-secret=users":                       "auth-secret",
		"auth-type=basic auth-secret=other/users": "auth-secret",
		"whitelist-source-range=":                 "whitelist-source-range",
		"denylist-source-range=office":            "denylist-source-range",
		"force-ssl-redirect=yes":                  "force-ssl-redirect",
		"allowlist-source-range=192.0.2.1 whitelist-source-range=192.0.2.2": "whitelist-source-range",

		"rewrite-target=/":                       "rewrite-target",
		"use-regex=true":                         "use-regex",
		"nginx.org/path-regex=case_insensitive":  "path-regex",
		"permanent-redirect=https://example.com": "permanent-redirect",
		"canary=true":                            "canary",
		"app-root=/ui":                           "app-root",
		"backend-protocol=GRPC":                  "backend-protocol",
		"konghq.com/strip-path=true":             "strip-path",
		"backend-protocol=HTTP alb.ingress.kubernetes.io/target-type=ip":        "",
		"rewrite-target=/ " + AnnotationIgnore + "=" + nginx + "rewrite-target": "",

		"auth-url=http://a":                                   "auth-url",
		"auth-tls-secret=team/ca":                             "auth-tls-secret",
		"server-snippet=deny":                                 "server-snippet",
		"limit-rps=5":                                         "limit-rps",
		"allow-list-source-range=192.0.2.1":                   "allow-list-source-range",
		"ingress.kubernetes.io/auth-type=basic":               "auth-type",
		"traefik.ingress.kubernetes.io/router.middlewares=a":  "router.middlewares",
		"alb.ingress.kubernetes.io/inbound-cidrs=192.0.2.0/8": "inbound-cidrs",
		"alb.ingress.kubernetes.io/scheme=internal":           "scheme",
		"haproxy.org/allow-list=192.0.2.1":                    "allow-list",
		"nginx.org/basic-auth-secret=users":                   "basic-auth-secret",
		"konghq.com/plugins=key-auth":                         "plugins",
		"kubernetes.io/ingress.allow-http=false":              "ingress.allow-http",
	} {
		_, problems := Read(buildIngress(annotations))
		isRejected := len(problems) == 1 && strings.HasSuffix(problems[0].Path, "/"+want+`"]`)
		if want == "" && len(problems) > 0 || want != "" && !isRejected {
			t.Errorf("%s: got %v, want %q", annotations, problems, want)
		}
	}
}
