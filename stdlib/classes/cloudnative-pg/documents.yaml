# An operator runs this class's servers, so it has plain documents and no scripts.
serviceClass:
  apiVersion: writ.dev/v1alpha1
  kind: ServiceClass
  metadata: {name: cloudnative-pg}
  spec:
    blueprint: cloudnative-pg
    versions: {image: "ghcr.io/cloudnative-pg/postgresql:${version}"}
    tools: {{toolsOf "postgres"}}
    binding: {type: postgresql, passwords: true}
    params:
      type: object
      properties:
        instances: {type: integer, minimum: 1, default: 1}
        storage: {type: string, default: 1Gi}
        resources:
          type: object
          x-kubernetes-preserve-unknown-fields: true
          default: {requests: {cpu: 50m, memory: 256Mi}}
blueprint:
  apiVersion: writ.dev/v1alpha1
  kind: Blueprint
  metadata: {name: cloudnative-pg}
  spec:
    objects:
    # Without a version, the operator writes its default image into a new Cluster, where it then stays.
    - apiVersion: postgresql.cnpg.io/v1
      kind: Cluster
      metadata: {name: {$name: ""}}
      spec:
        imageName: {$image: ""}
        instances: {$param: instances}
        storage: {size: {$param: storage}}
        resources: {$param: resources}
    operator:
      service: ${name}-rw
      port: 5432
      selector: {cnpg.io/cluster: "${name}"}
      secret: ${name}-app
      keys: {username: username, password: password, database: dbname, uri: uri}
      readyCondition: Ready
