# The Flux (up to 2.9) and Argo CD kinds that Writ follows, and the HTTPRoute that it renders.
#
# A type is string, boolean, integer, duration, hostname, object (open), any, a name under types,
# [ITEM], {FIELD: TYPE}, {"*": VALUE} for a map, or an enumeration a|b.
# FIELD! is required, and FIELD@beta exists only in beta versions.
kinds:
- kind: Kustomization
  group: kustomize.toolkit.fluxcd.io
  versions: [v1, v1beta2, v1beta1]
  fields:
    spec:
      interval!: duration
      prune!: boolean
      sourceRef!: {apiVersion: string, kind!: GitRepository|OCIRepository|Bucket|ExternalArtifact, name!: string, namespace: string}
      buildMetadata: [originAnnotations|transformerAnnotations]
      commonMetadata: Metadata
      components: [string]
      decryption: {provider!: sops|, secretRef: Ref, serviceAccountName: string}
      deletionPolicy: MirrorPrune|Delete|WaitForTermination|Orphan
      dependsOn: [Dependency]
      force: boolean
      healthCheckExprs: [HealthExpression]
      healthChecks: [ObjectRef]
      ignore: [IgnoreRule]
      ignoreMissingComponents: boolean
      images: [Image]
      kubeConfig: KubeConfig
      namePrefix: string
      nameSuffix: string
      patches: [Patch]
      patchesJson6902@beta: [JSONPatch]
      patchesStrategicMerge@beta: [any]
      path: string
      postBuild:
        substitute: Strings
        substituteFrom: [{kind!: ConfigMap|Secret, name!: string, optional: boolean}]
        substituteStrategy: WithVariables|Always
      retryInterval: duration
      serviceAccountName: string
      suspend: boolean
      targetNamespace: string
      timeout: duration
      validation@beta: none|client|server
      wait: boolean
- kind: HelmRelease
  group: helm.toolkit.fluxcd.io
  versions: [v2, v2beta2, v2beta1]
  fields:
    spec:
      interval!: duration
      chart:
        metadata: Metadata
        spec!:
          chart!: string
          sourceRef!: {apiVersion: string, kind: ChartSource, name!: string, namespace: string}
          ignoreMissingValuesFiles: boolean
          interval: duration
          reconcileStrategy: ChartVersion|Revision
          valuesFile@beta: string
          valuesFiles: [string]
          verify: {provider: cosign|notation, secretRef: Ref}
          version: string
      chartRef: {apiVersion: string, kind!: OCIRepository|HelmChart|ExternalArtifact, name!: string, namespace: string}
      commonMetadata: Metadata
      dependsOn: [Dependency]
      driftDetection: {ignore: [IgnoreRule], mode: enabled|warn|disabled}
      healthCheckExprs: [HealthExpression]
      install:
        <<: &deploy
          <<: &action {disableHooks: boolean, disableWait: boolean, timeout: duration}
          crds: Skip|Create|CreateReplace
          disableOpenAPIValidation: boolean
          disableSchemaValidation: boolean
          disableTakeOwnership: boolean
          disableWaitForJobs: boolean
          strategy: {name!: RemediateOnFailure|RetryOnFailure, retryInterval: duration}
        createNamespace: boolean
        remediation: &remediation {ignoreTestFailures: boolean, remediateLastFailure: boolean, retries: integer}
        replace: boolean
        serverSideApply: boolean
        skipCRDs: boolean
      upgrade:
        <<: *deploy
        chartNameChangeStrategy: InPlaceUpdate|Reinstall
        cleanupOnFail: boolean
        force: boolean
        preserveValues: boolean
        remediation: {<<: *remediation, strategy: rollback|uninstall}
        serverSideApply: enabled|disabled|auto
      rollback: {<<: *action, cleanupOnFail: boolean, disableWaitForJobs: boolean, force: boolean, recreate: boolean, serverSideApply: enabled|disabled|auto}
      uninstall: {<<: *action, deletionPropagation: background|foreground|orphan, keepHistory: boolean}
      kubeConfig: KubeConfig
      maxHistory: integer
      persistentClient: boolean
      postRenderStrategy: nohooks|combined|separate
      postRenderers:
      - kustomize: {images: [Image], patches: [Patch], patchesJson6902@beta: [JSONPatch], patchesStrategicMerge@beta: [any]}
      releaseName: string
      serviceAccountName: string
      storageNamespace: string
      suspend: boolean
      targetNamespace: string
      test: {enable: boolean, filters: [{name!: string, exclude: boolean}], ignoreFailures: boolean, timeout: duration}
      timeout: duration
      values: any
      valuesFrom: [{kind!: ConfigMap|Secret, name!: string, literal: boolean, optional: boolean, targetPath: string, valuesKey: string}]
      waitStrategy: {name!: poller|legacy}
