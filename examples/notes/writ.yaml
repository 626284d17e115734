name: notes
images:
  notes: {context: ./app}
kubernetes: {hosts: any-address}
environments:
  dev:
  prod:
    target: kube
    registry: registry.example.com/team
    providers:
      postgres:
        service: db.example.com:5432
        secret: notes-db # has the keys username and password
        entries: {database: notes}
        uriSuffix: /${database}?sslmode=require
