# yaml-language-server: $schema=.writ/writ.schema.json
name: production
namespace: production
# With --target kube. On a cluster with Cilium, "hosts: cilium" opens only the payment API.
kubernetes: {hosts: any-address}
