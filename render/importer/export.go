package importer

import (
	"slices"
	"strings"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/lang"
	"github.com/writ-dev/writ/render"
)

var (
	serverMetadata = []string{
		"uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp",
		"deletionGracePeriodSeconds", "managedFields", "selfLink", "ownerReferences",
	}
	serverAnnotations = []string{
		"kubectl.kubernetes.io/last-applied-configuration", "deployment.kubernetes.io/revision", "writ.dev/release", "writ.dev/denied-hosts", "writ.dev/address",
		"deprecated.daemonset.template.generation", "pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller",
		"volume.kubernetes.io/selected-node", "volume.kubernetes.io/storage-provisioner", "volume.beta.kubernetes.io/storage-provisioner",
	}
)

// cleanExports removes cluster state from the documents that kubectl get printed.
// Other documents are unchanged.
func (im *importer) cleanExports(documents []render.Document) (kept []render.Document, _ error) {
	for _, d := range documents {
		v, err := lang.ParseJSON(d.Origin.Pos.File, d.Object.JSON())
		if err != nil {
			return nil, err
		}
		if readText(v, "metadata", "uid")+readText(v, "metadata", "resourceVersion") == "" {
			kept = append(kept, d)
			continue
		}
		key := d.Object.Key()
		if creator := findCreator(key, v); creator != "" {
			im.addNote("skipped %s: %s creates it", key, creator)
			continue
		}
		var removed []string
		for _, names := range listServerFields(key, v) {
			if readField(v, names...).Kind != lang.Null {
				v, removed = removeField(v, names...), append(removed, names[len(names)-1])
			}
		}
		im.addNote("%s: removed %s", key, strings.Join(slices.Compact(removed), ", "))
		if d.Object, err = object.Parse(v.AppendJSON(nil)); err != nil {
			return nil, err
		}
		kept = append(kept, d)
	}
	return kept, nil
}

func readField(v lang.Value, names ...string) lang.Value {
	for _, name := range names {
		v, _ = v.Field(name)
	}
	return v
}

func readText(v lang.Value, names ...string) string { return readField(v, names...).Text }

// findCreator names what generates an object, or returns "".
func findCreator(k object.Key, v lang.Value) string {
	for _, owner := range readField(v, "metadata", "ownerReferences").Items {
		if readText(owner, "controller") == "true" {
			return readText(owner, "kind") + " " + readText(owner, "name")
		}
	}
	if k.Kind == "ConfigMap" && k.Name == "kube-root-ca.crt" || k == (object.Key{Kind: "Service", Namespace: "default", Name: "kubernetes"}) {
		return "the cluster"
	}
	// The history of a release.
	if k.Kind == "ConfigMap" && strings.HasPrefix(k.Name, "writ-") && readText(v, "metadata", "labels", "app.kubernetes.io/managed-by") == api.ManagerApply {
		return "writ apply"
	}
	return ""
}

// listServerFields returns the fields that tie an object to the cluster it came from.
func listServerFields(k object.Key, v lang.Value) [][]string {
	fields := [][]string{{"status"}}
	for _, name := range serverMetadata {
		fields = append(fields, []string{"metadata", name})
	}
	for _, name := range serverAnnotations {
		fields = append(fields, []string{"metadata", "annotations", name})
	}
	switch kind := k.Group + "/" + k.Kind; {
	case kind == "/Service" && readText(v, "spec", "clusterIP") != "None":
		fields = append(fields, []string{"spec", "clusterIP"}, []string{"spec", "clusterIPs"})
	case kind == "/PersistentVolumeClaim" && readText(v, "metadata", "annotations", "pv.kubernetes.io/bound-by-controller") != "":
		fields = append(fields, []string{"spec", "volumeName"})
	case kind == "batch/Job" && readText(v, "spec", "manualSelector") != "true":
		fields = append(fields, []string{"spec", "selector"})
		for _, name := range []string{"controller-uid", "batch.kubernetes.io/controller-uid"} {
			fields = append(fields, []string{"metadata", "labels", name}, []string{"spec", "template", "metadata", "labels", name})
		}
	}
	return fields
}
