# Project settings. For all fields, run: writ help project
environments:
  dev:
    namespace: web-dev
  prod:
    namespace: web
