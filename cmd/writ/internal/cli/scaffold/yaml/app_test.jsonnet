{
  tests: {
    'production is in its own namespace': {
      env: 'prod',
      expect: [{ kind: 'Deployment', name: 'web', namespace: 'web' }],
    },
    'the Service selects the pods': {
      env: 'dev',
      expect: [{ kind: 'Service', name: 'web', fields: { '.spec.selector.app': 'web' } }],
    },
  },
}