- kind: GitRepository
  group: source.toolkit.fluxcd.io
  versions: [v1, v1beta2, v1beta1]
  fields:
    spec:
      <<: &source {interval!: duration, ignore: string, proxySecretRef: Ref, secretRef: Ref, serviceAccountName: string, suspend: boolean, timeout: duration}
      url!: string
      accessFrom@beta: AccessFrom
      gitImplementation@beta: go-git|libgit2
      include: [{repository!: Ref, fromPath: string, toPath: string}]
      provider: generic|aws|azure|github
      recurseSubmodules: boolean
      ref: {branch: string, commit: string, name: string, semver: string, tag: string}
      sparseCheckout: [string]
      verify: {mode: head|HEAD|Tag|TagAndHEAD, secretRef: Ref}
- kind: OCIRepository
  group: source.toolkit.fluxcd.io
  versions: [v1, v1beta2]
  fields:
    spec:
      <<: *source
      url!: string
      certSecretRef: Ref
      insecure: boolean
      layerSelector: {mediaType: string, operation: extract|copy}
      provider: Cloud
      ref: {digest: string, semver: string, semverFilter: string, tag: string}
      verify:
        <<: &verify {matchOIDCIdentity: [{issuer!: string, subject!: string}], provider: cosign|notation, secretRef: Ref}
        trustedRootSecretRef: Ref
- kind: Bucket
  group: source.toolkit.fluxcd.io
  versions: [v1, v1beta2, v1beta1]
  fields:
    spec:
      <<: *source
      bucketName!: string
      endpoint!: string
      accessFrom@beta: AccessFrom
      certSecretRef: Ref
      insecure: boolean
      prefix: string
      provider: Cloud
      region: string
      sts: {endpoint!: string, provider!: aws|ldap, certSecretRef: Ref, secretRef: Ref}
- kind: HelmRepository
  group: source.toolkit.fluxcd.io
  versions: [v1, v1beta2, v1beta1]
  fields:
    spec:
      url!: string
      accessFrom: AccessFrom
      certSecretRef: Ref
      insecure: boolean
      interval: duration
      passCredentials: boolean
      provider: Cloud
      secretRef: Ref
      suspend: boolean
      timeout: duration
      type: default|oci
- kind: HelmChart
  group: source.toolkit.fluxcd.io
  versions: [v1, v1beta2, v1beta1]
  fields:
    spec:
      chart!: string
      interval!: duration
      sourceRef!: {apiVersion: string, kind!: ChartSource, name!: string}
      accessFrom@beta: AccessFrom
      ignoreMissingValuesFiles: boolean
      reconcileStrategy: ChartVersion|Revision
      suspend: boolean
      valuesFile@beta: string
      valuesFiles: [string]
      verify: *verify
      version: string
- kind: ExternalArtifact
  group: source.toolkit.fluxcd.io
  versions: [v1]
  fields:
    spec: {sourceRef: ObjectRef}
- kind: ArtifactGenerator
  group: source.extensions.fluxcd.io
  versions: [v1beta1]
  fields:
    spec:
      sources!: [{alias!: string, kind!: GitRepository|OCIRepository|Bucket|HelmChart|ExternalArtifact, name!: string, namespace: string}]
      artifacts!:
      - name!: string
        copy!: [{from!: string, to!: string, exclude: [string], strategy: Overwrite|Merge|Extract}]
        originRevision: string
        revision: string
      commonMetadata: Metadata
      pathPattern: string
