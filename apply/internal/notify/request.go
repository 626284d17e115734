package notify

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"

	"github.com/writ-dev/writ/cluster/api"
)

// The states of a Message.
const (
	Pending = "pending"
	Waiting = "waiting" // for approval
	Success = "success"
	Failure = "failure"
	// Superseded ends the commit status of a commit that was replaced before it had a result.
	Superseded = "superseded"
)

// The names of the states in a commit status.
var (
	gitHubStates = map[string]string{Pending: "pending", Waiting: "pending", Success: "success", Failure: "failure", Superseded: "error"}
	gitLabStates = map[string]string{Pending: "pending", Waiting: "pending", Success: "success", Failure: "failed", Superseded: "canceled"}
)

// Message is the result of a commit, and the body of a generic webhook.
type Message struct {
	Namespace string `json:"namespace"`
	Source    string `json:"source"`
	Context   string `json:"context"`
	Repo      string `json:"repo"`
	// Revision is as in the Source's status. It and Commit are empty if none was fetched.
	Revision string    `json:"revision,omitempty"`
	Commit   string    `json:"commit,omitempty"`
	State    string    `json:"state"`
	Reason   string    `json:"reason"`
	Text     string    `json:"message"`
	Time     time.Time `json:"time"`
	// Ref is the branch or tag that led to Commit, if any.
	Ref string `json:"-"`
}

// Receiver is a notification with the data of its Secret.
type Receiver struct {
	api.SourceNotification
	Secret map[string][]byte
}

// IsCommitStatus reports whether a notification is about a commit only.
func IsCommitStatus(n api.SourceNotification) bool {
	return n.Type == api.NotifyGitHub || n.Type == api.NotifyGitLab
}

func (r Receiver) readKey(key string) string { return strings.TrimSpace(string(r.Secret[key])) }

type request struct {
	url    *url.URL
	header http.Header
	body   []byte
}

// The limits of the receivers, in characters.
const maxGitHubText, maxGitLabText, maxSlackText = 140, 255, 3000

func (r Receiver) buildRequest(m Message) (q request, err error) {
	q.header = http.Header{"Content-Type": {"application/json"}, "User-Agent": {"writ-sync"}}
	if IsCommitStatus(r.SourceNotification) {
		return r.buildStatus(q, m)
	}
	if q.url, err = url.Parse(r.readKey("address")); err != nil || q.url.Host == "" || defaultPorts[q.url.Scheme] == "" {
		return q, fmt.Errorf("the Secret %s has no URL under the key 'address' (fix: set it to the webhook's https URL)", r.SecretRef.Name)
	}
	if r.Type == api.NotifySlack {
		q.body, err = json.Marshal(buildSlackMessage(m))
		return q, err
	}
	q.body, err = json.Marshal(m)
	if key := r.readKey("token"); key != "" {
		mac := hmac.New(sha256.New, []byte(key))
		mac.Write(q.body)
		q.header.Set("X-Hub-Signature-256", fmt.Sprintf("sha256=%x", mac.Sum(nil)))
	}
	return q, err
}

type slackMessage struct {
	Text        string `json:"text"`
	Markdown    bool   `json:"mrkdwn"`
	UnfurlLinks bool   `json:"unfurl_links"`
	UnfurlMedia bool   `json:"unfurl_media"`
}

// buildSlackMessage turns markup off, and escapes what would make a mention or a link.
func buildSlackMessage(m Message) slackMessage {
	revision := m.Revision[:min(len(m.Revision), strings.LastIndexByte(m.Revision, ':')+13)]
	text := shorten(strings.TrimSpace(m.Context+" "+revision)+": "+m.State+": "+m.Text, maxSlackText)
	return slackMessage{Text: strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(text)}
}

func (r Receiver) buildStatus(q request, m Message) (_ request, err error) {
	token := r.readKey("token")
	if token == "" || strings.ContainsFunc(token, unicode.IsControl) {
		return q, fmt.Errorf("the Secret %s has no single-line value under the key 'token' (fix: set it to a token that may write commit statuses)", r.SecretRef.Name)
	}
	base, project, err := r.locateProject(m.Repo)
	if err != nil {
		return q, err
	}
	var body map[string]string
	if r.Type == api.NotifyGitHub {
		owner, name, _ := strings.Cut(project, "/")
		base += "/repos/" + url.PathEscape(owner) + "/" + url.PathEscape(name)
		body = map[string]string{"state": gitHubStates[m.State], "context": shorten(m.Context, maxGitLabText), "description": shorten(m.Text, maxGitHubText)}
		q.header.Set("Accept", "application/vnd.github+json")
	} else {
		base += "/projects/" + url.PathEscape(project)
		body = map[string]string{"state": gitLabStates[m.State], "name": shorten(m.Context, maxGitLabText), "description": shorten(m.Text, maxGitLabText)}
		if m.Ref != "" { // without it, GitLab picks any branch that has the commit
			body["ref"] = m.Ref
		}
	}
	q.header.Set("Authorization", "Bearer "+token)
	if q.url, err = url.Parse(base + "/statuses/" + m.Commit); err != nil {
		return q, errors.New("the API URL is invalid (fix: correct apiURL in .spec.notifications)")
	}
	q.body, err = json.Marshal(body)
	return q, err
}

// locateProject returns the API's base URL and the project's path for a repository URL.
func (r Receiver) locateProject(repo string) (base, project string, err error) {
	if !strings.Contains(repo, "://") { // USER@HOST:PATH
		repo = "ssh://" + strings.Replace(repo, ":", "/", 1)
	}
	u, err := url.Parse(repo)
	if err != nil || u.Host == "" {
		u = &url.URL{}
	}
	host := strings.ToLower(u.Host)
	if u.Scheme == "ssh" {
		host = strings.TrimSuffix(host, ":"+u.Port())
	}
	switch {
	case r.APIURL != "", host == "":
		base = strings.TrimRight(r.APIURL, "/")
	case r.Type == api.NotifyGitLab:
		base = "https://" + strings.TrimPrefix(host, "altssh.") + "/api/v4"
	case host == "github.com", host == "ssh.github.com", host == "www.github.com":
		base = "https://api.github.com"
	case strings.HasSuffix(host, ".ghe.com"):
		base = "https://api." + host
	default:
		base = "https://" + host + "/api/v3"
	}
	project = strings.TrimSuffix(strings.Trim(u.Path, "/"), ".git")
	if root, ok := strings.CutPrefix(strings.TrimSuffix(base, "api/v4"), "https://"+host+"/"); ok && u.Scheme == "https" {
		project = strings.TrimPrefix(project, root) // GitLab below a path
	}
	if project = cmp.Or(strings.Trim(r.Repository, "/"), project); base == "" || project == "" || r.Type == api.NotifyGitHub && strings.Count(project, "/") != 1 {
		return "", "", errors.New("the repository URL names no project (fix: set apiURL, and repository as OWNER/NAME, in .spec.notifications)")
	}
	return base, project, nil
}

// shorten returns one line of at most limit characters. GitHub rejects those that
// take four bytes.
func shorten(text string, limit int) string {
	runes := []rune(strings.Map(func(r rune) rune {
		switch {
		case unicode.IsControl(r):
			return ' '
		case r > 0xffff:
			return '?'
		}
		return r
	}, text))
	if len(runes) > limit {
		return string(runes[:limit-3]) + "..."
	}
	return string(runes)
}
