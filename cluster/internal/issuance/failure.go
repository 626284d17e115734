package issuance

import (
	"crypto/tls"
	"errors"
	"net/http"
	"strings"
	"time"

	"golang.org/x/crypto/acme"

	"github.com/writ-dev/writ/cluster/api"
)

const (
	// transientDelay precedes the first retry of a failure that authorities do not count.
	transientDelay = 5 * time.Second
	// countedDelay precedes that of the others. It keeps a host below five failed challenges an hour.
	countedDelay = time.Minute
	// maxRetryAfter bounds the delay that an authority can ask for.
	maxRetryAfter = 7 * 24 * time.Hour
	// maxCauseRunes bounds the text that an authority can put into an Ingress.
	maxCauseRunes = 500
)

var errAlreadyDue = errors.New("the new certificate is already due for renewal")

// explanation is a failed order in the user's terms, with the delay that it calls for.
type explanation struct {
	cause, remedy string
	firstDelay    time.Duration
	// retryAfter is the least delay.
	retryAfter time.Duration
}

func explainFailure(err error, authority Authority) explanation {
	e := classifyFailure(err, "the authority "+authority.Directory)

	cause := []rune(strings.Join(strings.Fields(e.cause), " "))
	e.cause = string(cause[:min(len(cause), maxCauseRunes)])
	return e
}

func classifyFailure(err error, authority string) explanation {
	const retry = ", then annotate the Ingress with " + api.AnnotationRetryCertificate + "=now"

	if challenge, ok := errors.AsType[*challengeError](err); ok {
		remedy := "point the host's DNS records at the nodes and open port 80"
		if challenge.unpreparedNode != "" {
			remedy += ", and check the version and firewall of the agent at " + challenge.unpreparedNode + ", which did not answer the leader"
		}
		return explanation{cause: challenge.Error(), remedy: remedy + retry, firstDelay: countedDelay}
	}
	if _, ok := errors.AsType[storeError](err); ok {
		return explanation{cause: "it cannot be written: " + err.Error(), remedy: "remove that obstacle" + retry, firstDelay: countedDelay}
	}
	if errors.Is(err, errAlreadyDue) {
		return explanation{cause: err.Error(), remedy: "correct the clock of the leader or of the authority", firstDelay: time.Hour, retryAfter: time.Hour}
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return explanation{cause: authority + " is not trusted: " + err.Error(), remedy: "give all servers its CA with --acme-ca-file", firstDelay: transientDelay}
	}

	problem, isProblem := errors.AsType[*acme.Error](err)
	if !isProblem {
		return explanation{cause: authority + " failed: " + err.Error(), remedy: "check --acme-directory, and that the servers can reach it", firstDelay: transientDelay}
	}

	wait, isLimited := acme.RateLimit(problem)
	switch {
	case isLimited || problem.StatusCode == http.StatusTooManyRequests:
		return explanation{
			cause: authority + " limits the rate: " + problem.Detail, remedy: "wait for the retry, and order fewer certificates",
			firstDelay: countedDelay, retryAfter: min(wait, maxRetryAfter),
		}
	case problem.StatusCode >= http.StatusInternalServerError:
		return explanation{cause: authority + " is down: " + problem.Detail, remedy: "wait for the retry, or name another one in --acme-directory", firstDelay: transientDelay}
	}
	return explanation{cause: authority + " refused: " + problem.Detail, remedy: "check the hosts, --acme-directory and --acme-email" + retry, firstDelay: countedDelay}
}
