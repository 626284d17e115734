package apiserver_test

import "testing"

func TestSchedulerKindsAreEmpty(t *testing.T) {
	h, admin := startRequester(t)
	other := admin.withRights(h, "other", `{apiGroups: [""], resources: [pods], verbs: [list]}`)

	for kind, path := range map[string]string{
		"CSIDriver":          "/apis/storage.k8s.io/v1/csidrivers",
		"CSINode":            "/apis/storage.k8s.io/v1/csinodes",
		"CSIStorageCapacity": "/apis/storage.k8s.io/v1/csistoragecapacities",
		"VolumeAttachment":   "/apis/storage.k8s.io/v1/volumeattachments",
		"DeviceClass":        "/apis/resource.k8s.io/v1/deviceclasses",
		"ResourceClaim":      "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims",
		"ResourceSlice":      "/apis/resource.k8s.io/v1/resourceslices",
	} {
		admin.expect("GET "+path+"?limit=500", "", 200, kind+"List", `"items":[]`)
		other.expect("GET "+path, "", 403)
		other.expect("GET "+path+"?watch=true", "", 403)
		for _, write := range []string{"POST " + path, "DELETE " + path, "PUT " + path + "/a", "PATCH " + path + "/a"} {
			admin.expect(write, `metadata: {name: a}`, 404, "not supported by Writ: "+kind)
		}
		admin.expect("GET /apis/storage.k8s.io/v1", "", 200, "!"+kind)
	}

	admin.expect("GET /apis", "", 200, "!resource.k8s.io")
	admin.expect("GET /apis/storage.k8s.io/v1/csinodes?watch=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true&timeoutSeconds=1",
		"", 200, `"kind":"CSINode"`, "k8s.io/initial-events-end")
}
