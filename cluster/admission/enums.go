package admission

import (
	"reflect"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// enums are the values of Kubernetes' string types that have a closed set.
// Which of them Writ honours is another matter: see the honour lists.
var enums = map[reflect.Type][]string{
	reflect.TypeFor[corev1.Protocol]():                                 {"TCP", "UDP", "SCTP"},
	reflect.TypeFor[corev1.PullPolicy]():                               {"Always", "IfNotPresent", "Never"},
	reflect.TypeFor[corev1.RestartPolicy]():                            {"Always", "OnFailure", "Never"},
	reflect.TypeFor[corev1.DNSPolicy]():                                {"ClusterFirst", "ClusterFirstWithHostNet", "Default", "None"},
	reflect.TypeFor[corev1.TerminationMessagePolicy]():                 {"File", "FallbackToLogsOnError"},
	reflect.TypeFor[corev1.URIScheme]():                                {"HTTP", "HTTPS"},
	reflect.TypeFor[corev1.ConditionStatus]():                          {"True", "False", "Unknown"},
	reflect.TypeFor[metav1.ConditionStatus]():                          {"True", "False", "Unknown"},
	reflect.TypeFor[corev1.ServiceType]():                              {"ClusterIP", "NodePort", "LoadBalancer", "ExternalName"},
	reflect.TypeFor[corev1.ServiceAffinity]():                          {"None", "ClientIP"},
	reflect.TypeFor[corev1.IPFamily]():                                 {"IPv4", "IPv6"},
	reflect.TypeFor[corev1.IPFamilyPolicy]():                           {"SingleStack", "PreferDualStack", "RequireDualStack"},
	reflect.TypeFor[corev1.ServiceInternalTrafficPolicy]():             {"Cluster", "Local"},
	reflect.TypeFor[corev1.ServiceExternalTrafficPolicy]():             {"Cluster", "Local"},
	reflect.TypeFor[corev1.LimitType]():                                {"Pod", "Container", "PersistentVolumeClaim"},
	reflect.TypeFor[corev1.ResourceQuotaScope]():                       {"Terminating", "NotTerminating", "BestEffort", "NotBestEffort", "PriorityClass", "CrossNamespacePodAffinity", "VolumeAttributesClass"},
	reflect.TypeFor[corev1.ScopeSelectorOperator]():                    {"In", "NotIn", "Exists", "DoesNotExist"},
	reflect.TypeFor[admissionv1.FailurePolicyType]():                   {"Fail", "Ignore"},
	reflect.TypeFor[admissionv1.MatchPolicyType]():                     {"Exact", "Equivalent"},
	reflect.TypeFor[admissionv1.OperationType]():                       {"*", "CREATE", "UPDATE", "DELETE", "CONNECT"},
	reflect.TypeFor[admissionv1.ScopeType]():                           {"*", "Cluster", "Namespaced"},
	reflect.TypeFor[admissionv1.ValidationAction]():                    {"Deny", "Warn", "Audit"},
	reflect.TypeFor[admissionv1.ParameterNotFoundActionType]():         {"Allow", "Deny"},
	reflect.TypeFor[autoscalingv2.MetricSourceType]():                  {"Resource", "ContainerResource", "Pods", "Object", "External"},
	reflect.TypeFor[autoscalingv2.MetricTargetType]():                  {"Utilization", "AverageValue", "Value"},
	reflect.TypeFor[autoscalingv2.ScalingPolicySelect]():               {"Max", "Min", "Disabled"},
	reflect.TypeFor[autoscalingv2.HPAScalingPolicyType]():              {"Pods", "Percent"},
	reflect.TypeFor[corev1.PreemptionPolicy]():                         {"PreemptLowerPriority", "Never"},
	reflect.TypeFor[networkingv1.PolicyType]():                         {"Ingress", "Egress"},
	reflect.TypeFor[policyv1.UnhealthyPodEvictionPolicyType]():         {"IfHealthyBudget", "AlwaysAllow"},
	reflect.TypeFor[corev1.PodPhase]():                                 {"Pending", "Running", "Succeeded", "Failed", "Unknown"},
	reflect.TypeFor[corev1.SeccompProfileType]():                       {"RuntimeDefault", "Localhost", "Unconfined", "OCI"},
	reflect.TypeFor[corev1.StorageMedium]():                            {"Memory", "HugePages"},
	reflect.TypeFor[corev1.TaintEffect]():                              {"NoSchedule", "PreferNoSchedule", "NoExecute"},
	reflect.TypeFor[corev1.TolerationOperator]():                       {"Exists", "Equal", "Lt", "Gt"},
	reflect.TypeFor[appsv1.DeploymentStrategyType]():                   {"Recreate", "RollingUpdate"},
	reflect.TypeFor[appsv1.DaemonSetUpdateStrategyType]():              {"RollingUpdate", "OnDelete"},
	reflect.TypeFor[appsv1.StatefulSetUpdateStrategyType]():            {"RollingUpdate", "OnDelete", "Recreate"},
	reflect.TypeFor[appsv1.PodManagementPolicyType]():                  {"OrderedReady", "Parallel"},
	reflect.TypeFor[appsv1.PersistentVolumeClaimRetentionPolicyType](): {"Retain", "Delete"},
	reflect.TypeFor[corev1.NodeSelectorOperator]():                     {"In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"},
	reflect.TypeFor[batchv1.ConcurrencyPolicy]():                       {"Allow", "Forbid", "Replace"},
	reflect.TypeFor[batchv1.CompletionMode]():                          {"NonIndexed", "Indexed"},
	reflect.TypeFor[batchv1.PodReplacementPolicy]():                    {"TerminatingOrFailed", "Failed"},
	reflect.TypeFor[metav1.LabelSelectorOperator]():                    {"In", "NotIn", "Exists", "DoesNotExist"},
	reflect.TypeFor[discoveryv1.AddressType]():                         {"IPv4", "IPv6", "FQDN"},
	reflect.TypeFor[metav1.ManagedFieldsOperationType]():               {"Apply", "Update"},
}
