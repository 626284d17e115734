package admission

import (
	"maps"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/cluster/object"
)

func TestUnhonoured(t *testing.T) {
	in := func(container string) string {
		return `spec: {template: {spec: {containers: [{name: c, image: i, ` + container + `}]}}}`
	}
	spec := func(pod string) string { return `spec: {template: {spec: {` + pod + `}}}` }
	const c = ".spec.template.spec.containers[0]"
	tests := []struct {
		name, doc, change string
		want              []string
	}{
		{"hostNetwork", aDeployment, spec(`hostNetwork: true`), []string{".spec.template.spec.hostNetwork: a pod on the host network would bypass its declared dependencies (DEP010); remove it; publish ports with a Service of type NodePort, or use --target kube"}},
		{"hostPID and hostIPC", aDeployment, spec(`hostPID: true, hostIPC: true`), []string{
			".spec.template.spec.hostIPC: a pod in the host IPC namespace could bypass its declared dependencies (DEP010); remove it, or use --target kube",
			".spec.template.spec.hostPID: a pod in the host PID namespace could enter other network namespaces (DEP010); remove it, or use --target kube"}},
		{"hostPort", aDeployment, in(`ports: [{containerPort: 80, hostPort: 80}]`), []string{c + ".ports[0].hostPort: a host port would be reachable without a declared dependency (DEP010); remove it; publish ports with a Service of type NodePort, or use --target kube"}},
		{"privileged", aDeployment, in(`securityContext: {privileged: true}`), []string{c + ".securityContext.privileged: a privileged container could disable dependency enforcement (DEP010); remove it, or use --target kube"}},
		{"capabilities", aDeployment, in(`securityContext: {capabilities: {add: [NET_RAW, CAP_SYS_ADMIN, SYS_TIME]}}`), []string{
			c + ".securityContext.capabilities.add[0]: with NET_RAW a container could bypass its declared dependencies (DEP010); remove it, or use --target kube",
			c + ".securityContext.capabilities.add[1]: with CAP_SYS_ADMIN a container could bypass its declared dependencies (DEP010); remove it, or use --target kube",
			c + ".securityContext.capabilities.add[2]: not supported by Writ yet: capability SYS_TIME; remove it, or use --target kube"}},
		{"isolated network", aDeployment, spec(`podNetwork: Isolated`), []string{".spec.template.spec.podNetwork: not supported by Writ yet: podNetwork Isolated; remove it, or use --target kube"}},
		{"named failure rule", aJob, `spec: {podFailurePolicy: {rules: [{name: fatal, action: FailJob, onExitCodes: {operator: In, values: [1]}}]}}`,
			[]string{".spec.podFailurePolicy.rules[0].name: not supported by Writ yet: name fatal; remove it, or use --target kube"}},
		{"affinity", aDeployment, spec(`affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: x}]}}`), nil},
		{"scheduler", aDeployment, spec(`schedulerName: mine`), nil},
		{"dnsPolicy", aDeployment, spec(`dnsPolicy: Default`), nil},
		{"hostPath", aDeployment, spec(`volumes: [{name: v, hostPath: {path: /}}]`), []string{".spec.template.spec.volumes[0].hostPath: not supported by Writ: a shared hostPath could bypass declared dependencies; use persistentVolumeClaim, emptyDir, configMap or secret, or use --target kube"}},
		{"gRPC probe", aDeployment, in(`startupProbe: {grpc: {port: 1}}`), nil},
		{"lifecycle", aDeployment, in(`lifecycle: {preStop: {exec: {command: [sleep, "5"]}}}`), nil},
		{"sidecar", aPod, `spec: {initContainers: [{name: x, image: i, restartPolicy: Always}]}`, nil},
		{"allowPrivilegeEscalation", aPod, container(`securityContext: {allowPrivilegeEscalation: true}`), nil},
		{"sysctls", aPod, `spec: {securityContext: {sysctls: [{name: net.ipv4.tcp_syncookies, value: "1"}, {name: vm.swappiness, value: "1"}]}}`, []string{".spec.securityContext.sysctls[1].name: not supported by Writ: unsafe sysctl vm.swappiness; remove it, or use --target kube"}},
		{"malformed sysctl", aPod, `spec: {securityContext: {sysctls: [{name: foo-, value: "1"}, {name: vm.swappiness, value: "1"}]}}`, []string{`.spec.securityContext.sysctls[0].name: Invalid value: "foo-": must be a sysctl name such as net.ipv4.tcp_syncookies, of at most 253 characters`}},
		{"nodeName", aDeployment, spec(`nodeName: a`), nil},
		{"chart defaults", aPod, container(`resizePolicy: [{resourceName: cpu, restartPolicy: NotRequired}], securityContext: {seLinuxOptions: {}, appArmorProfile: {type: RuntimeDefault}, capabilities: {add: [IPC_LOCK]}}`), nil},
		{"SCTP", aPod, container(`ports: [{containerPort: 1, protocol: SCTP}]`), []string{".spec.containers[0].ports[0].protocol: not supported by Writ yet: protocol SCTP; use TCP or UDP, or remove it"}},
		{"LoadBalancer", aService, `spec: {type: LoadBalancer}`, nil},
		{"ExternalName", aService, `spec: {type: ExternalName, externalName: x.org}`, nil},
		{"externalIPs", aService, `spec: {externalIPs: [1.2.3.4]}`, []string{".spec.externalIPs: not supported by Writ: external IPs could take over other addresses; use type NodePort"}},
		{"sessionAffinity", aService, `spec: {sessionAffinity: ClientIP}`, []string{".spec.sessionAffinity: not supported by Writ yet: sessionAffinity ClientIP; use None, or remove it"}},
		{"managed job", aJob, `spec: {managedBy: example.com/queue}`, []string{".spec.managedBy: not supported by Writ yet: managedBy example.com/queue; use kubernetes.io/job-controller, or remove it"}},
		{"what means nothing", aDeployment, spec(`hostNetwork: false, hostPID: false, shareProcessNamespace: false, affinity: {}, tolerations: [], priorityClassName: "", imagePullSecrets: []`), nil},
		{"what is on anyway", aDeployment, spec(`enableServiceLinks: true, hostUsers: true, schedulerName: default-scheduler, dnsPolicy: ClusterFirst`), nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := built(t, tt.doc, tt.change)
			if diff := cmp.Diff(tt.want, lines(Validate(s.kind, s.object, object.Object{}))); diff != "" {
				t.Errorf("-want +got\n%s", diff)
			}
		})
	}
}

// TestHonouredFieldsExist finds misspelt lines in the lists: each must be a
// field of the kind's Go type.
func TestHonouredFieldsExist(t *testing.T) {
	var walk func(at string, a *allow, s *schema)
	walk = func(at string, a *allow, s *schema) {
		for name, f := range a.fields {
			switch {
			case s.shape == dict:
				walk(at+"."+name, f, s.elem)
			case s.shape != record || s.fields[name] == nil:
				t.Errorf("%s has no field %q", at, name)
			default:
				walk(at+"."+name, f, s.fields[name])
			}
		}
		if a.elem != nil {
			if s.shape != list {
				t.Errorf("%s is no list", at)
				return
			}
			walk(at+"[]", a.elem, s.elem)
		}
		if a.all && s.shape != record && s.shape != dict {
			t.Errorf("%s has nothing beneath", at)
		}
	}
	for _, k := range api.Kinds {
		a := *findStrategy(k).allowedFields()
		a.fields = maps.Clone(a.fields)
		delete(a.fields, "status") // not every kind has one
		walk(k.Kind, &a, schemaOf(reflect.TypeOf(k.New())))
	}
}
