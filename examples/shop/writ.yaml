# Run it with: writ up examples/shop --data DIR
name: shop
entry: shop.cue

# The API is built from source. nginx, PostgreSQL and Redis are pulled.
images:
  api: {go: api}

# With --target kube. On a cluster with Cilium, "hosts: cilium" opens only the supplier.
# If you may not list other namespaces, name the Ingress controller in callers.
# The API's canary needs "prometheus: {}" here, or --skip-canaries.
kubernetes: {hosts: any-address}
