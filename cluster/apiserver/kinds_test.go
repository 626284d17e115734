package apiserver_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/writ-dev/writ/cluster/api"
	"github.com/writ-dev/writ/internal/testenv"
)

// sampleBodies has the fields of a valid object, by kind.
func sampleBodies() map[string]string {
	const image = "registry.example/a@sha256:0000000000000000000000000000000000000000000000000000000000000000"
	template := fmt.Sprintf(`{metadata: {labels: {app: a}}, spec: {containers: [{name: a, image: %q}]}}`, image)
	return map[string]string{
		"Node":                             `spec: {unschedulable: true}`,
		"Pod":                              fmt.Sprintf(`spec: {containers: [{name: a, image: %q}]}`, image),
		"Service":                          `spec: {selector: {app: a}, ports: [{port: 80}]}`,
		"Endpoints":                        `{subsets: [{addresses: [{ip: 192.0.2.1}], ports: [{port: 80}]}]}`,
		"EndpointSlice":                    `{addressType: IPv4, endpoints: [{addresses: [192.0.2.1]}], ports: [{port: 80}]}`,
		"ConfigMap":                        `data: {a: b}`,
		"Secret":                           `data: {a: Yg==}`,
		"ResourceQuota":                    `spec: {hard: {services: "5", count/jobs.batch: "10"}}`,
		"LimitRange":                       `spec: {limits: [{type: Container, max: {memory: 1Gi}}]}`,
		"ValidatingAdmissionPolicy":        `spec: {matchConstraints: {resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments]}]}, validations: [{expression: object.spec.replicas < 9}]}`,
		"ValidatingAdmissionPolicyBinding": `spec: {policyName: a, validationActions: [Deny]}`,
		"NetworkPolicy":                    `spec: {podSelector: {matchLabels: {app: a}}, ingress: [{from: [{podSelector: {}}]}]}`,
		"PriorityClass":                    `{value: 1000, description: soon}`,
		"PodDisruptionBudget":              `spec: {minAvailable: 1, selector: {matchLabels: {app: a}}}`,
		"HorizontalPodAutoscaler":          `spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: a}, maxReplicas: 3}`,
		"Event":                            `{involvedObject: {kind: Pod, name: a, namespace: default}, reason: Test, message: text, type: Normal}`,
		"Deployment":                       `spec: {selector: {matchLabels: {app: a}}, template: ` + template + `}`,
		"ReplicaSet":                       `spec: {selector: {matchLabels: {app: a}}, template: ` + template + `}`,
		"PodTemplate":                      `template: ` + template,
		"ControllerRevision":               `{revision: 1, data: {a: b}}`,
		"Job":                              fmt.Sprintf(`spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: %q}]}}}`, image),
		"DaemonSet":                        `spec: {selector: {matchLabels: {app: a}}, template: ` + template + `}`,
		"StatefulSet":                      `spec: {selector: {matchLabels: {app: a}}, serviceName: a, template: ` + template + `}`,
		"ReplicationController":            `spec: {template: ` + template + `}`,
		"CronJob":                          fmt.Sprintf(`spec: {schedule: "@daily", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: %q}]}}}}}`, image),
		"Login":                            `spec: {role: view, namespaces: [default], expires: "2100-01-01T00:00:00Z", tokenHash: ` + strings.Repeat("a", 64) + `}`,
		"Monitor":                          `spec: {workload: {kind: Deployment, name: a}}`,
		"Workflow":                         `spec: {steps: {a: {cronJob: a}}}`,
		"Offer":                            `spec: {backend: {workload: {kind: Deployment, name: a}}}`,
		"ServiceClass":                     `spec: {blueprint: a}`,
		"ServiceInstance":                  `spec: {class: a}`,
		"Blueprint":                        `spec: {objects: [{apiVersion: v1, kind: Service, metadata: {name: {$name: ""}}, spec: {ports: [{port: 80}]}}, {apiVersion: writ.dev/v1alpha1, kind: Offer, metadata: {name: {$name: ""}}, spec: {backend: {workload: {kind: Pod, name: a}}}}]}`,
		"Dependency":                       `spec: {consumer: {kind: Deployment, name: a}, target: {service: {name: a, ports: ["80"]}}}`,
		"Release":                          `spec: {revision: 1, digest: "sha256:0"}`,
		"Source":                           `{spec: {repo: "https://git.example.com/a.git", interval: 5m}}`,
		"ReleaseRevision":                  `spec: {release: a, revision: 1, digest: "sha256:0"}`,
		"Lease":                            `spec: {holderIdentity: a, leaseDurationSeconds: 40}`,
		"Role":                             `rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]`,
		"ClusterRole":                      `rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]`,
		"RoleBinding":                      `{roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: a}, subjects: [{apiGroup: rbac.authorization.k8s.io, kind: User, name: jane}]}`,
		"ClusterRoleBinding":               `{roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}, subjects: [{kind: ServiceAccount, name: default, namespace: default}]}`,
		"Ingress":                          `spec: {defaultBackend: {service: {name: a, port: {number: 80}}}}`,
		"IngressClass":                     `spec: {controller: example.com/ingress}`,
		"StorageClass":                     `provisioner: example.com/disk`,
		"PersistentVolumeClaim":            `spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}`,
		"PersistentVolume":                 `spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, local: {path: /writ/volumes/a}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n1]}]}]}}}`,
		"Namespace":                        ``,
		"ServiceAccount":                   ``,
	}
}

