# yaml-language-server: $schema=.writ/writ.schema.json
# Project settings. For all fields, run: writ help project
name: NAME
environments:
  dev:
    namespace: NAME-dev
    inputs: {replicas: 1}
  prod:
    namespace: NAME-prod
    inputs: {replicas: 3}
