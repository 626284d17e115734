# yaml-language-server: $schema=.writ/writ.schema.json
# Project settings. For all fields, run: writ help project
name: NAME
environments:
  dev:
    inputs: {replicas: 1}
  prod:
    inputs: {replicas: 3}
# On Kubernetes, declared dependencies become NetworkPolicies.
kubernetes:
  dependencies: enforce
