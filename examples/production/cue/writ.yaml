# yaml-language-server: $schema=.writ/writ.schema.json
name: production
edition: 2027
namespace: production
# With --target kube. On a cluster with Cilium, "hosts: cilium" opens only the payment API.
kubernetes: {dependencies: enforce, hosts: any-address}
