package need

import (
	"cmp"
	"slices"

	"github.com/writ-dev/writ/apply/internal/lower"
	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
	"github.com/writ-dev/writ/render"
)

const (
	labelWaypoint = "istio.io/use-waypoint"
	hintProvision = "or set kubernetes.dependencies to provision, and restrict access with the mesh's own policies"
)

// checkMeshes requires that the policies which isolate pods admit the mesh of those pods.
func checkMeshes(in Input) (findings []Finding) {
	for _, policy := range in.Objects {
		if !isFirstDefaultPolicy(in, policy.Object) {
			continue
		}

		found := checkAdmittedMeshes(in, policy.Object)
		for _, f := range slices.Compact(found) {
			f.Key = policy.Key()
			findings = append(findings, f)
		}
	}
	return findings
}

func checkAdmittedMeshes(in Input, policy object.Object) (findings []Finding) {
	admitted := lower.ListAdmittedMeshes(policy)
	namespace := in.Facts.ReadNamespace(policy.Namespace(), object.Object{})
	if !namespace.IsKnown() && in.Facts.Stated.Mesh == "" && len(admitted) == 0 {
		fix := "if you know the mesh, " + hintState("mesh: none") + ", or istio, istio-ambient or linkerd"
		return reportUnknown(namespace.Unknown, fix, "the pods are in a service mesh, which the policies would block")
	}

	for _, o := range in.Objects {
		if o.Namespace() != policy.Namespace() {
			continue
		}

		if api.Service.Is(o.Object) && slices.Contains(admitted, render.MeshIstioAmbient) {
			waypoint := cmp.Or(o.Meta().Labels[labelWaypoint], namespace.Value.Labels[labelWaypoint], "none")
			if waypoint != "none" {
				findings = append(findings, reportUnmet("label the Service "+labelWaypoint+"=none, "+hintProvision,
					"Istio sends the callers of Service %s through the waypoint %s, which hides them from NetworkPolicies", o.Name(), waypoint)...)
			}
		}

		template, _ := api.PodTemplate(o.Object)
		if template == nil {
			continue
		}

		name := in.Facts.FindMesh(namespace, template).Value
		if mesh, isMeshed := lower.LookUpMesh(name); isMeshed && !slices.Contains(admitted, name) {
			findings = append(findings, reportUnmet("apply the documents again, which compiles the policies for the mesh",
				"the release's policies would block %s, which its pods have joined", mesh.Title)...)
		}
	}
	return findings
}

// checkControlPlanes reports what the policies assume about a mesh, and what they cannot do in it.
func checkControlPlanes(in Input, o Object) (findings []Finding) {
	if !isFirstDefaultPolicy(in, o.Object) {
		return nil
	}

	for _, name := range lower.ListAdmittedMeshes(o.Object) {
		mesh, _ := lower.LookUpMesh(name)
		if mesh.AlwaysTunnels {
			findings = append(findings, reportUnmet("restrict ports with the mesh's own policies",
				"%s carries connections on port %d, so the policies decide which workloads connect, but not to which ports", mesh.Title, mesh.Tunnel)...)
		}
		if len(mesh.ControlPorts) == 0 || in.Facts.Stated.MeshNamespace != "" {
			continue
		}

		assumed := in.Facts.FindMeshNamespace(name)
		fix := "if you know its namespace, " + hintState("meshNamespace: NAME")
		if home := in.Facts.Get(api.Namespace.Key("", assumed)); !home.IsKnown() {
			findings = append(findings, reportUnknown(home.Unknown, fix, "the control plane of %s is where the policies admit it", mesh.Title)...)
		} else if home.Value.IsZero() {
			findings = append(findings, reportUnmet(fix, "the policies admit the control plane of %s in namespace %s, which does not exist", mesh.Title, assumed)...)
		}
	}
	return findings
}

// isFirstDefaultPolicy reports whether a policy stands for those of its namespace, which admit the same meshes.
func isFirstDefaultPolicy(in Input, policy object.Object) bool {
	if !lower.IsDefaultPolicy(policy) {
		return false
	}

	first := slices.IndexFunc(in.Objects, func(o Object) bool { return o.Namespace() == policy.Namespace() && lower.IsDefaultPolicy(o.Object) })
	return in.Objects[first].Key() == policy.Key()
}