// TestKubectlKinds applies, reads, explains and deletes one object of each kind
// served; those that only the cluster writes are refused by name.
func TestKubectlKinds(t *testing.T) {
	testenv.RequireSuite(t, "slow")
	skipWithRaceDetector(t)
	t.Parallel()
	k, bodies := start(t).kubectl(t), sampleBodies()
	testedGroups := map[string]bool{}
	for _, kind := range api.Kinds {
		if kind.Kind == api.DependencyKind.Kind || kind.Kind == api.ServiceInstanceKind.Kind {
			continue // last: they need a consumer or a class
		}
		// The first kind of each group stands for the others, except in a full run.
		if testenv.IsFull() || !testedGroups[kind.Group] {
			testKind(t, k, kind, bodies)
		}
		testedGroups[kind.Group] = true
	}
	k.run(t, manifest(api.Deployment, bodies), "apply", "-f", "-")
	testKind(t, k, api.DependencyKind, bodies)

	k.run(t, manifest(api.BlueprintKind, bodies)+"---\n"+manifest(api.ServiceClassKind, bodies), "apply", "-f", "-")
	testKind(t, k, api.ServiceInstanceKind, bodies)
}

// changing look changed to kubectl when they are applied again: they have defaults
// inside of lists, or a field that patches always replace.
var changing = []string{"Endpoints", "EndpointSlice", "LimitRange", "ValidatingAdmissionPolicy", "PodDisruptionBudget"}

// nameOf is a name that an object of a kind may have.
func nameOf(kind api.Kind) string {
	if kind.Kind == api.RevisionKind.Kind {
		return "a.1" // the release and the revision
	}
	if kind.Kind == api.ServiceInstanceKind.Kind {
		return "a-db" // its Service has the same name
	}
	return "a"
}

// manifest is one object of a kind.
func manifest(kind api.Kind, bodies map[string]string) string {
	meta := "name: " + nameOf(kind)
	if kind.Namespaced {
		meta += ", namespace: default"
	}
	text := fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {%s}\n", kind.APIVersion(), kind.Kind, meta)
	body := bodies[kind.Kind]
	if strings.HasPrefix(body, "{") {
		// A flow mapping of several fields: one a line.
		var lines []string
		depth, from := 0, 1
		for i := 1; i < len(body); i++ {
			switch c := body[i]; {
			case c == '{' || c == '[':
				depth++
			case depth == 0 && (c == ',' || c == '}'):
				lines = append(lines, strings.TrimSpace(body[from:i]))
				from = i + 1
			case c == '}' || c == ']':
				depth--
			}
		}
		body = strings.Join(lines, "\n")
	}
	return text + body + "\n"
}

func testKind(t *testing.T, k *kubectl, kind api.Kind, bodies map[string]string) {
	t.Run(kind.Kind, func(t *testing.T) {
		resource := kind.Resource
		if kind.Group != "" {
			resource += "." + kind.Group
		}
		text, name := manifest(kind, bodies), nameOf(kind)
		if kind.System {
			if said := k.fails(t, text, "apply", "-f", "-"); !strings.Contains(said, kind.Kind) && !strings.Contains(said, kind.Resource) {
				t.Errorf("a refusal that names no %s: %s", kind.Kind, said)
			}
			k.run(t, "", "get", resource, "-A")
			return
		}
		if out := k.run(t, text, "apply", "-f", "-"); !strings.Contains(out, "/"+name+" created") {
			t.Errorf("apply: %s", out)
		}
		if out := k.run(t, text, "apply", "-f", "-"); !strings.Contains(out, "/"+name+" unchanged") && !slices.Contains(changing, kind.Kind) {
			t.Errorf("apply again: %s", out)
		}
		args := []string{"get", resource, name}
		if kind.Namespaced {
			args = append(args, "-n", "default")
		}
		if out := k.run(t, "", args...); !strings.HasPrefix(out, "NAME") && !strings.HasPrefix(out, "LAST SEEN") {
			t.Errorf("get: %s", out)
		}
		k.run(t, "", "explain", resource)
		args[0] = "delete"
		if out := k.run(t, "", append(args, "--wait=false")...); !strings.Contains(out, strconv.Quote(name)+" deleted") {
			t.Errorf("delete: %s", out)
		}
	})
}
