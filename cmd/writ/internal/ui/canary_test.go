package ui

import "testing"

func TestCanary(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.create(formatDeployment("default", "plain", 0, "image: a"), `
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: default
  annotations: {writ.dev/canary: "pods: [3]", writ.dev/canary-state: '{"stable": "web-1", "message": "canary step 1 of 1: <b>"}'}
spec:
  minReadySeconds: 31536000
  progressDeadlineSeconds: 31536001
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: a}]}}`, `
apiVersion: writ.dev/v1alpha1
kind: Release
metadata: {name: shop, namespace: default}
spec:
  revision: 1
  digest: sha256:0000000000000000000000000000000000000000000000000000000000000000
  appliedAt: "2026-01-01T00:00:00Z"
  inventory: [{group: apps, kind: Deployment, namespace: default, name: web}, {group: apps, kind: Deployment, namespace: default, name: plain}]
  canary: {digest: d, failure: "Deployment.apps default/web: check errors failed"}`)
	root := f.start(Options{})
	expect(t, get(root+"default/Deployment/web?section=canary"), "canary step 1 of 1", "!<b>", "check errors failed", "pods: [3]")
	expect(t, get(root+"default/Deployment/plain?section=canary"), "None is declared", "!failed")
	expect(t, get(root+"releases?section=releases"), "the last canary failed")
}
