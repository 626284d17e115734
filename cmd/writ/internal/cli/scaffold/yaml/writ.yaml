# yaml-language-server: $schema=.writ/writ.schema.json
# Project settings. For all fields, run: writ help project
name: NAME
# Safe defaults for rollouts, such as restarting pods whose configuration changes.
edition: 2027
environments:
  dev:
  prod:
units:
  web:
    entry: .
    # Patches make the documents of one environment differ.
    environments:
      prod:
        patches:
          - target: {kind: Deployment, name: web}
            patch: [{op: replace, path: /spec/replicas, value: 3}]
# Deleting claims and volumes needs --delete-claims, even with --yes.
protectData: true
# On Kubernetes, declared dependencies become NetworkPolicies.
kubernetes:
  dependencies: enforce
