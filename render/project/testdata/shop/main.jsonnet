function(team) { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'web', labels: { team: team } } }
