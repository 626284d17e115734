# yaml-language-server: $schema=.writ/writ.schema.json
# Project settings. For all fields, run: writ help project
name: NAME
environments:
  dev:
    namespace: NAME-dev
  prod:
    namespace: NAME-prod
units:
  web:
    entry: .
    # Patches make the documents of one environment differ.
    environments:
      prod:
        patches:
          - target: {kind: Deployment, name: web}
            patch: [{op: replace, path: /spec/replicas, value: 3}]
