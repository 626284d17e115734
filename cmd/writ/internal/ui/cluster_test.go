package ui

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
)

func TestClusterPage(t *testing.T) {
	f := newFixture(t)
	f.create(`{apiVersion: v1, kind: Node, metadata: {name: n1}, spec: {unschedulable: true}}`,
		`{apiVersion: v1, kind: ConfigMap, metadata: {name: writ-backup, namespace: kube-system}, data: {record.json: '{"failure": "<b>full"}'}}`)

	url := f.start(Options{}) + "cluster?section="
	expect(t, get(url+"health"), "Not healthy", "NodeCordoned", "writ uncordon n1", "&lt;b&gt;full", "Not checked")
	expect(t, get(url+"servers"), "1 of 1 voters", "leader", "GiB")
	expect(t, get(url+"nodes"), "n1", "NodeNotReady, NodeCordoned", "Unknown", "!OK")
	expect(t, get(url+"volumes"), "There are no volumes.")
	expect(t, get(url+"backups"), "BackupFailed, NoBackup", "Never")
}

func TestClusterPageWithoutQuorum(t *testing.T) {
	f := newFixture(t)
	view := api.ClusterStatus{Members: []api.MemberStatus{{Address: "a"}, {Address: "b", Error: "refused"}, {Address: "c", Error: "refused"}}}
	f.answer(api.PathMembers, http.StatusOK, string(must(json.Marshal(view))))

	expect(t, getPage(f.start(Options{}), "cluster"), "NoQuorum", "ServerUnreachable", "Unavailable: there is no leader", "!There are no", "!>OK<")
}
