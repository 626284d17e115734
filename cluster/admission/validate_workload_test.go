package admission

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/writ-dev/writ/cluster/object"
)

const aCronJob = `
apiVersion: batch/v1
kind: CronJob
metadata: {name: c, namespace: d}
spec:
  schedule: "*/5 * * * *"
  jobTemplate:
    spec:
      template:
        spec: {restartPolicy: Never, containers: [{name: c, image: i}]}`

const aDaemonSet = `
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: d, namespace: d}
spec:
  selector: {matchLabels: {app: d}}
  template: {metadata: {labels: {app: d}}, spec: {containers: [{name: c, image: i}]}}`

const aStatefulSet = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: s, namespace: d}
spec:
  selector: {matchLabels: {app: s}}
  serviceName: s
  template: {metadata: {labels: {app: s}}, spec: {containers: [{name: c, image: i}]}}`

const aController = `
apiVersion: v1
kind: ReplicationController
metadata: {name: r, namespace: d}
spec:
  template: {metadata: {labels: {app: r}}, spec: {containers: [{name: c, image: i}]}}`

func TestValidateWorkloads(t *testing.T) {
	const job = ".spec.jobTemplate.spec"
	tests := []struct {
		name, doc, change string
		want              []string
	}{
		{"cron job", aCronJob, ``, nil},
		{"no schedule", aCronJob, `spec: {schedule: ""}`, []string{required + " .spec.schedule"}},
		{"schedule", aCronJob, `spec: {schedule: "60 * * * *"}`, []string{invalid + " .spec.schedule"}},
		{"time zone", aCronJob, `spec: {timeZone: Europe/Atlantis}`, []string{invalid + " .spec.timeZone"}},
		{"limits", aCronJob, `spec: {startingDeadlineSeconds: -1, successfulJobsHistoryLimit: -1, failedJobsHistoryLimit: -1}`,
			[]string{invalid + " .spec.startingDeadlineSeconds", invalid + " .spec.successfulJobsHistoryLimit", invalid + " .spec.failedJobsHistoryLimit"}},
		{"long name", aCronJob, `metadata: {name: ` + strings.Repeat("c", 53) + `}`, []string{invalid + " .metadata.name"}},
		{"its job", aCronJob, `spec: {jobTemplate: {spec: {parallelism: -1, managedBy: example.com/queue, template: {spec: {restartPolicy: Always, hostNetwork: true}}}}}`,
			[]string{invalid + " " + job + ".parallelism", unsupported + " " + job + ".template.spec.restartPolicy", unsupported + " " + job + ".managedBy", "DEP010 " + job + ".template.spec.hostNetwork"}},

		{"daemon set", aDaemonSet, ``, nil},
		{"its selector", aDaemonSet, `spec: {selector: {matchLabels: {app: x}}}`, []string{invalid + " .spec.template.metadata.labels"}},
		{"no pod may go", aDaemonSet, `spec: {updateStrategy: {rollingUpdate: {maxUnavailable: 0}}}`, []string{invalid + " .spec.updateStrategy.rollingUpdate"}},
		{"both ways at once", aDaemonSet, `spec: {updateStrategy: {rollingUpdate: {maxSurge: 1}}}`, []string{invalid + " .spec.updateStrategy.rollingUpdate.maxSurge"}},
		{"rolling on delete", aDaemonSet, `spec: {updateStrategy: {type: OnDelete, rollingUpdate: {maxSurge: 1}}}`, nil},
		{"toleration for a time", aDaemonSet, `spec: {template: {spec: {tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: 5}]}}}`, nil},
		{"affinity", aDaemonSet, `spec: {template: {spec: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: a, operator: In}]}]}}}}}}`,
			[]string{required + " .spec.template.spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0].matchExpressions[0].values"}},

		{"stateful set", aStatefulSet, ``, nil},
		{"block claims", aStatefulSet, `spec: {volumeClaimTemplates: [{metadata: {name: v}, spec: {volumeMode: Block, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}`, []string{unsupported + " .spec.volumeClaimTemplates[0].spec.volumeMode"}},
		{"a claim that is mounted", aStatefulSet, `spec: {volumeClaimTemplates: [{metadata: {name: v}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}], template: {spec: {containers: [{name: a, image: a, volumeMounts: [{name: v, mountPath: /v}]}]}}}`, nil},
		{"recreate", aStatefulSet, `spec: {updateStrategy: {type: Recreate}}`, []string{unsupported + " .spec.updateStrategy.type"}},
		{"numbers", aStatefulSet, `spec: {replicas: -1, ordinals: {start: -1}, updateStrategy: {rollingUpdate: {partition: -1}}}`,
			[]string{invalid + " .spec.replicas", invalid + " .spec.ordinals.start", invalid + " .spec.updateStrategy.rollingUpdate.partition"}},
		{"its service", aStatefulSet, `spec: {serviceName: a.b}`, []string{invalid + " .spec.serviceName"}},
		{"dots in its name", aStatefulSet, `metadata: {name: a.b}`, []string{invalid + " .metadata.name"}},

		{"replication controller", aController, ``, nil},
		{"without pods", aController, `spec: {template: null}`, []string{required + " .spec.template"}},
		{"its own selector", aController, `spec: {selector: {app: x}}`, []string{invalid + " .spec.template.metadata.labels"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := built(t, tt.doc, tt.change)
			got := Validate(s.kind, s.object, object.Object{})
			if diff := cmp.Diff(tt.want, codes(got)); diff != "" {
				t.Errorf("-want +got\n%s\n%s", diff, strings.Join(lines(got), "\n"))
			}
		})
	}
}

func TestImmutableWorkloads(t *testing.T) {
	for _, tt := range []struct {
		name, doc, new string
		want           []string
	}{
		{"daemon set selector", aDaemonSet, `spec: {selector: {matchLabels: {app: x}}, template: {metadata: {labels: {app: x}}}}`, []string{immutable + " .spec.selector.matchLabels.app"}},
		{"stateful set", aStatefulSet, `spec: {serviceName: x, podManagementPolicy: Parallel}`, []string{immutable + " .spec.serviceName", immutable + " .spec.podManagementPolicy"}},
		{"what may change", aStatefulSet, `spec: {replicas: 5, ordinals: {start: 2}, minReadySeconds: 3, template: {spec: {containers: [{name: c, image: j}]}}}`, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			old, new := built(t, tt.doc, ``), built(t, tt.doc, tt.new)
			if diff := cmp.Diff(tt.want, codes(Validate(old.kind, new.object, old.object))); diff != "" {
				t.Errorf("-want +got\n%s", diff)
			}
		})
	}
}
