# Project settings. For all fields, run: writ help project
environments:
  dev:
    inputs: {replicas: 1}
  prod:
    inputs: {replicas: 3}