- kind: FluxInstance
  group: fluxcd.controlplane.io
  versions: [v1]
  fields:
    spec:
      distribution!:
        registry!: string
        version!: string
        artifact: string
        artifactPullSecret: string
        imagePullSecret: string
        variant: upstream-alpine|enterprise-alpine|enterprise-distroless|enterprise-distroless-fips
      cluster:
        domain: string
        multitenant: boolean
        multitenantWorkloadIdentity: boolean
        networkPolicy: boolean
        objectLevelWorkloadIdentity: boolean
        size: small|medium|large
        tenantDefaultDecryptionServiceAccount: string
        tenantDefaultKubeConfigServiceAccount: string
        tenantDefaultServiceAccount: string
        type: kubernetes|openshift|aws|azure|gcp
      commonMetadata: Metadata
      components: [source-controller|source-watcher|kustomize-controller|helm-controller|notification-controller|image-reflector-controller|image-automation-controller]
      kustomize: {patches: [Patch]}
      migrateResources: boolean
      sharding: {shards!: [string], key: string, storage: ephemeral|persistent}
      storage: {class!: string, size!: string}
      sync:
        kind!: GitRepository|OCIRepository|Bucket
        url!: string
        ref!: string
        path!: string
        interval: duration
        name: string
        provider: generic|aws|azure|gcp|github
        pullSecret: string
      wait: boolean
- kind: Application
  group: argoproj.io
  versions: [v1alpha1]
  fields: {spec!: Application, operation: object}
- kind: ApplicationSet
  group: argoproj.io
  versions: [v1alpha1]
  fields:
    spec!:
      generators!:
      - <<: &generator
          clusterDecisionResource: object
          clusters: {flatList: boolean, selector: LabelSelector, template: object, values: Strings}
          git:
            repoURL!: string
            revision!: string
            directories: [PathPattern]
            files: [PathPattern]
            pathParamPrefix: string
            requeueAfterSeconds: integer
            template: object
            values: Strings
          list: {elements: [any], elementsYaml: string, template: object}
          plugin: object
          pullRequest: object
          scmProvider: object
          selector: LabelSelector
        matrix: &matrix
          generators!: [{<<: *generator, matrix: any, merge: any}]
          template: object
        merge: {<<: *matrix, mergeKeys!: [string]}
      template!:
        metadata!: {annotations: Strings, finalizers: [string], labels: Strings, name: string, namespace: string}
        spec!: Application
      applyNestedSelectors: boolean
      goTemplate: boolean
      goTemplateOptions: [string]
      ignoreApplicationDifferences: [{jqPathExpressions: [string], jsonPointers: [string], name: string}]
      preservedFields: {annotations: [string], labels: [string]}
      strategy:
        deletionOrder: string
        rollingSync: {steps: [{matchExpressions: [{key: string, operator: string, values: [string]}], maxUpdate: any}]}
        type: string
      syncPolicy: {applicationsSync: create-only|create-update|create-delete|sync, preserveResourcesOnDeletion: boolean}
      templatePatch: string
- kind: AppProject
  group: argoproj.io
  versions: [v1alpha1]
  fields:
    spec!:
      clusterResourceBlacklist: &clusterResources [{group!: string, kind!: string, name: string}]
      clusterResourceWhitelist: *clusterResources
      namespaceResourceBlacklist: &namespaceResources [{group!: string, kind!: string}]
      namespaceResourceWhitelist: *namespaceResources
      description: string
      destinationServiceAccounts: [{defaultServiceAccount!: string, server!: string, namespace: string}]
      destinations: [Destination]
      orphanedResources: {ignore: [{group: string, kind: string, name: string}], warn: boolean}
      permitOnlyProjectScopedClusters: boolean
      roles: [{name!: string, description: string, groups: [string], jwtTokens: [{iat!: integer, exp: integer, id: string}], policies: [string]}]
      signatureKeys: [{keyID!: string}]
      sourceIntegrity: {git!: {policies!: [{gpg!: {keys!: [string], mode!: string}, repos!: [{url!: string}]}]}}
      sourceNamespaces: [string]
      sourceRepos: [string]
      syncWindows:
      - andOperator: boolean
        applications: [string]
        clusters: [string]
        description: string
        duration: string
        kind: string
        manualSync: boolean
        namespaces: [string]
        schedule: string
        syncOverrun: boolean
        timeZone: string

- kind: HTTPRoute
  group: gateway.networking.k8s.io
  versions: [v1]
  fields:
    spec!:
      hostnames: [hostname]
      parentRefs: [{group: string, kind: string, name!: string, namespace: string, port: integer, sectionName: string}]
      rules:
      - backendRefs: [{filters: [object], group: string, kind: string, name!: string, namespace: string, port: integer, weight: integer}]
        filters: [object]
        matches: [{headers: [object], method: string, path: {type: Exact|PathPrefix|RegularExpression, value: string}, queryParams: [object]}]
        name: string
        retry: object
        sessionPersistence: object
        timeouts: {backendRequest: string, request: string}
