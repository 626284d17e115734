name: shop
entry: main.jsonnet
policies: [policy.yaml]
environments:
  dev: {inputs: {team: ""}}
  prod: {inputs: {team: web}, namespace: shop}
