package protection

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/tg123/go-htpasswd"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/writ-dev/writ/cluster/api"
)

// maxPasswordBytes bounds the work for one attempt.
const maxPasswordBytes = 256

// hashFormat has the hashes that can be checked in bounded time: bcrypt up to cost 14,
// SHA-crypt below a million rounds, MD5-crypt, SHA-1 and marked plain text.
var hashFormat = regexp.MustCompile(`^(` +
	`\$2[aby]\$(0[4-9]|1[0-4])\$[./A-Za-z0-9]{53}` +
	`|\$[56]\$(rounds=[1-9][0-9]{3,5}\$)?[./A-Za-z0-9]{1,16}\$[./A-Za-z0-9]{43,86}` +
	`|\$(apr1|1)\$[./A-Za-z0-9]{1,8}\$[./A-Za-z0-9]{22}` +
	`|\{S?SHA\}[+/A-Za-z0-9]+=*` +
	`|\{PLAIN\}.+)$`)

// Users has the password hash of each user.
type Users map[string]htpasswd.EncodedPasswd

// Verify reports whether a user has a password. It can take a second.
func (u Users) Verify(user, password string) bool {
	hash := u[user]
	return hash != nil && len(password) <= maxPasswordBytes && hash.MatchesPassword(password)
}

// ParseUsers reads the data of the Secret. With an error, it also returns the valid users.
// The error has nothing of the Secret's values.
func (a BasicAuth) ParseUsers(data map[string][]byte) (Users, error) {
	users := Users{}
	var errs []error
	add := func(place, user, hash string) {
		parsed := parseHash(hash)
		switch {
		case user == "" || parsed == nil:
			errs = append(errs, fmt.Errorf("%s has no supported password hash", place))
		case users[user] == nil:
			users[user] = parsed
		}
	}

	if a.IsMap {
		for _, user := range slices.Sorted(maps.Keys(data)) {
			add("key "+user, user, strings.TrimSpace(string(data[user])))
		}
	} else if file, ok := data["auth"]; ok {
		for i, line := range strings.Split(strings.TrimPrefix(string(file), "\ufeff"), "\n") {
			line = strings.TrimSpace(line)
			if line == "" || strings.HasPrefix(line, "#") {
				continue
			}

			user, rest, _ := strings.Cut(line, ":")
			hash, _, _ := strings.Cut(rest, ":") // a comment may follow
			add(fmt.Sprintf("line %d of key auth", i+1), user, hash)
		}
	} else {
		return nil, errors.New("it has no key auth")
	}

	switch {
	case len(errs) > 0:
		return users, errs[0]
	case len(users) == 0:
		return nil, errors.New("it has no user")
	}
	return users, nil
}

// CheckPasswords says what is wrong with the Secret of an Ingress's basic authentication, or
// returns "". The error is a failure to read it.
func CheckPasswords(ctx context.Context, c api.Client, in *networkingv1.Ingress) (problem string, _ error) {
	rules, _ := Read(in)
	auth := rules.BasicAuth
	if auth == nil || auth.Secret == "" {
		return "", nil
	}

	o, err := c.Get(ctx, api.Secret.Key(in.Namespace, auth.Secret))
	if apierrors.IsNotFound(err) {
		return "requests get 503, because Secret " + auth.Secret + " does not exist", nil
	}
	if err != nil {
		return "", err
	}
	secret, err := api.Decode[corev1.Secret](o)
	if err != nil {
		return "", err
	}

	switch users, err := auth.ParseUsers(secret.Data); {
	case err == nil:
		return "", nil
	case len(users) == 0:
		return fmt.Sprintf("requests get 503, because Secret %s is invalid: %v", auth.Secret, err), nil
	default:
		return fmt.Sprintf("some users of Secret %s cannot log in: %v", auth.Secret, err), nil
	}
}

// HintPasswords is the remedy for an error of ParseUsers.
const HintPasswords = "store the output of 'htpasswd -nB USER' in the Secret's key auth"

// parseHash returns nil for an unsupported hash.
func parseHash(text string) htpasswd.EncodedPasswd {
	if !hashFormat.MatchString(text) {
		return nil
	}

	// The library would also accept the marker as part of the password.
	parsers := htpasswd.DefaultSystems
	if password, isPlain := strings.CutPrefix(text, "{PLAIN}"); isPlain {
		parsers = []htpasswd.PasswdParser{htpasswd.AcceptPlain}
		text = password
	}

	for _, parse := range parsers {
		hash, err := parse(text)
		if err != nil {
			return nil
		}
		if hash != nil {
			return hash
		}
	}
	return nil
}