types:
  Strings: {"*": string}
  Metadata: {annotations: Strings, labels: Strings}
  Selector: {group: string, version: string, kind: string, name: string, namespace: string, annotationSelector: string, labelSelector: string}

  # Flux
  Ref: {name!: string}
  ObjectRef: {apiVersion: string, kind!: string, name!: string, namespace: string}
  AccessFrom: {namespaceSelectors!: [{matchLabels: Strings}]}
  ChartSource: HelmRepository|GitRepository|Bucket
  Cloud: generic|aws|azure|gcp
  Dependency: {name!: string, namespace: string, readyExpr: string}
  HealthExpression: {apiVersion!: string, kind: string, current!: string, failed: string, inProgress: string}
  IgnoreRule: {paths!: [string], target: Selector}
  Image: {name!: string, digest: string, newName: string, newTag: string}
  JSONPatch: {target!: Selector, patch!: [{op!: add|remove|replace|move|copy|test, path!: string, from: string, value: any}]}
  KubeConfig: {configMapRef: Ref, secretRef: {name!: string, key: string}}
  Patch: {patch!: string, target: Selector}

  # Argo CD
  Application:
    destination!: Destination
    project!: string
    ignoreDifferences:
    - {kind!: string, group: string, name: string, namespace: string, jqPathExpressions: [string], jsonPointers: [string], managedFieldsManagers: [string]}
    info: [NameValue]
    revisionHistoryLimit: integer
    source: Source
    sources: [Source]
    sourceHydrator:
      drySource!: {repoURL!: string, path!: string, targetRevision!: string, directory: Directory, helm: Helm, kustomize: Kustomize, plugin: Plugin}
      syncSource!: {path!: string, targetBranch!: string, repoURL: string}
      hydrateTo: {targetBranch!: string}
    syncPolicy:
      automated: {allowEmpty: boolean, enabled: boolean, prune: boolean, selfHeal: boolean}
      managedNamespaceMetadata: Metadata
      retry: {backoff: {duration: string, factor: integer, maxDuration: string}, limit: integer, refresh: boolean}
      syncOptions: [string]
  Destination: {name: string, namespace: string, server: string}
  LabelSelector: {matchExpressions: [{key!: string, operator!: string, values: [string]}], matchLabels: Strings}
  PathPattern: {path!: string, exclude: boolean}
  NameValue: {name!: string, value!: string}
  Source:
    repoURL!: string
    chart: string
    directory: Directory
    helm: Helm
    kustomize: Kustomize
    name: string
    path: string
    plugin: Plugin
    ref: string
    tagPrefix: string
    targetRevision: string
  Directory:
    disableExtensionFilter: boolean
    exclude: string
    include: string
    jsonnet: {extVars: [JsonnetVariable], libs: [string], tlas: [JsonnetVariable]}
    recurse: boolean
  JsonnetVariable: {name!: string, value!: string, code: boolean}
  Helm:
    apiVersions: [string]
    fileParameters: [{name: string, path: string}]
    ignoreMissingValueFiles: boolean
    kubeVersion: string
    namespace: string
    parameters: [{name: string, value: string, forceString: boolean}]
    passCredentials: boolean
    releaseName: string
    skipCrds: boolean
    skipSchemaValidation: boolean
    skipTests: boolean
    valueFiles: [string]
    values: string
    valuesObject: object
    version: string
  Kustomize:
    apiVersions: [string]
    commonAnnotations: Strings
    commonAnnotationsEnvsubst: boolean
    commonLabels: Strings
    components: [string]
    forceCommonAnnotations: boolean
    forceCommonLabels: boolean
    ignoreMissingComponents: boolean
    images: [string]
    kubeVersion: string
    labelIncludeTemplates: boolean
    labelWithoutSelector: boolean
    namePrefix: string
    nameSuffix: string
    namespace: string
    patches: [{options: {"*": boolean}, patch: string, path: string, target: Selector}]
    replicas: [{name!: string, count!: any}]
    version: string
  Plugin: {env: [NameValue], name: string, parameters: [{name: string, string: string, array: [string], map: Strings}]}
