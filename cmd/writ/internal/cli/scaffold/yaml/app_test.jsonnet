{
  tests: {
    'production has three replicas': {
      env: 'prod',
      expect: [{ kind: 'Deployment', name: 'web', fields: { '.spec.replicas': 3 } }],
    },
    'the Service selects the pods': {
      env: 'dev',
      expect: [{ kind: 'Service', name: 'web', fields: { '.spec.selector.app': 'web' } }],
    },
  },
}
